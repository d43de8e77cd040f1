//go:build servers

package outbox

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

func TestRelaysSideBySideNeverPublishARowTwice(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	const n = 1000
	cfg := s.relayConfig()
	cfg.Batch = 20
	relays := []*relaying{s.start(cfg), s.start(cfg), s.start(cfg)}
	s.write(0, n)
	s.await("every row is marked sent", func() bool { return s.unsent() == 0 })
	for _, r := range relays {
		r.stop(s)
	}
	if c := s.tracker.Counts(); c.Published != n || c.overlaps != 0 || c.republished != 0 || c.marked != n {
		t.Errorf("counted %+v", c)
	}
	s.wantLying(n, n)
}

func TestARowThatIsCommittedLateIsNotSkipped(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	s.write(0, 1) // a row to copy
	r := s.start(s.relayConfig())
	s.await("the first row is sent", func() bool { return s.unsent() == 0 })
	late := must.Get(s.db.Pool().Begin(s.context()))(t)
	defer func() { _ = late.Rollback(context.Background()) }()
	must.Get(late.Exec(s.context(), `
insert into outbox (id, seq, instance, message_id, type, routing_key, correlation_id, trace_parent, scheduled_at, body)
select gen_random_uuid(), 1, instance, gen_random_uuid(), type, routing_key, correlation_id, trace_parent, scheduled_at, body
  from outbox`))(t)
	s.write(2, 98)
	s.await("what was written later is sent", func() bool { return s.unsent() == 0 })
	must.Do(t, late.Commit(s.context()))
	s.await("the late row is sent", func() bool { return s.unsent() == 0 })
	r.stop(s)
	s.wantLying(100, 100)
}

func TestAReturnedRowIsNeverMarkedAndGoesOutOnceItIsRoutable(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	const n = 20
	s.write(0, n)
	cfg := s.relayConfig()
	cfg.Source = Orders(s.broker.Plan.DeadLetter, run) // nothing is bound there for order.created
	r := s.start(cfg)
	s.await("every row was returned three times", func() bool { return s.tracker.Counts().returned >= 3*n })
	c := s.tracker.Counts()
	if c.confirmed != 0 || c.marked != 0 || s.unsent() != n {
		t.Errorf("counted %+v with %d unsent", c, s.unsent())
	}
	if got := s.tracker.unroutableCount(); got != n {
		t.Errorf("%d rows are called unroutable, want %d", got, n)
	}
	s.broker.Tamper(t, func(ch *amqp.Channel) error {
		return ch.QueueBind(s.broker.Plan.Work, "order.created", s.broker.Plan.DeadLetter, false, nil)
	})
	s.await("every row is marked sent", func() bool { return s.unsent() == 0 })
	r.stop(s)
	s.wantLying(n, n)
	c = s.tracker.Counts()
	if c.confirmed != n || c.marked != n || c.Duplicates != 0 || c.republished != c.returned || s.tracker.unroutableCount() != 0 {
		t.Errorf("counted %+v", c)
	}
	for seq := range int64(n) {
		outcomes := s.seen.outcomes[seq]
		if last := outcomes[len(outcomes)-1]; last != broker.Confirmed || s.seen.finals[seq] != 1 || s.seen.first[seq] != 1 {
			t.Fatalf("message %d ended %v with %d final outcomes and %d first sends", seq, outcomes, s.seen.finals[seq], s.seen.first[seq])
		}
	}
}

func TestANackedRowIsPublishedAgainUnderTheSameID(t *testing.T) {
	t.Parallel()
	s := newStageOn(t, func(set *topology.Settings) { set.MaxLength = 10 })
	const n = 60
	s.write(0, n)
	cfg := s.relayConfig()
	cfg.Batch, cfg.Window = 5, 2 // slow enough to hit the queue's limit
	r := s.start(cfg)
	s.await("the queue refuses", func() bool { return s.tracker.Counts().nacked > 0 })
	s.take(n)
	s.await("every row is marked sent", func() bool { return s.unsent() == 0 })
	r.stop(s)
	if c := s.tracker.Counts(); c.marked != n || c.confirmed != n || c.republished != c.nacked {
		t.Errorf("counted %+v", c)
	}
}

func TestAConnectionCutAgainAndAgainSkipsNothing(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	proxy := s.broker.Proxy(t)
	const n = 1500
	s.write(0, n)
	cfg := s.relayConfig()
	cfg.Driver = proxy.Driver
	var first sync.Once
	cfg.Kill = func(Point) bool { // stall before any publish, so the first cut hits unconfirmed messages
		first.Do(func() { proxy.Stall(true) })
		return false
	}
	r := s.start(cfg)
	s.await("a publish is under way", func() bool { return s.tracker.Counts().Published > 0 })
	proxy.Cut()
	proxy.Stall(false)
	for cut := int64(1); cut <= 4; cut++ {
		s.await("some more are confirmed", func() bool { return s.tracker.Counts().confirmed > cut*200 })
		proxy.Cut()
	}
	s.await("every row is marked sent", func() bool { return s.unsent() == 0 })
	r.stop(s)
	c := s.tracker.Counts()
	t.Logf("%+v", c)
	if c.unknown == 0 || c.overlaps != 0 || c.marked != n || c.confirmed != n || c.republished != c.unknown {
		t.Errorf("counted %+v", c)
	}
	found := s.lying()
	for seq := range int64(n) {
		if found[seq] == 0 {
			t.Errorf("message %d was skipped", seq)
		}
	}
}

