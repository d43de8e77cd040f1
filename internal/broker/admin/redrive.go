package admin

import (
	"context"

	"spillway/internal/broker"
)

// Redriver is a Site whose queues may be anybody's, so that the route of a redriven message has to be worked out.
type Redriver interface {
	// RedriveRoute returns the route to a queue. It dials nothing.
	RedriveRoute(o RouteOptions) Route
}

// RouteOptions configure a Route.
type RouteOptions struct {
	To         string // the queue
	RoutingKey string // replaces the original key of every message; "" keeps it
	Messages   int    // that may be moved at most
	DropUserID bool   // removes the property user_id
	DryRun     bool   // nothing is declared or published, so permissions are not checked
	// Warn is called once for each thing that could not be checked; nil discards it.
	Warn func(text string)
}

// Route leads copies of parked messages to one queue, and to no other. It is not safe for concurrent use.
type Route interface {
	// Prepare addresses m, the copy of d, and checks that the broker will accept it and can dead-letter it again. The error wraps
	// broker.ErrTooLarge or broker.ErrUnsafeCopy where it concerns this message; any other is a failure to ask the broker.
	Prepare(ctx context.Context, d *broker.Delivery, m *broker.Message) error
	// Close deletes what Prepare has declared.
	Close(ctx context.Context) error
}
