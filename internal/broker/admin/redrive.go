package admin

import (
	"context"
	"fmt"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
)

// CheckUnlimited implements Namespace.CheckRead for a broker that counts every delivery. serverLimit
// names the limit that the server enforces, or is "". The plan's limit is enforced by the driver.
func CheckUnlimited(q *topology.Queue, serverLimit string) error {
	switch {
	case serverLimit != "":
		return fmt.Errorf("queue %q %w: each read counts towards %s; remove that limit, or name another queue with --from", q.Name, broker.ErrUnsafeRead, serverLimit)
	case q.DeliveryLimit() != topology.Unlimited:
		return fmt.Errorf("queue %q %w: each read counts towards its delivery limit of %d; name the parking queue with --from", q.Name, broker.ErrUnsafeRead, q.DeliveryLimit())
	default:
		return nil
	}
}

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
	DropUserID bool   // removes the property user_id
	DryRun     bool   // nothing is declared or published, so permissions are not checked
	// AllowDiscard accepts a queue that cannot be checked, or that has a TTL without a dead-letter route.
	AllowDiscard bool
	// Warn is called once for each thing that could not be checked; nil discards it.
	Warn func(text string)
}

// Route sends copies of parked messages to exactly one queue. It is not safe for concurrent use.
type Route interface {
	// Prepare sets the exchange and routing key of m, the copy of d, and checks that the broker
	// will accept it, keep it beside the earlier copies, and can dead-letter it again. If it will
	// not, the error wraps broker.ErrTooLarge or broker.ErrUnsafeCopy. Any other error means that a
	// request to the broker failed.
	Prepare(ctx context.Context, d *broker.Delivery, m *broker.Message) error
	// Rewind forgets the earlier copies, which were only checked.
	Rewind()
	// Close deletes what Prepare has declared.
	Close(ctx context.Context) error
}
