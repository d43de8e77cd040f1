//go:build all

package rabbit_test

import (
	"context"
	"os"
	"testing"

	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

// ownServer starts a RabbitMQ that the test may change.
func ownServer(t *testing.T) *stack.Stack {
	t.Helper()
	server := must.Get(stack.Start(t.Context(), stack.Options{Services: []string{stack.RabbitMQ}, Root: os.Getenv("SPILLWAY_STACK_ROOT")}))(t)
	t.Cleanup(func() { must.Do(t, server.Close(context.WithoutCancel(t.Context()))) })
	return server
}
