//go:build servers

package workers_test

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/testutil/must"
	"spillway/workers"
	"spillway/workers/service"
)

// longTier keeps retried messages queued long enough for a test to read them.
func longTier(o *options) {
	o.topology = func(s *topology.Settings) { s.Tiers = []time.Duration{time.Hour} }
}

func TestATransientFailureLeavesACopyInTheTierAndAcksTheOriginal(t *testing.T) {
	t.Parallel()
	b := start(t, longTier)
	b.fail(service.Shares{Transient: 1})
	sent := b.message(0)
	sent.Expiration = 3 * time.Hour // it travels as a deadline: copied as a TTL it would expire in the tier
	b.publish(sent)
	b.eventually("the original is acked", acked, 1)
	b.stop()
	b.wantReady(b.Plan.Work, 0)
	got := b.take(b.Plan.Tiers[0].Queues[0].Queue, 1)[0]
	if got.MessageID != sent.MessageID || !bytes.Equal(got.Body, sent.Body) || got.Type != sent.Type || got.CorrelationID != sent.CorrelationID ||
		got.ContentType != sent.ContentType || got.Timestamp.Unix() != sent.Timestamp.Unix() || got.Expiration != 0 {
		t.Errorf("the copy is %+v, want the properties of %+v", got, sent)
	}
	want := sent.Headers
	want.Retries, want.RetryDelay, want.RetriedAt = 1, time.Hour.Microseconds(), got.Headers.RetriedAt
	want.Deadline = sent.Headers.SentAt + sent.Expiration.Microseconds()
	want.Failure = envelope.Failure{
		Class: "transient", LastError: got.Headers.Failure.LastError, FirstFailedAt: got.Headers.Failure.FirstFailedAt,
		OriginalExchange: b.Plan.Orders, OriginalRoutingKey: "order.created", SchemaVersion: 1, Producer: "producer", WorkerVersion: "test",
	}
	if got.Headers != want || got.Headers.Attempt() != 2 {
		t.Errorf("the copy's headers are\n%+v, want\n%+v", got.Headers, want)
	}
	if f := got.Headers.Failure; f.LastError == "" || f.FirstFailedAt < sent.Headers.SentAt || got.Headers.RetriedAt < f.FirstFailedAt {
		t.Errorf("failure %+v, retried at %d", f, got.Headers.RetriedAt)
	}
	e := b.log.retried[0]
	if e.Seq != 0 || e.Attempt != 1 || e.Tier != "1h" || e.Delay != time.Hour || e.Class != "transient" {
		t.Errorf("announced %+v", e)
	}
	if n := len(b.effects()); n != 0 {
		t.Errorf("%d effects of a failed attempt", n)
	}
}

func TestARetriedMessageIsAppliedAndKeepsItsFirstFailure(t *testing.T) {
	t.Parallel()
	b := start(t, func(o *options) { o.Budget.Attempts = 1000 })
	b.fail(service.Shares{Transient: 1})
	b.publish(b.messages(20)...)
	b.eventually("each has failed twice", func(l *log) (n int) {
		for _, r := range l.retried {
			if r.Attempt == 2 {
				n++
			}
		}
		return n
	}, 20)
	b.failing.SetFaults(workers.Faults{})
	b.eventually("all are applied", applied, 20)
	b.stop()
	b.wantEffects(20)
	attempts := map[int]int{}
	for _, d := range b.log.delivered {
		attempts[d.Attempt]++
		if d.Attempt > 1 != d.HasDelayError || d.DelayError < -time.Millisecond || d.DelayError > rabbittest.Timeout {
			t.Errorf("attempt %d has a delay error of %v (%v)", d.Attempt, d.DelayError, d.HasDelayError)
		}
	}
	if attempts[1] != 20 || attempts[2] != 20 || b.log.acked != len(b.log.delivered) {
		t.Errorf("deliveries by attempt: %v, %d acked; want 20 of each of the first two, and all acked", attempts, b.log.acked)
	}
	tiers := map[string]int{}
	for _, r := range b.log.retried {
		tiers[r.Tier]++
	}
	if tiers["50ms"] != 20 || tiers["100ms"] != len(b.log.retried)-20 {
		t.Errorf("retries by tier: %v, want 20 in the first and the rest in the second", tiers)
	}
}

