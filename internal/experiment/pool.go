package experiment

import (
	"context"

	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/postgres"
)

// twoPools is the database of a run with workers.pool_size. The handlers have a pool of exactly
// that size. Statistics, pings and the audit use the embedded pool, so neither side waits for the
// other.
type twoPools struct {
	*postgres.DB
	handlers *postgres.DB
}

func (srv *servers) openTwoPools(ctx context.Context, schema string) (database, error) {
	overhead, err := postgres.Open(ctx, srv.databaseConfig(schema, overheadConnections, "spillway"))
	if err != nil {
		return nil, environmentErrorf("database: %w", err)
	}
	handlers, err := postgres.Open(ctx, srv.databaseConfig(schema, handlerConnections(srv.opts.Profile), "spillway"))
	if err != nil {
		overhead.Close()
		return nil, environmentErrorf("database: %w", err)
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
