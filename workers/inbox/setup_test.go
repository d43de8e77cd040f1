package inbox

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

// strategies are all that must pass the conformance tests.
var strategies = map[string]func(testing.TB, *pgxpool.Pool) Inbox{
	StrategyTransaction: func(_ testing.TB, pool *pgxpool.Pool) Inbox { return NewTransaction(pool, Unwatched) },
	StrategyStatement:   func(_ testing.TB, pool *pgxpool.Pool) Inbox { return NewStatement(pool) },
	StrategyBatch: func(tb testing.TB, pool *pgxpool.Pool) Inbox {
		tb.Helper()
		return newBatch(tb, pool, BatchOptions{})
	},
}

// newBatch returns a batch inbox that is closed when the test ends.
func newBatch(tb testing.TB, pool *pgxpool.Pool, o BatchOptions) *batchInbox {
	tb.Helper()
	b := newBatchInbox(pool, o)
	tb.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), postgrestest.Timeout) // the test's context is cancelled by now
		defer cancel()
		must.Do(tb, b.Close(ctx))
	})
	return b
}