func TestAClaimIsLetGoWhenTheBrokerDoesNotRead(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	proxy := s.broker.Proxy(t)
	const n = 100
	s.write(0, n)
	cfg := s.relayConfig()
	cfg.Driver, cfg.Hold, cfg.Batch = proxy.Driver, 300*time.Millisecond, n
	var claimed atomic.Bool
	cfg.Kill = func(at Point) bool { // rows are claimed but not published: the broker stops reading here
		if at == AfterClaim {
			proxy.Stall(true)
			claimed.Store(true)
		}
		return false
	}
	r := s.start(cfg)
	s.await("the rows are claimed", claimed.Load)
	s.await("no row is locked", func() bool {
		var free int64
		const query = `select count(*) from (select from outbox where sent_at is null for update skip locked) s`
		must.Do(t, s.db.Pool().QueryRow(s.context(), query).Scan(&free))
		return free == n
	})
	r.stopRelay() // while it tries to connect
	if err := r.end(s); err != nil {
		t.Errorf("the relay ended with %v", err)
	}
	proxy.Stall(false)
	s.relayUntilSent()
	if c := s.tracker.Counts(); c.marked != n || c.overlaps != 0 {
		t.Errorf("counted %+v", c)
	}
}

func TestMarksAreWrittenAlsoWhenTheClaimsTransactionIsGone(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	const n = 40
	s.write(0, n)
	cfg := s.relayConfig()
	cfg.Lanes, cfg.Batch = 1, n
	terminated := false
	cfg.Kill = func(at Point) bool { // one lane, one goroutine
		if at == AfterConfirm && !terminated {
			terminated = true
			s.exec(`select pg_terminate_backend(pid) from pg_stat_activity where starts_with(application_name, $1) and state = 'idle in transaction'`,
				s.db.Schema()+" ")
		}
		return false
	}
	r := s.start(cfg)
	s.await("every row is marked sent", func() bool { return s.unsent() == 0 })
	r.stop(s)
	if c := s.tracker.Counts(); c.LostClaims != 1 || c.Published != n || c.marked != n {
		t.Errorf("counted %+v, want one lost claim and no second publish", c)
	}
	s.wantLying(n, n)
}

// TestAClaimIsKeptWhileTheDatabaseStandsStill blocks the marks on a lock for longer than their
// timeout after a hard stop.
func TestAClaimIsKeptWhileTheDatabaseStandsStill(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	const n = 40
	s.write(0, n)
	still := must.Get(s.db.Pool().Begin(s.context()))(t)
	defer still.Rollback(context.Background()) // already finished, unless the test failed
	cfg, stands := s.relayConfig(), false
	cfg.Lanes, cfg.Batch = 1, n
	cfg.Kill = func(at Point) bool { // one lane, one goroutine
		if at == AfterConfirm && !stands {
			_, err := still.Exec(s.context(), `lock table outbox in share mode`)
			stands = true
			return err != nil
		}
		return false
	}
	relay, stop := newTestRelay(cfg)
	relay.markTimeout = 100 * time.Millisecond
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- relay.Run(ctx) }()
	const waiting = `select exists (select from pg_stat_activity
		where starts_with(application_name, $1) and wait_event_type = 'Lock' and clock_timestamp() - query_start > interval '500 ms')`
	s.await("the marks have waited", func() (waited bool) {
		return s.db.Pool().QueryRow(s.context(), waiting, s.db.Schema()+" ").Scan(&waited) == nil && waited
	})
	must.Do(t, still.Rollback(s.context()))
	s.await("every row is marked sent", func() bool { return s.unsent() == 0 })
	stop()
	if err := s.endOf(ended); err != nil {
		t.Errorf("the relay ended with %v", err)
	}
	if c := s.tracker.Counts(); c.LostClaims != 0 || c.Published != n {
		t.Errorf("counted %+v, want no lost claim", c)
	}
}

func TestWhatIsConfirmedIsMarkedAlsoAfterAHardStop(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	const n = 500 // more than the batches of both lanes
	s.write(0, n)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	cfg := s.relayConfig()
	cfg.Kill = func(at Point) bool { // the first confirms have arrived, and nothing is marked
		if at == AfterConfirm {
			cancel()
		}
		return false
	}
	ended := make(chan error, 1)
	relay, _ := newTestRelay(cfg)
	go func() { ended <- relay.Run(ctx) }()
	if err := s.endOf(ended); err != nil {
		t.Errorf("the relay ended with %v", err)
	}
	if c := s.tracker.Counts(); c.marked != c.confirmed || c.confirmed == 0 || c.confirmed == n {
		t.Errorf("counted %+v", c)
	}
}

// take consumes and acks from the work queue until each of n messages has arrived.
func (s *stage) take(n int) {
	s.Helper()
	consumer, err := s.broker.Driver.OpenConsumer(s.context(), "test", broker.ConsumerOptions{
		Queue: s.broker.Plan.Work, Tag: "test", Prefetch: 100,
	})
	must.Do(s, err)
	defer func() { _ = consumer.Close(s.context()) }()
	for found := map[int64]bool{}; len(found) < n; {
		select {
		case batch, open := <-consumer.Deliveries():
			if !open {
				s.Fatalf("the consumer ended with %v", consumer.Err())
			}
			for _, d := range batch {
				found[d.Headers.Seq] = true
				must.Do(s, consumer.Ack(d.Tag, false))
			}
		case <-time.After(patience):
			s.Fatalf("%d of %d messages came", len(found), n)
		}
	}
}
