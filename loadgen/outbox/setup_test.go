//go:build servers

package outbox

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
	"spillway/loadgen/publish"
	"spillway/loadgen/random"
)

const run = "test-run"

// patience is the timeout of every wait.
const patience = rabbittest.Timeout

// stage is one test's broker and database, with what it observed.
type stage struct {
	*testing.T
	broker  *rabbittest.Broker
	db      *postgres.DB
	base    *event.Clock
	factory *publish.Factory
	tracker *RelayTracker
	seen    *seen
}

// newStage creates a virtual host with the topology and a schema with the tables.
func newStage(t *testing.T) *stage {
	t.Helper()
	return newStageOn(t, nil)
}

// newStageOn is newStage with a custom topology.
func newStageOn(t *testing.T, change func(*topology.Settings)) *stage {
	t.Helper()
	b := rabbittest.New(t, change)
	s := newTables(t)
	s.broker, s.factory.Exchange = b, b.Plan.Orders
	return s
}

// newTables creates a schema with the tables, for tests that need no broker.
func newTables(t *testing.T) *stage {
	t.Helper()
	s := &stage{
		T: t, db: postgrestest.NewSized(t, postgres.Settings{SKUs: 3, InitialStock: 100}, 24),
		base: event.NewClock(), tracker: NewRelayTracker(), seen: newSeen(),
	}
	s.factory = &publish.Factory{
		Base: s.base, Run: run, Seed: 1, Size: random.Fixed(512), CountMin: 1, CountMax: 3,
	}
	return s
}

// relayConfig configures a relay on the orders' outbox, without wake-ups.
func (s *stage) relayConfig() RelayConfig {
	return RelayConfig{
		Name: "relay", Driver: s.broker.Driver, Pool: s.db.Pool(), Source: Orders(s.broker.Plan.Orders, run), RelayTracker: s.tracker,
		Base: s.base, Window: 256, Batch: 50, Lanes: 2, Poll: 10 * time.Millisecond, Hold: time.Hour,
		Load: s.seen, Relayed: s.seen.relayed, Links: event.NopConnObserver{},
	}
}

func (s *stage) writerConfig() WriterConfig {
	return WriterConfig{
		Pool: s.db.Pool(), Base: s.base, Factory: s.factory, Writers: 8, ShedAfter: time.Hour, event: true, Load: s.seen,
		Written: s.seen.wrote, Refused: s.seen.refuse,
	}
}

// write writes orders first to first + n - 1, with their events. An order is due at the same
// instant each time it is written.
func (s *stage) write(first, n int64) {
	s.Helper()
	cfg := s.writerConfig()
	cfg.Gather = 100
	w := newWriter(cfg)
	for seq := first; seq < first+n; seq++ {
		w.Offer(publish.Arrival{Seq: seq, Scheduled: time.Duration(seq) * time.Microsecond})
	}
	w.Finish()
	must.Do(s, w.Run(s.context()))
}

func (s *stage) context() context.Context { return rabbittest.Context(s) }

// relaying is a relay that runs in the background.
type relaying struct {
	stopRelay func()
	done      chan error
}

func (s *stage) start(cfg RelayConfig) *relaying {
	relay, stop := newTestRelay(cfg)
	r := &relaying{stop, make(chan error, 1)}
	ctx, cancel := context.WithCancel(context.Background())
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		r.done <- relay.Run(ctx)
	}()
	s.Cleanup(func() {
		cancel()
		<-finished
	})
	return r
}

// end waits for the relay to exit, or stops it.
func (r *relaying) end(s *stage) error {
	s.Helper()
	return s.endOf(r.done)
}

// endOf waits for the result of Run.
func (s *stage) endOf(run <-chan error) error {
	s.Helper()
	select {
	case err := <-run:
		return err
	case <-time.After(2 * patience):
		s.Fatal("it did not end")
		return nil
	}
}

// stop shuts the relay down gracefully.
func (r *relaying) stop(s *stage) {
	s.Helper()
	r.stopRelay()
	if err := r.end(s); err != nil {
		s.Fatalf("the relay ended with %v", err)
	}
}

func (s *stage) await(what string, condition func() bool) {
	s.Helper()
	rabbittest.Eventually(s, what, condition)
}

// unsent returns the number of unmarked rows.
func (s *stage) unsent() int64 { return s.rows("sent_at is null") }

