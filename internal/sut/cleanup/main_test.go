//go:build servers

package cleanup_test

import (
	"os"
	"testing"

	"spillway/internal/sut/cleanup"
)

// TestMain lets the test binary act as the watchdog, as spillway's binary does.
func TestMain(m *testing.M) {
	if cleanup.IsChild() {
		os.Exit(cleanup.RunChild())
	}
	os.Exit(m.Run())
}
