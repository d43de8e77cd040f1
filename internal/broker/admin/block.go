package admin

import (
	"context"

	"spillway/internal/broker/topology"
)

// Blocker is a Namespace that can make any of its queues reject publishes, including those that the
// run did not declare.
type Blocker interface {
	// Block makes the queues reject new messages on every route. They keep their messages and their
	// other settings.
	Block(queues []string) Disruption
	// BindingsOf returns the bindings of a queue, including that of the default exchange.
	BindingsOf(ctx context.Context, queue string) ([]topology.Binding, error)
}
