// Package postgrestest gives a test its own provisioned schema, with a random name, on the server
// that the environment specifies. The schema is dropped when the test ends. Only tests import this
// package.
package postgrestest

import (
	"cmp"
	"context"
	"testing"
	"time"

	"spillway/internal/postgres"
)

// Timeout bounds every wait of a test; nothing takes that long unless it hangs.
const Timeout = 2 * time.Minute

// Open opens a database with the given config, whose ConnectTimeout defaults to Timeout. When the
// test ends, whatever it provisioned is dropped and the pool is closed.
func Open(tb testing.TB, c postgres.Config) *postgres.DB {
	tb.Helper()
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, Timeout)
	db, err := postgres.Open(tb.Context(), c)
	if err != nil {
		tb.Fatalf("open the test's database: %v", err)
	}
	tb.Cleanup(func() {
		defer db.Close()
		if db.Schema() == "" {
			return
		}
		// The test's own context is done by now.
		ctx, cancel := context.WithTimeout(context.Background(), Timeout)
		defer cancel()
		if err := db.Drop(ctx); err != nil {
			tb.Errorf("drop the test's schema: %v", err)
		}
	})
	return db
}
