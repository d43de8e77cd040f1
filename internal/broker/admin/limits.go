package admin

import (
	"context"

	"spillway/internal/broker"
)

// Limited is a Namespace that reports the limits of a queue.
type Limited interface {
	// Limits returns the limits as they are now, since a service may set its own.
	Limits(ctx context.Context, queue string) (broker.Limits, error)
}

// Metered is a Broker that reports what its nodes use. Each figure is that of the node that is worst off, or 0 if no node
// reports it.
type Metered interface {
	Files(ctx context.Context) (free, limit int) // file descriptors
	Memory(ctx context.Context) (bytes int64)
}
