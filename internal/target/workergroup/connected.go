package workergroup

import (
	"context"
	"fmt"

	"spillway/internal/event"
	"spillway/internal/postgres"
	"spillway/workers"
)

// Connected is a Service that owns its database pool, as in a worker process or a work instance.
type Connected struct {
	*Service
	db *postgres.DB // nil without a database
}

// Connect waits for the database, unless its URI is empty, and creates the workers. After each
// failed attempt, it reports the error as a failed connection of every worker, and calls flush to
// send those events.
func Connect(ctx context.Context, c *WorkerConfig, deps Deps, database postgres.Config, flush func()) (*Connected, error) {
	w := &Connected{}
	var err error
	if database.URI != "" {
		w.db, err = postgres.Await(ctx, database, func(attemptErr error) {
			for i := range c.Workers.Count {
				deps.Links.ConnChanged(event.ConnStateOf("worker", workers.Name(c.First+i), deps.Base.Now(), attemptErr))
			}
			flush()
		})
		if err != nil {
			return nil, fmt.Errorf("database: %w", err)
		}
		w.db.OpenAll(ctx)
		deps.Pool = w.db.Pool()
	}
	w.Service, err = NewService(c, deps)
	return w, err
}

// Run runs the workers like Service.Run, and then closes the pool.
func (c *Connected) Run(ctx context.Context) error {
	if c.db != nil {
		defer c.db.Close()
	}
	return c.Service.Run(ctx)
}

// Pool returns the pool's statistics, or the zero value without a database.
func (c *Connected) Pool() postgres.PoolStats {
	if c.db == nil {
		return postgres.PoolStats{}
	}
	return c.db.PoolStats()
}
