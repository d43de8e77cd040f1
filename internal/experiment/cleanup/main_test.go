package cleanup_test

import (
	"os"
	"testing"

	"spillway/internal/experiment/cleanup"
)

// TestMain lets this binary be the watchdog too, as spillway's own does.
func TestMain(m *testing.M) {
	if cleanup.IsChild() {
		os.Exit(cleanup.RunChild())
	}
	os.Exit(m.Run())
}
