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

// Metered is a Broker that reports what its nodes use.
type Metered interface {
	Resources(ctx context.Context) (Resources, error)
}

// Resources has each figure of the node that is worst off. A figure is 0 if no node reports it.
type Resources struct {
	MemoryBytes          int64
	FileLimit, FreeFiles int // file descriptors
}
