//go:build servers

package outbox

import (
	"context"
	"sync"
	"testing"
	"time"

	"spillway/internal/postgres"
	"spillway/internal/testutil/must"
)

// wakes runs a notifier for the test.
func (s *stage) wakes() *notifier {
	s.Helper()
	n := newNotifier(s.db.Pool(), s.db.Schema(), postgres.OutboxOrders)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = n.Run(ctx) })
	s.Cleanup(func() {
		cancel()
		running.Wait()
	})
	s.await("it listens", func() bool { return len(n.Wake()) == 1 })
	<-n.Wake()
	return n
}

// neverPoll is a poll interval longer than any test.
const neverPoll = time.Hour

// startResting starts a relay that polls only on wake-ups, and waits for its first empty poll. It
// has one lane, because another that started later would find a row without a wake-up.
func (s *stage) startResting(n *notifier) *relaying {
	s.Helper()
	cfg := s.relayConfig()
	cfg.Lanes, cfg.Poll, cfg.wake = 1, neverPoll, n.Wake()
	watch, err := s.db.Pool().Acquire(s.context()) // before the lane starts: a query on its connection would hide its last statement
	must.Do(s, err)
	defer watch.Release()
	r := s.start(cfg)
	s.await("the lane found nothing", func() (resting bool) {
		const lastWasRollback = `select exists (select from pg_stat_activity where starts_with(application_name, $1) and query = 'rollback')`
		must.Do(s, watch.QueryRow(s.context(), lastWasRollback, s.db.Schema()+" ").Scan(&resting))
		return resting
	})
	return r
}

func TestAWakeUpFindsARowLongBeforeThePollingWould(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	n := s.wakes()
	r := s.startResting(n)
	const rows = 5
	for seq := range int64(rows) {
		s.write(seq, 1)
		n.Hint()
		s.await("the row is sent", func() bool { return s.unsent() == 0 })
	}
	r.stop(s)
	s.wantLying(rows, rows)
}

func TestPollingFindsARowWhoseWakeUpWasLost(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	n := s.wakes()
	cfg := s.relayConfig()
	cfg.wake = n.Wake() // without a hint
	r := s.start(cfg)
	s.write(0, 20)
	s.await("every row is sent", func() bool { return s.unsent() == 0 })
	r.stop(s)
}

func TestAListenerThatLostItsConnectionWakesForWhatItMayHaveMissed(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	n := s.wakes()
	r := s.startResting(n)
	s.write(0, 1) // no hint
	s.exec(`select pg_terminate_backend(pid) from pg_stat_activity where starts_with(application_name, $1) and query ~ '^listen'`, s.db.Schema()+" ")
	s.await("the row is sent", func() bool { return s.unsent() == 0 })
	s.write(1, 1)
	n.Hint()
	s.await("the second row is sent", func() bool { return s.unsent() == 0 })
	r.stop(s)
}

func TestManyHintsMakeFewWakeUps(t *testing.T) {
	t.Parallel()
	s := newTables(t)
	n := s.wakes()
	started := time.Now()
	for range 200_000 {
		n.Hint()
	}
	<-n.Wake()
	s.await("the last hint is sent", func() bool { return n.sent.Load() > 0 })
	if most := int64(time.Since(started)/(5*time.Millisecond)) + 2; n.sent.Load() > most {
		t.Errorf("%d wake-ups in %v, want at most %d", n.sent.Load(), time.Since(started), most)
	}
}

func TestASchemaHearsNothingOfAnother(t *testing.T) {
	t.Parallel()
	a, b := newTables(t), newTables(t)
	one, other := a.wakes(), b.wakes()
	one.Hint()
	<-one.Wake()
	if len(other.Wake()) != 0 {
		t.Error("the other schema's relays woke up")
	}
}
