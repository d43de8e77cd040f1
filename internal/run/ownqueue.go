package run

import (
	"context"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/profile"
	"spillway/internal/settings"
)

// toOwnQueue returns the redrive.Options.Prepare that sends each message to its own queue of topology.queues, or nil
// without that key. A message of another run goes to the queue of the run's first order.
func toOwnQueue(p *profile.Profile, plan *topology.Plan, runID string, seed uint64) func(context.Context, *broker.Delivery, *broker.Message) error {
	queueOf := settings.QueueOf(p, seed)
	if queueOf == nil {
		return nil
	}
	return func(_ context.Context, d *broker.Delivery, m *broker.Message) error {
		m.RoutingKey = plan.Shards[queueOf(envelope.Sequence(runID, &d.Headers, d.MessageID))]
		return nil
	}
}
