package brokertest

import (
	"os"
	"testing"
)

// SharedServerURI returns the address of a shared broker other than RabbitMQ, from a variable such as
// SPILLWAY_TEST_KAFKA. With -short it skips the test. Otherwise a missing server fails it.
func SharedServerURI(tb testing.TB, variable string) string {
	tb.Helper()
	if testing.Short() {
		tb.Skipf("needs the broker of %s: run make test-all", variable)
	}
	address := os.Getenv(variable)
	if address == "" {
		tb.Fatalf("%s is not set; run make test-all, which starts the servers that this test needs", variable)
	}
	return address
}
