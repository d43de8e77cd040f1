package rabbit_test

import (
	"context"
	"os"
	"testing"

	"spillway/internal/stack"
	"spillway/internal/sys/child"
	"spillway/internal/testutil/leaktest"
	"spillway/internal/testutil/must"
)

func TestMain(m *testing.M) {
	if child.IsSupervisor() { // helper process of a server that a test started
		os.Exit(child.RunSupervisor(stack.FreeSharedMemory))
	}
	leaktest.Main(m)
}

// ownServer starts a RabbitMQ that the test may change.
func ownServer(t *testing.T) *stack.Stack {
	t.Helper()
	if testing.Short() {
		t.Skip("starts its own RabbitMQ: run make test-all")
	}
	server := must.Get(stack.Start(t.Context(), stack.Options{Services: []string{stack.RabbitMQ}, Root: os.Getenv("SPILLWAY_STACK_ROOT")}))(t)
	t.Cleanup(func() { must.Do(t, server.Close(context.WithoutCancel(t.Context()))) })
	return server
}
