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
