//go:build all

package brokertest

import (
	"os"
	"testing"
)

// SharedServerURI returns the address of a shared broker other than RabbitMQ, from a variable such as
// SPILLWAY_TEST_KAFKA. A missing server fails the test.
func SharedServerURI(tb testing.TB, variable string) string {
	tb.Helper()
	address := os.Getenv(variable)
	if address == "" {
		tb.Fatalf("%s is not set; run make test-all, which starts the servers that this test needs", variable)
	}
	return address
}