// TestTheOriginalIsAckedOnlyAfterTheBrokerTookTheCopy removes the tier's binding, so the copy is
// returned. A worker that acked then would lose the message.
func TestTheOriginalIsAckedOnlyAfterTheBrokerTookTheCopy(t *testing.T) {
	t.Parallel()
	b := start(t, func(o *options) { o.Concurrency = 5 }) // each failure blocks its handler, and one worker may receive them all
	tier := b.Plan.Tiers[0].Queues[0]
	b.Tamper(t, func(ch *amqp.Channel) error { return ch.QueueUnbind(tier.Queue, tier.RoutingKey, b.Plan.Retry, nil) })
	b.fail(service.Shares{Transient: 1})
	b.publish(b.messages(5)...)
	b.eventually("all have failed once", handled, 5)
	b.eventually("copies are returned, again and again", func(l *log) int { return l.republished[broker.Returned] }, 15)
	var answered []time.Duration
	b.log.note(func() { answered = slices.Clone(b.log.answered) })
	if took := slices.Max(answered) - slices.Min(answered); took < 50*time.Millisecond {
		t.Errorf("15 tries of 5 copies within %v: there is no backoff", took)
	}
	if b.log.read(acked) != 0 || b.log.read(retried) != 0 || b.log.read(handled) != 5 {
		t.Errorf("%d acked, %d retried, %d handled while no copy was taken", b.log.read(acked), b.log.read(retried), b.log.read(handled))
	}
	b.failing.SetFaults(workers.Faults{})
	must.Do(t, b.Admin.Declare(rabbittest.Context(t), b.Plan)) // restores the binding
	b.eventually("originals and copies are acked", acked, 10)
	b.stop()
	b.wantEffects(5)
	b.wantReady(b.Plan.Work, 0)
	if n := b.log.republished[broker.Confirmed]; n != 5 {
		t.Errorf("%d copies were taken, want 5", n)
	}
}

// TestAHardStopWithoutACopyGivesTheOriginalBack tests the other side of the same rule.
func TestAHardStopWithoutACopyGivesTheOriginalBack(t *testing.T) {
	t.Parallel()
	b := start(t, nil)
	tier := b.Plan.Tiers[0].Queues[0]
	b.Tamper(t, func(ch *amqp.Channel) error { return ch.QueueUnbind(tier.Queue, tier.RoutingKey, b.Plan.Retry, nil) })
	b.fail(service.Shares{Transient: 1})
	b.publish(b.messages(5)...)
	b.eventually("all are delivered", delivered, 5)
	b.eventually("copies are returned", func(l *log) int { return l.republished[broker.Returned] }, 5)
	b.abort()
	b.awaitEnd()
	b.wantReady(b.Plan.Work, 5)
	// The two workers stop one after the other, so a message that the first requeued may have
	// reached the second before it stopped too.
	if n := len(b.log.delivered); n < 5 || b.log.released != n || b.log.acked != 0 {
		t.Errorf("%d delivered, %d released, %d acked; want each of 5 or more deliveries released", n, b.log.released, b.log.acked)
	}
}

// TestBudgetsPark gives each budget a message that exhausts it.
func TestBudgetsPark(t *testing.T) {
	t.Parallel()
	old := func(b *bench, m *broker.Message) {
		m.Body = b.body(m, func(o *envelope.Order) { o.OccurredAt = o.OccurredAt.Add(-2 * time.Hour) })
	}
	rows := []struct { // by sequence
		name    string
		change  func(*bench, *broker.Message)
		reason  string
		attempt int
	}{
		{"attempts are used up", func(*bench, *broker.Message) {}, "attempts-exhausted", 3},
		{"the message is too old", old, "age-exhausted", 1},
		{"a redrive opens a new age budget", func(b *bench, m *broker.Message) {
			old(b, m)
			m.Headers.RedrivenAt = b.base.Micros(b.base.Now())
		}, "attempts-exhausted", 3},
		{"the deadline has passed", func(_ *bench, m *broker.Message) { m.Headers.Deadline = 1 }, "deadline-passed", 1},
		{"an unknown failure has a smaller budget", func(*bench, *broker.Message) {}, "unknown-exhausted", 2}, // last: see below
	}
	b := start(t, func(o *options) { o.Budget.MaxAge = time.Hour })
	last := len(rows) - 1
	var all []*broker.Message
	for seq, row := range rows {
		m := b.message(int64(seq))
		row.change(b, m)
		all = append(all, m)
	}
	b.fail(service.Shares{Transient: 1})
	b.publish(all[:last]...)
	b.eventually("all but the last are parked", parked, last)
	b.fail(service.Shares{Unknown: 1})
	b.publish(all[last])
	b.eventually("all are parked", parked, len(rows))
	b.stop()
	b.wantReady(b.Plan.Work, 0)
	for _, p := range b.log.parked {
		if row := rows[p.Seq]; p.Reason != row.reason || p.Attempt != row.attempt {
			t.Errorf("%s: parked for %s on attempt %d, want %s on %d", row.name, p.Reason, p.Attempt, row.reason, row.attempt)
		}
	}
	firstCopy := map[int64]time.Duration{} // when the broker had confirmed it
	for _, p := range b.log.parked {
		firstCopy[p.Seq] = p.At
	}
	for _, r := range slices.Backward(b.log.retried) {
		firstCopy[r.Seq] = r.At
	}
	for _, got := range b.take(b.Plan.Parking, len(rows)) {
		m, row := all[got.Headers.Seq], rows[got.Headers.Seq]
		if got.MessageID != m.MessageID || !bytes.Equal(got.Body, m.Body) || got.Headers.Attempt() != row.attempt || got.Headers.Failure.Class == "" {
			t.Errorf("%s: parked as %q with %+v", row.name, got.MessageID, got.Headers)
		}
		f := got.Headers.Failure // from the first failure, however many followed
		if f.OriginalExchange != b.Plan.Orders || f.OriginalRoutingKey != "order.created" || b.base.FromMicros(f.FirstFailedAt) > firstCopy[got.Headers.Seq] {
			t.Errorf("%s: parked with the failure %+v, want the route of the first, and its time", row.name, f)
		}
	}
}

