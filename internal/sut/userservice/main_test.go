package userservice

import (
	"os"
	"testing"

	"spillway/internal/sys/child"
)

// TestMain lets the test binary act as a supervisor, as spillway's binary does.
func TestMain(m *testing.M) {
	if child.IsSupervisor() {
		os.Exit(child.RunSupervisor(nil))
	}
	os.Exit(m.Run())
}
