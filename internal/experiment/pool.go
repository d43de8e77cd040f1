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

func (r *servers) openTwoPools(ctx context.Context, schema string) (database, error) {
	own, err := postgres.Open(ctx, r.databaseConfig(schema, overheadConnections, "spillway"))
	if err != nil {
		return nil, environment("database: %w", err)
	}
	handlers, err := postgres.Open(ctx, r.databaseConfig(schema, handlerConnections(r.o.Profile), "spillway"))
	if err != nil {
		own.Close()
		return nil, environment("database: %w", err)
	}
	return twoPools{DB: own, handlers: handlers}, nil
}

// Pool returns the handlers' pool.
func (d twoPools) Pool() *pgxpool.Pool { return d.handlers.Pool() }

// PoolStats returns the statistics of the handlers' pool.
func (d twoPools) PoolStats() postgres.PoolStats { return d.handlers.PoolStats() }

// OpenAll opens the handlers' connections.
func (d twoPools) OpenAll(ctx context.Context) { d.handlers.OpenAll(ctx) }

// HoldConnections takes connections from the handlers.
func (d twoPools) HoldConnections(ctx context.Context, leave int) (release func(), err error) {
	return d.handlers.HoldConnections(ctx, leave)
}

// Close closes both pools.
func (d twoPools) Close() {
	d.handlers.Close()
	d.DB.Close()
}
