//go:build servers

package workers_test

import (
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/event"
	"spillway/internal/testutil/must"
	"spillway/workers"
	"spillway/workers/service"
)

func TestAMessageIsAppliedOnceHoweverOftenItComes(t *testing.T) {
	t.Parallel()
	b := start(t, nil)
	const n = 100
	all := b.messages(n)
	b.publish(all...)
	b.publish(all...)
	b.eventually("all are acked", acked, 2*n)
	b.stop()
	b.wantReady(b.Plan.Work, 0)
	b.wantEffects(n)
	if applied, duplicates := b.log.results(event.Applied), b.log.results(event.Duplicate); applied != n || duplicates != n {
		t.Errorf("%d applied, %d duplicates; want %d of each", applied, duplicates, n)
	}
	if b.log.acked != 2*n || len(b.log.delivered) != 2*n {
		t.Errorf("%d delivered, %d acked; want %d, once each", len(b.log.delivered), b.log.acked, 2*n)
	}
	if len(b.log.parked)+len(b.log.retried)+b.log.released != 0 {
		t.Errorf("%d parked, %d retried, %d released; want none", len(b.log.parked), len(b.log.retried), b.log.released)
	}
}

func TestARefusalIsAResultAndNotAFailure(t *testing.T) {
	t.Parallel()
	b := start(t, func(o *options) { o.initial = 3 })
	b.publish(b.messages(5)...)
	b.eventually("all are acked", acked, 5)
	b.stop()
	b.wantEffects(5)
	if applied, refused := b.log.results(event.Applied), b.log.results(event.Refused); applied != 3 || refused != 2 {
		t.Errorf("%d applied, %d refused; want 3 and 2", applied, refused)
	}
	rows := 0
	if err := b.db.Pool().QueryRow(rabbittest.Context(t), `select count(*) from inventory_outbox`).Scan(&rows); err != nil || rows != 2 {
		t.Errorf("%d outgoing events, %v; want one for each refusal", rows, err)
	}
}

func TestTimesOfAHandlerAreItsOwn(t *testing.T) {
	t.Parallel()
	b := start(t, func(o *options) {
		o.ServiceTime = fixed(t, 30*time.Millisecond)
		o.MeasureFrom = time.Hour
	})
	m := b.message(0)
	b.publish(m)
	b.eventually("it is handled", handled, 1)
	h := b.log.handled[0]
	if h.Seq != 0 || h.Attempt != 1 || !h.Warmup || h.Scheduled != b.base.FromMicros(m.Headers.ScheduledAt) || h.SentAt != b.base.FromMicros(m.Headers.SentAt) {
		t.Errorf("handled %+v", h)
	}
	d := b.log.delivered[0]
	if h.Finished-h.Started < 30*time.Millisecond || d.At > h.Started || d.Attempt != 1 || d.Redelivered || d.HasDelayError {
		t.Errorf("delivered %+v, handled %+v; want 30ms of service after the delivery", d, h)
	}
}

// fixed is a constant service time.
func fixed(t *testing.T, d time.Duration) service.Time {
	t.Helper()
	return must.Get(service.NewTime(service.Fixed, d, 0, 0, 0, 1))(t)
}

// TestThePartialAckBatchIsFlushedByTheTimer and the next test guard against acks that wait forever
// for a full batch.
func TestThePartialAckBatchIsFlushedByTheTimer(t *testing.T) {
	t.Parallel()
	b := start(t, func(o *options) { o.Workers, o.AckBatch, o.AckInterval = 1, 20, 50*time.Millisecond })
	b.publish(b.messages(3)...)
	b.eventually("three acks of a batch of twenty", acked, 3)
}

// TestFullBatchesAreAckedAtOnceAndTheRestAtTheStop keeps the timer from firing.
func TestFullBatchesAreAckedAtOnceAndTheRestAtTheStop(t *testing.T) {
	t.Parallel()
	b := start(t, func(o *options) { o.Workers, o.Concurrency, o.AckBatch, o.AckInterval = 1, 1, 5, time.Hour })
	b.publish(b.messages(53)...) // more than the prefetch, so they only all arrive if acks are sent
	b.eventually("the full batches are acked", acked, 50)
	b.eventually("all are applied", handled, 53)
	b.stop()
	if b.log.acked != 53 {
		t.Errorf("%d acked, want 53", b.log.acked)
	}
	b.wantReady(b.Plan.Work, 0)
}

