package rabbit_test

import (
	"os"
	"testing"

	"spillway/internal/stack"
	"spillway/internal/testutil/leaktest"
)

func TestMain(m *testing.M) {
	if stack.IsChild() { // helper process of a server that a test started
		os.Exit(stack.RunChild())
	}
	leaktest.Main(m)
}
