package inventory

import (
	"context"
	"time"

	"spillway/internal/experiment/part"
	"spillway/internal/measure/metrics"
	"spillway/internal/postgres"
)

// The database is asked for its figures as often as Prometheus asks for ours. During a fault it may be away.
const (
	databaseStatsInterval = time.Second
	databaseStatsTimeout  = 2 * time.Second
)

// DatabaseStats shows in the metrics what PostgreSQL says of itself.
type DatabaseStats struct {
	part.None

	db      *postgres.DB // a connection of its own: handlers must not wait for it, nor it for them
	metrics *metrics.Metrics
	last    postgres.Statistics
	asking  part.Background
}

// NewDatabaseStats asks by a connection that it closes in the end.
func NewDatabaseStats(ctx context.Context, db *postgres.DB, m *metrics.Metrics) (*DatabaseStats, error) {
	s := &DatabaseStats{db: db, metrics: m}
	var err error
	s.last, err = db.Stats(ctx)
	return s, err
}

// Start implements part.Part.
func (f *DatabaseStats) Start(hard context.Context) error {
	f.asking.Begin(hard, func(ctx context.Context) { part.Every(ctx, databaseStatsInterval, func() { f.ask(ctx) }) })
	return nil
}

// Finish implements part.Part.
func (f *DatabaseStats) Finish(context.Context) { f.asking.End() }

// Close implements part.Part.
func (f *DatabaseStats) Close() { f.db.Close() }

// ask takes one look. What was written while the database was away is in the next one that it answers.
func (f *DatabaseStats) ask(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, databaseStatsTimeout)
	defer cancel()
	now, err := f.db.Stats(ctx)
	if err != nil {
		f.metrics.DatabaseSilent()
		return
	}
	grown := now.Since(f.last)
	f.last = now
	f.metrics.Wrote(grown.WALBytes, grown.Commits)
	f.metrics.SetDatabase(now.DeadTuples, now.LockWaits)
}
