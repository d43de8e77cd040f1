package workload

import (
	"context"
	"time"

	"spillway/internal/observe/metrics"
	"spillway/internal/postgres"
	"spillway/internal/run/lifecycle"
)

// The database is polled at Prometheus's scrape interval. It may be down during a fault.
const (
	databaseStatsInterval = time.Second
	databaseStatsTimeout  = 2 * time.Second
)

// DatabaseStats is the part that exports PostgreSQL's statistics as metrics.
type DatabaseStats struct {
	lifecycle.None

	db      *postgres.DB // a dedicated connection, so that it does not compete with handlers
	metrics *metrics.Metrics
	last    postgres.Statistics
	polling lifecycle.Background
}

// NewDatabaseStats returns a DatabaseStats that owns db, and closes it in Close.
func NewDatabaseStats(ctx context.Context, db *postgres.DB, m *metrics.Metrics) (*DatabaseStats, error) {
	s := &DatabaseStats{db: db, metrics: m}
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

// Close implements lifecycle.Part.
func (s *DatabaseStats) Close() { s.db.Close() }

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