// body returns the message's body with a change in it.
func (b *bench) body(m *broker.Message, change func(*envelope.Order)) []byte {
	b.Helper()
	o := must.Get(envelope.Decode(m.Body))(b)
	change(&o)
	return o.AppendJSON(nil, 512)
}

// TestAnUnansweredCopyIsPublishedAgain stalls the publishing connection, as under a memory alarm,
// while acks still pass.
func TestAnUnansweredCopyIsPublishedAgain(t *testing.T) {
	t.Parallel()
	var proxy *rabbittest.Proxy
	b := start(t, func(o *options) {
		o.Workers, o.Concurrency, o.RetryPublishTimeout, o.driver = 1, 2, time.Second, copiesThrough(t, &proxy)
	})
	b.fail(service.Shares{Transient: 1})
	b.eventually("the copies have a connection", opened("republisher"), 1)
	proxy.Stall(true)
	b.publish(b.message(0))
	b.eventually("the copy is not answered", func(l *log) int { return l.republished[broker.Unknown] }, 1)
	if got := b.log.read(acked); got != 0 {
		t.Errorf("%d acked, and the broker has no copy", got)
	}
	b.failing.SetFaults(workers.Faults{})
	proxy.Cut()
	proxy.Stall(false)
	b.eventually("the message is settled", func(l *log) int { return l.settled(0) }, 1)
	b.stop()
	b.wantEffects(1)
	if b.log.reconnected["republisher"] == 0 {
		t.Error("the republisher's reconnect was not counted")
	}
}

// TestARetryPublishIsBoundedAlsoWhenNothingCanBeWritten has one handler, so that the first
// unconfirmed copy fills the window.
func TestARetryPublishIsBoundedAlsoWhenNothingCanBeWritten(t *testing.T) {
	t.Parallel()
	var proxy *rabbittest.Proxy
	b := start(t, func(o *options) {
		o.Workers, o.Concurrency, o.RetryPublishTimeout, o.driver = 1, 1, time.Second, copiesThrough(t, &proxy)
	})
	b.fail(service.Shares{Transient: 1})
	b.eventually("the copies have a connection", opened("republisher"), 1)
	proxy.Stall(true)
	b.publish(b.message(0))
	b.eventually("the copy is tried again and again", func(l *log) int { return l.republished[broker.Unknown] }, 2)
	if got := b.log.read(acked); got != 0 {
		t.Errorf("%d acked, and the broker has no copy", got)
	}
	b.abort()
	b.awaitEnd()
	b.wantReady(b.Plan.Work, 1)
}

// copiesThrough routes the service's publishes through a proxy.
func copiesThrough(t *testing.T, proxy **rabbittest.Proxy) func(*rabbittest.Broker) broker.Driver {
	t.Helper()
	return func(b *rabbittest.Broker) broker.Driver {
		*proxy = b.Proxy(t)
		return split{Driver: b.Driver, publish: (*proxy).Driver}
	}
}

// split uses a separate driver for publishing.
type split struct {
	broker.Driver
	publish broker.Driver
}

// OpenPublisher implements broker.Driver.
func (s split) OpenPublisher(ctx context.Context, name string, window int, settled func([]broker.Settlement), flow broker.Flow) (broker.Publisher, error) {
	return s.publish.OpenPublisher(ctx, name, window, settled, flow)
}
