package cli

import (
	"os"
	"testing"

	"spillway/internal/stack"
)

func TestMain(m *testing.M) {
	if stack.IsChild() { // the watchdog of a server that doctor starts
		os.Exit(stack.RunChild())
	}
	os.Exit(m.Run())
}
