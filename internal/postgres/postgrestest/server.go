//go:build servers

package postgrestest

import (
	"crypto/rand"
	"os"
	"strings"
	"testing"
	"time"

	"spillway/internal/postgres"
)

// URIVariable is the environment variable with the address of the server that tests use.
const URIVariable = "SPILLWAY_TEST_POSTGRES"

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
