package inbox_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
	"spillway/workers/inbox"
)

// strategies are all that must pass the conformance tests.
var strategies = map[string]func(testing.TB, *pgxpool.Pool) inbox.Inbox{
	inbox.StrategyTransaction: func(_ testing.TB, pool *pgxpool.Pool) inbox.Inbox { return inbox.NewTransaction(pool, inbox.Unwatched) },
	inbox.StrategyStatement:   func(_ testing.TB, pool *pgxpool.Pool) inbox.Inbox { return inbox.NewStatement(pool) },
	inbox.StrategyBatch: func(tb testing.TB, pool *pgxpool.Pool) inbox.Inbox {
		tb.Helper()
		return newBatch(tb, pool, inbox.BatchOptions{})
	},
}

// newBatch returns a batch inbox that is closed when the test ends.
func newBatch(tb testing.TB, pool *pgxpool.Pool, o inbox.BatchOptions) *inbox.Batch {
	tb.Helper()
	b := inbox.NewBatch(pool, o)
	tb.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), postgrestest.Timeout) // the test's context is cancelled by now
		defer cancel()
		must.Do(tb, b.Close(ctx))
	})
	return b
}
