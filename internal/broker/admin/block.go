package admin

import (
	"context"

	"spillway/internal/broker/topology"
)

// Blocker is a Site that can make queues reject publishes, whoever declared them.
type Blocker interface {
	// Block makes the queues reject new messages on every route. They keep their messages and their other settings.
	Block(queues []string) Disruption
	// BindingsOf returns the bindings of a queue, including that of the default exchange.
	BindingsOf(ctx context.Context, queue string) ([]topology.Binding, error)
}
