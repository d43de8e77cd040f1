package builtin

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/lifecycle"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sut"
	"spillway/internal/validate"
)

// twoPools is the database of a run with workers.pool_size. The handlers have a pool of exactly
// that size. Statistics, pings and the audit use the embedded pool, so neither side waits for the
// other.
type twoPools struct {
	*postgres.DB
	handlers *postgres.DB
}

func (s *System) openTwoPools(ctx context.Context, schema string) (sut.Database, error) {
	overhead, err := postgres.Open(ctx, s.DatabaseConfig(schema, overheadConnections, "spillway"))
	if err != nil {
		return nil, sut.Errorf("database: %w", err)
	}
	handlers, err := postgres.Open(ctx, s.DatabaseConfig(schema, s.Profile.HandlerConnections(), "spillway"))
	if err != nil {
		overhead.Close()
		return nil, sut.Errorf("database: %w", err)
	}
	return twoPools{DB: overhead, handlers: handlers}, nil
}

// Pool returns the handlers' pool.
func (p twoPools) Pool() *pgxpool.Pool { return p.handlers.Pool() }

// PoolStats returns the statistics of the handlers' pool.
func (p twoPools) PoolStats() postgres.PoolStats { return p.handlers.PoolStats() }

// OpenAll opens the handlers' connections.
func (p twoPools) OpenAll(ctx context.Context) { p.handlers.OpenAll(ctx) }

// HoldConnections occupies connections of the handlers' pool, so that only the given number remain.
func (p twoPools) HoldConnections(ctx context.Context, leave int) (release func(), err error) {
	return p.handlers.HoldConnections(ctx, leave)
}

// Close closes both pools.
func (p twoPools) Close() {
	p.handlers.Close()
	p.DB.Close()
}

// overheadConnections are the pool's connections beyond one per handler: for statistics, the audit
// and fault pings.
const overheadConnections = 3

// DatabaseConnections returns the maximum number of database connections that a run of the profile
// opens.
func DatabaseConnections(p *profile.Profile) int {
	if !p.NeedsDatabase() {
		return 0
	}
	const sampler = 1 // the connection that samples wait events, outside any pool
	return pooledConnections(p) + sampler
}

// pooledConnections returns the total size of the run's connection pools.
func pooledConnections(p *profile.Profile) int {
	return max(1, p.Workers.Processes)*p.HandlerConnections() + overheadConnections
}

// capPool applies profile.Profile.PoolCap.
func (s *System) capPool(ctx context.Context) error {
	p := s.Profile
	if !p.HasCappedPool() {
		return nil
	}
	limit, err := postgres.MaxConnections(ctx, s.DatabaseConfig(sut.SchemaPrefix+s.RunID, 1, "spillway"))
	if err != nil {
		return sut.Errorf("database: %w", err)
	}
	if size := p.PoolCap(limit); size > 0 {
		s.Profile = p.WithPoolSize(size, fmt.Sprintf("%d handlers share half of the server's %d connections", p.TotalHandlers(), limit))
		s.Logf("note: %s", s.Profile.Adapted[len(p.Adapted)])
	}
	return nil
}

// conflicts is the part that reports serialisation failures, along with the isolation level that
// causes them.
type conflicts struct {
	lifecycle.None
	system *System
}

// Report implements lifecycle.Part.
func (c *conflicts) Report(_ *lifecycle.Facts, _ *result.Result, f *validate.Findings) {
	n := c.system.wiring.Messages.Counts().Conflicts
	if n == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), sut.StepTimeout)
	defer cancel()
	level, err := postgres.Isolation(ctx, c.system.DB.Pool())
	if err != nil {
		level = "above " + postgres.ReadCommitted
	}
	warnConflicts(f, n, level)
}

func warnConflicts(f *validate.Findings, n int64, level string) {
	f.Warn(result.CodeSerializationFailures, "the database rolled back %d attempts because of concurrent updates (SQLSTATE 40001), and they were "+
		"retried: its default_transaction_isolation is %s",
		n, level).
		WithFix("the handlers need only %s, and a higher load.skus makes conflicts rarer", postgres.ReadCommitted)
}
