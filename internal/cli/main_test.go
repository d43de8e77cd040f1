package cli

import (
	"os"
	"testing"

	"spillway/internal/stack"
	"spillway/internal/sys/child"
)

func TestMain(m *testing.M) {
	if child.IsKeeper() { // the watchdog of a server that doctor starts
		os.Exit(child.RunKeeper(stack.FreeSharedMemory))
	}
	os.Exit(m.Run())
}
