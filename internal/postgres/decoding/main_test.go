package decoding_test

import (
	"os"
	"testing"

	"spillway/internal/stack"
	"spillway/internal/sys/child"
)

func TestMain(m *testing.M) {
	if child.IsSupervisor() { // of a server that a test started
		os.Exit(child.RunSupervisor(stack.FreeSharedMemory))
	}
	os.Exit(m.Run())
}
