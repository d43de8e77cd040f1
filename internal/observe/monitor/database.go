package monitor

import (
	"context"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/metrics"
	"spillway/internal/postgres"
)

// The database is polled at Prometheus's scrape interval. It may be down during a fault.
const (
	databaseStatsInterval = time.Second
	databaseStatsTimeout  = 2 * time.Second
	firstStatsTimeout     = 5 * time.Second // the pool may have yet to connect
)

// DatabaseStats is the part that exports PostgreSQL's statistics as metrics.
type DatabaseStats struct {
	lifecycle.None

	db      *postgres.DB
	metrics *metrics.Metrics
	last    postgres.Statistics
	polling lifecycle.Background
}

// NewDatabaseStats takes the first sample. The pool of db must not be that of the handlers, with which
// the polls would compete. The caller closes it.
func (m *Monitor) NewDatabaseStats(db *postgres.DB) (*DatabaseStats, error) {
	ctx, cancel := context.WithTimeout(context.Background(), firstStatsTimeout)
	defer cancel()
	s := &DatabaseStats{db: db, metrics: m.Metrics}
	var err error
	s.last, err = db.Stats(ctx)
	return s, err
}

// Start implements lifecycle.Part.
func (s *DatabaseStats) Start(hardStopCtx context.Context) error {
	s.polling.Start(hardStopCtx, func(ctx context.Context) { lifecycle.Every(ctx, databaseStatsInterval, func() { s.poll(ctx) }) })
	return nil
}

// Finish implements lifecycle.Part.
func (s *DatabaseStats) Finish(context.Context) { s.polling.Stop() }

// poll takes one sample. Writes that a failed poll misses are included in the next successful one.
func (s *DatabaseStats) poll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, databaseStatsTimeout)
	defer cancel()
	now, err := s.db.Stats(ctx)
	if err != nil {
		s.metrics.DatabaseUnreachable()
		return
	}
	delta := now.Since(s.last)
	s.last = now
	s.metrics.AddDatabaseWrites(delta.WALBytes, delta.Commits)
	s.metrics.SetDatabase(now.DeadTuples, now.LockWaits)
}
