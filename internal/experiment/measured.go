package experiment

import (
	"context"
	"sync"
	"time"

	"spillway/internal/measure/ledger"
	"spillway/internal/postgres"
)

// measured is what is taken at both ends of the measured load, so that rates are over exactly it.
type measured struct {
	mu         sync.Mutex // guards all; follow writes, the result reads after it returned
	start, end reading
}

// reading is one look at everything that only has totals.
type reading struct {
	taken    bool
	at       time.Duration
	counts   ledger.Counts
	waiting  int // messages in retry tiers
	database postgres.Statistics
	known    bool // of database
}

// follow takes the readings when their time comes: after the warm-up, and when the schedule is walked. A load that ends before it began to be
// measured has none.
func (m *measured) follow(ctx context.Context, warmup time.Duration, walked <-chan struct{}, read func(context.Context) reading) {
	select {
	case <-time.After(warmup):
		m.set(&m.start, read(ctx))
	case <-walked:
		return
	case <-ctx.Done():
		return
	}
	select {
	case <-walked:
		m.set(&m.end, read(context.WithoutCancel(ctx))) // a short drain may be over before the database has answered
	case <-ctx.Done():
	}
}

func (m *measured) set(which *reading, to reading) {
	m.mu.Lock()
	defer m.mu.Unlock()
	*which = to
}

// span returns both readings; false when the load did not get that far.
func (m *measured) span() (start, end reading, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.start, m.end, m.start.taken && m.end.taken && m.end.at > m.start.at
}

// over returns when the measured load ended, 0 when the run did not get that far.
func (m *measured) over() time.Duration {
	_, end, _ := m.span()
	return end.at
}

// statisticsTimeout bounds one look at the database's statistics: during a fault it may be away.
const statisticsTimeout = 2 * time.Second

func (r *run) read(ctx context.Context) reading {
	out := reading{taken: true, at: r.base.Now(), counts: r.ledger.Counts(), waiting: r.ledger.View(r.base.Now()).RetryDebt}
	for _, p := range r.parts {
		p.Measure(ctx, out.at)
	}
	ctx, cancel := context.WithTimeout(ctx, statisticsTimeout)
	defer cancel()
	statistics, err := r.db.Stats(ctx)
	out.database, out.known = statistics, err == nil
	return out
}
