package cli

import (
	"os"
	"testing"

	"spillway/internal/stack"
	"spillway/internal/sys/child"
)

func TestMain(m *testing.M) {
	if child.IsSupervisor() { // the watchdog of a server that doctor starts
		os.Exit(child.RunSupervisor(stack.FreeSharedMemory))
	}
	os.Exit(m.Run())
}