// TestASlowHeadOfLineDoesNotHoldUpTheAcksBehindIt blocks one handler on a row while the rest
// continue.
func TestASlowHeadOfLineDoesNotHoldUpTheAcksBehindIt(t *testing.T) {
	t.Parallel()
	b := start(t, func(o *options) { o.Workers, o.Concurrency, o.HandlerTimeout = 1, 2, time.Hour })
	release := b.lockClaim(0)
	b.publish(b.messages(60)...) // three times the prefetch
	b.eventually("all but the first are acked", acked, 59)
	release()
	b.eventually("the first is acked", acked, 60)
	b.stop()
	b.wantEffects(60)
}

// lockClaim blocks the handler of one message by claiming its id in an open transaction. The
// release rolls the claim back.
func (b *bench) lockClaim(seq int64) (release func()) {
	b.Helper()
	ctx := rabbittest.Context(b)
	tx := must.Get(b.db.Pool().Begin(ctx))(b)
	released := false
	release = func() {
		if !released {
			released = true
			_ = tx.Rollback(ctx)
		}
	}
	b.Cleanup(release)
	must.Get(tx.Exec(ctx, `insert into inbox (message_id, seq, instance) values ($1, $2, 0)`, b.message(seq).MessageID, seq))(b)
	return release
}

func TestAHandlerIsBoundedByItsTimeout(t *testing.T) {
	t.Parallel()
	b := start(t, func(o *options) { o.HandlerTimeout, o.Budget.Attempts = 100*time.Millisecond, 1000 })
	release := b.lockClaim(0)
	b.publish(b.messages(1)...)
	b.eventually("it has timed out twice", retried, 2)
	release()
	// The server may still execute a cancelled statement. The last attempt then finds a duplicate.
	b.eventually("it is applied in the end", func(l *log) int { return l.settled(0) }, 1)
	b.stop()
	b.wantEffects(1)
	for _, r := range b.log.retried {
		if r.Class != "transient" {
			t.Errorf("a time-out is classed %q", r.Class)
		}
	}
}

// TestPrefetchBoundsWhatIsHeldAndTheStopFinishesIt blocks the only handler until the stop.
func TestPrefetchBoundsWhatIsHeldAndTheStopFinishesIt(t *testing.T) {
	t.Parallel()
	const prefetch, n = 10, 50
	stopped := make(chan struct{})
	b := start(t, func(o *options) {
		o.Workers, o.Prefetch, o.Concurrency, o.AckBatch, o.AckInterval = 1, prefetch, 1, prefetch, time.Hour
		o.AtPoint = func(workers.Point, int64) { <-stopped }
	})
	goOn := sync.OnceFunc(func() { close(stopped) })
	b.Cleanup(goOn)
	b.publish(b.messages(n)...)
	b.eventually("the worker holds its prefetch", delivered, prefetch)
	b.wantReady(b.Plan.Work, n-prefetch)
	b.pool.Stop()
	goOn()
	b.awaitEnd()
	if len(b.log.delivered) != prefetch || b.log.acked != prefetch || b.log.released != 0 {
		t.Errorf("%d delivered, %d acked, %d released; want the %d that were held, finished", len(b.log.delivered), b.log.acked, b.log.released, prefetch)
	}
	b.wantReady(b.Plan.Work, n-prefetch)
	b.wantEffects(prefetch)
}

func TestAStopBeforeTheBrokerAnswersEndsRun(t *testing.T) {
	t.Parallel()
	b := prepare(t, nil)
	b.Tamper(t, func(ch *amqp.Channel) error {
		_, err := ch.QueueDelete(b.Plan.Work, false, false, false)
		return err
	})
	b.run()
	b.pool.Stop()
	b.pool.Stop() // a second call is harmless
	b.awaitEnd()
}
