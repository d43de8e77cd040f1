//go:build servers

package outbox

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/postgres"
	"spillway/loadgen"
	"spillway/loadgen/publish"
)

func (s *stage) sinkConfig() Config {
	cfg := Config{Schema: s.db.Schema(), Writer: s.writerConfig(), Relay: s.relayConfig(), Relays: 2}
	cfg.Relay.Window, cfg.Relay.Poll = 100, DefaultPoll
	return cfg
}

// offer passes n arrivals to a sink and runs it to completion.
func (s *stage) offer(to loadgen.Sink, n int64) {
	s.Helper()
	go func() {
		defer to.Finish()
		for seq := range n {
			to.Offer(publish.Arrival{Seq: seq, Scheduled: s.base.Now()})
		}
	}()
	ended := make(chan error, 1)
	ctx := s.context()
	go func() { ended <- to.Run(ctx) }()
	if err := s.endOf(ended); err != nil || ctx.Err() != nil {
		s.Fatalf("the sink ended with %v, %v", err, ctx.Err())
	}
}

func TestEveryArrivalGoesThroughTheOutboxWhileRelaysDie(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	cfg := s.sinkConfig()
	var steps, deaths atomic.Int64
	cfg.Relay.Kill = func(Point) bool { return steps.Add(1)%7 == 0 && deaths.Add(1) <= 25 } // a batch has four steps, so each is hit
	k := New(cfg)
	const n = 1000
	s.offer(k, n)
	c := k.Counts()
	t.Logf("%d deaths, %+v", k.Kills(), c)
	if k.Kills() == 0 || c.overlaps != 0 || c.confirmed < n || s.unsent() != 0 || k.Unresolved() != 0 || s.seen.sheds() != 0 {
		t.Errorf("%d deaths, %+v, %d unsent, %d unresolved, %d shed", k.Kills(), c, s.unsent(), k.Unresolved(), s.seen.sheds())
	}
	if skipped, err := s.db.Skipped(s.context(), postgres.OutboxOrders, time.Second); err != nil || skipped != 0 || s.rows("true") != n {
		t.Errorf("%d rows are skipped, %v, of %d; want none of %d", skipped, err, s.rows("true"), n)
	}
	found := s.lying()
	for seq := range int64(n) {
		if found[seq] == 0 || s.seen.arrived[seq] != 1 || s.seen.first[seq] != 1 || s.seen.finals[seq] < 1 {
			t.Fatalf("message %d: %d copies, %d arrivals, %d first sends, %d final outcomes", seq, found[seq],
				s.seen.arrived[seq], s.seen.first[seq], s.seen.finals[seq])
		}
	}
	if again := total(s.seen.again); again != c.republished {
		t.Errorf("%d sends were announced as republished, %d counted", again, c.republished)
	}
}

func total(of map[int64]int) (n int64) {
	for _, v := range of {
		n += int64(v)
	}
	return n
}

func TestASinkEndsWhenWhatIsLeftWasReturned(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	cfg := s.sinkConfig()
	cfg.Relay.Source = Orders(s.broker.Plan.DeadLetter, run) // nothing is bound there for order.created
	k := New(cfg)
	const n = 100
	s.offer(k, n)
	if s.unsent() != n || k.Counts().marked != 0 || len(s.seen.finals) != 0 {
		t.Errorf("%d unsent, %+v, %d final", s.unsent(), k.Counts(), len(s.seen.finals))
	}
	for seq := range int64(n) {
		outcomes := s.seen.outcomes[seq]
		if len(outcomes) == 0 || outcomes[len(outcomes)-1] != broker.Returned {
			t.Fatalf("message %d ended %v", seq, outcomes)
		}
	}
}

func TestAHardStopShedsWhatIsNotWrittenAndLeavesTheRestInTheTable(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	proxy := s.broker.Proxy(t)
	cfg := s.sinkConfig()
	cfg.Relay.Driver = proxy.Driver
	proxy.Stall(true) // no relay gets through
	k := New(cfg)
	const n = 300
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- k.Run(ctx) }()
	for seq := range int64(n) {
		k.Offer(publish.Arrival{Seq: seq, Scheduled: s.base.Now()})
	}
	s.await("every order is written", func() bool { return s.count(`select count(*) from orders`) == n })
	release := s.lockOrders()
	for seq := int64(n); seq < n+50; seq++ {
		k.Offer(publish.Arrival{Seq: seq, Scheduled: s.base.Now()})
	}
	s.await("the writers wait for the table", func() bool { return s.blocked() == int64(cfg.Writer.Writers) })
	cancel()
	k.Finish()
	if err := s.endOf(ended); err != nil {
		t.Errorf("the sink ended with %v", err)
	}
	release()
	// A writer that is stopped during its statement cannot know the outcome.
	if got := int64(s.seen.sheds()) + k.Unresolved(); got != 50 || k.Unresolved() > int64(cfg.Writer.Writers) {
		t.Errorf("%d shed and %d unresolved, want 50 together", s.seen.sheds(), k.Unresolved())
	}
	if s.unsent() < n {
		t.Errorf("%d rows pending, want at least %d", s.unsent(), n)
	}
}
