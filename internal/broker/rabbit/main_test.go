package rabbit_test

import (
	"os"
	"testing"

	"spillway/internal/stack"
	"spillway/internal/sys/child"
	"spillway/internal/testutil/leaktest"
)

func TestMain(m *testing.M) {
	if child.IsKeeper() { // helper process of a server that a test started
		os.Exit(child.RunKeeper(stack.FreeSharedMemory))
	}
	leaktest.Main(m)
}
