package rabbit_test

import (
	"os"
	"testing"

	"spillway/internal/stack"
	"spillway/internal/sys/child"
	"spillway/internal/testutil/leaktest"
)

func TestMain(m *testing.M) {
	if child.IsSupervisor() { // helper process of a server that a test started
		os.Exit(child.RunSupervisor(stack.FreeSharedMemory))
	}
	leaktest.Main(m)
}
