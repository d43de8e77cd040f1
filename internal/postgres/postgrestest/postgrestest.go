// Package postgrestest gives a test its own provisioned schema, with a random name, on the server
// that the environment specifies. The schema is dropped when the test ends. Only tests import this
// package.
package postgrestest

import (
	"cmp"
	"context"
	"crypto/rand"
	"os"
	"strings"
	"testing"
	"time"

	"spillway/internal/postgres"
)

// URIVariable is the environment variable with the address of the server that tests use.
const URIVariable = "SPILLWAY_TEST_POSTGRES"

// Timeout bounds every wait of a test; nothing takes that long unless it hangs.
const Timeout = 2 * time.Minute

// URI returns the address of the test server. It fails the test when there is none: an absent
// server is not a pass.
func URI(tb testing.TB) string {
	tb.Helper()
	uri := os.Getenv(URIVariable)
	if uri == "" {
		tb.Fatalf("%s is not set; run make test, which starts the servers that this test needs", URIVariable)
	}
	return uri
}

// SchemaName returns a name that no other test has.
func SchemaName() string { return "spillway_test_" + strings.ToLower(rand.Text()) }

// New returns a provisioned database in a schema of its own, with postgres.DefaultMaxConns connections.
func New(tb testing.TB, s postgres.Settings) *postgres.DB {
	tb.Helper()
	return NewSized(tb, s, 0)
}

// NewSized is New with a pool of the given size; 0 is the default.
func NewSized(tb testing.TB, s postgres.Settings, maxConns int) *postgres.DB {
	tb.Helper()
	db := Open(tb, postgres.Config{URI: URI(tb), Schema: SchemaName(), MaxConns: maxConns})
	if err := db.Provision(tb.Context(), s); err != nil {
		tb.Fatalf("provision the test's schema: %v", err)
	}
	return db
}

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

// Eventually polls until condition holds, and fails the test after Timeout.
func Eventually(tb testing.TB, what string, condition func() bool) {
	tb.Helper()
	pause := time.Millisecond
	for limit := time.Now().Add(Timeout); !condition(); pause = min(2*pause, 20*time.Millisecond) {
		if time.Now().After(limit) {
			tb.Fatalf("timed out after %v: %s", Timeout, what)
		}
		time.Sleep(pause)
	}
}
