package process

import (
	"os"
	"testing"

	"spillway/internal/sys/child"
)

// TestMain lets the test binary act as a keeper, as spillway's binary does.
func TestMain(m *testing.M) {
	if child.IsKeeper() {
		os.Exit(child.RunKeeper(nil))
	}
	os.Exit(m.Run())
}