// rows counts the rows that match a condition.
func (s *stage) rows(where string) (n int64) {
	s.Helper()
	must.Do(s, s.db.Pool().QueryRow(s.context(), `select count(*) from outbox where `+where).Scan(&n))
	return n
}

// relayUntilSent runs a relay until every row is marked, and stops it.
func (s *stage) relayUntilSent() {
	s.Helper()
	r := s.start(s.relayConfig())
	s.await("every row is marked sent", func() bool { return s.unsent() == 0 })
	r.stop(s)
}

// lying returns the number of copies of each sequence in the work queue. It fails on a message of
// another run.
func (s *stage) lying() map[int64]int {
	s.Helper()
	found := map[int64]int{}
	for _, l := range s.broker.Messages(s, s.broker.Plan.Work) {
		if l.Run != run {
			s.Errorf("message %d carries run %q", l.Seq, l.Run)
		}
		found[l.Seq]++
	}
	return found
}

// wantLying fails unless the queue holds every sequence from 0 to n-1 at least once, and copies
// messages in all.
func (s *stage) wantLying(n, copies int64) {
	s.Helper()
	found, sum := s.lying(), int64(0)
	for seq := range n {
		if found[seq] == 0 {
			s.Errorf("message %d was skipped", seq)
		}
		sum += int64(found[seq])
	}
	if int64(len(found)) != n || sum != copies {
		s.Errorf("the queue holds %d ids in %d messages, want %d in %d", len(found), sum, n, copies)
	}
}

func (s *stage) exec(query string, args ...any) {
	s.Helper()
	if _, err := s.db.Pool().Exec(s.context(), query, args...); err != nil {
		s.Fatalf("%s: %v", query, err)
	}
}

// seen records the reported events.
type seen struct {
	event.NopConnObserver

	mu       sync.Mutex
	arrived  map[int64]int
	shed     map[int64]int
	first    map[int64]int // sends that are not marked as republished
	again    map[int64]int
	outcomes map[int64][]broker.Outcome
	finals   map[int64]int
	accepted map[int64]int // confirms that are not marked as replays
	written  map[int64]int
	refused  map[int64]error // by the database
	lags     []time.Duration
	repeated int // confirms reported as duplicates
	warmups  int
}

func newSeen() *seen {
	return &seen{
		arrived: map[int64]int{}, shed: map[int64]int{}, first: map[int64]int{}, again: map[int64]int{},
		outcomes: map[int64][]broker.Outcome{}, finals: map[int64]int{}, accepted: map[int64]int{}, written: map[int64]int{},
		refused: map[int64]error{},
	}
}

func (s *seen) note(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *seen) Arrived(e event.Arrival)         { s.note(func() { s.arrived[e.Seq]++ }) }
func (s *seen) Shed(seq int64, _ time.Duration) { s.note(func() { s.shed[seq]++ }) }

func (s *seen) wrote(a publish.Arrival, _ time.Duration) { s.note(func() { s.written[a.Seq]++ }) }
func (s *seen) refuse(seq int64, why error)              { s.note(func() { s.refused[seq] = why }) }

func (s *seen) Sent(e event.Sent) {
	s.note(func() {
		if e.Republish {
			s.again[e.Seq]++
			return
		}
		s.first[e.Seq]++
	})
}

func (s *seen) Settled(e event.Settled) {
	s.note(func() {
		s.outcomes[e.Seq] = append(s.outcomes[e.Seq], e.Outcome)
		if e.Final {
			s.finals[e.Seq]++
		}
		if e.Outcome == broker.Confirmed && !e.Replay {
			s.accepted[e.Seq]++
		}
		if e.Warmup {
			s.warmups++
		}
	})
}

func (s *seen) relayed(e Relayed) {
	s.note(func() {
		s.lags = append(s.lags, e.Lag)
		if e.Duplicate {
			s.repeated++
		}
	})
}

// countdown kills a relay the n-th time it reaches a point.
func countdown(at Point, n int64) func(Point) bool {
	var left atomic.Int64
	left.Store(n)
	return func(p Point) bool { return p == at && left.Add(-1) == 0 }
}

func name(p Point) string {
	return fmt.Sprintf("point %d", p)
}

// newTestRelay returns a relay that is not restarted when it dies, and a function that stops it. It
// does not lose a claim just because the database is slow.
func newTestRelay(cfg RelayConfig) (*relay, func()) {
	stopped, stop := context.WithCancel(context.Background())
	r := newRelay(stopped, cfg)
	r.markTimeout = time.Minute
	return r, stop
}
