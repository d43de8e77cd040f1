package admin

import (
	"context"

	"spillway/internal/broker"
)

// Redriver is a Namespace that can work out how to publish a redriven message (one moved from
// parking back to a work queue). That is needed where the queues may have any topology.
type Redriver interface {
	// RedriveRoute returns the route to a queue. It opens no connection.
	RedriveRoute(o RouteOptions) Route
}

// RouteOptions configure a Route.
type RouteOptions struct {
	To         string // destination queue
	RoutingKey string // replaces the original key of every message; "" keeps it
	Messages   int    // maximum number of messages to move
	DropUserID bool   // removes the property user_id
	DryRun     bool   // nothing is declared or published, so permissions are not checked
	// Warn is called once for each thing that could not be checked; nil discards it.
	Warn func(text string)
}

// Route sends copies of parked messages to exactly one queue. It is not safe for concurrent use.
type Route interface {
	// Prepare sets the exchange and routing key of m, the copy of d, and checks that the broker
	// will accept it and can dead-letter it again. If the problem is specific to this message, the
	// error wraps broker.ErrTooLarge or broker.ErrUnsafeCopy. Any other error means that a request
	// to the broker failed.
	Prepare(ctx context.Context, d *broker.Delivery, m *broker.Message) error
	// Close deletes what Prepare has declared.
	Close(ctx context.Context) error
}
