package run

import (
	"context"
	"sync"
	"time"

	"spillway/internal/observe/ledger"
	"spillway/internal/postgres"
)

// measured holds the readings at the start and the end of the measured load, from which rates are
// calculated.
type measured struct {
	mu         sync.Mutex // guards start and end
	start, end reading
}

// reading is a snapshot of the cumulative counters.
type reading struct {
	taken         bool
	at            time.Duration
	counts        ledger.Counts
	inRetry       int // messages in retry tiers
	database      postgres.Statistics
	databaseKnown bool // whether database is valid
}

// follow takes one reading when warmup has passed and one when scheduleEnded is closed. It takes
// none if the load stops during the warm-up.
func (m *measured) follow(ctx context.Context, warmup time.Duration, scheduleEnded <-chan struct{}, read func(context.Context) reading) {
	select {
	case <-time.After(warmup):
		m.set(&m.start, read(ctx))
	case <-scheduleEnded:
		return
	case <-ctx.Done():
		return
	}

	select {
	case <-scheduleEnded:
		m.set(&m.end, read(context.WithoutCancel(ctx))) // not cancellable: a short drain may end ctx before the database responds
	case <-ctx.Done():
	}
}

func (m *measured) set(which *reading, to reading) {
	m.mu.Lock()
	defer m.mu.Unlock()
	*which = to
}

// span returns both readings. ok is false if the load did not get that far.
func (m *measured) span() (start, end reading, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.start, m.end, m.start.taken && m.end.taken && m.end.at > m.start.at
}

// endedAt returns when the measured load ended, or 0 if the run did not get that far.
func (m *measured) endedAt() time.Duration {
	_, end, _ := m.span()
	return end.at
}

// statisticsTimeout bounds one query for database statistics, because a fault may have made the
// database unreachable.
const statisticsTimeout = 2 * time.Second

func (r *run) takeReading(ctx context.Context) reading {
	out := reading{taken: true, at: r.clock.Now(), counts: r.ledger.Counts(), inRetry: r.ledger.View(r.clock.Now()).RetryDebt}
	for _, p := range r.parts {
		p.Measure(ctx, out.at)
	}
	ctx, cancel := context.WithTimeout(ctx, statisticsTimeout)
	defer cancel()
	statistics, err := r.DB.Stats(ctx)
	out.database = statistics
	out.databaseKnown = err == nil
	return out
}
