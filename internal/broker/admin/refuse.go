package admin

import (
	"errors"
	"fmt"
	"slices"

	"spillway/internal/broker/topology"
)

// Refuse returns the error for a setting that a broker cannot have. why names the nearest that works.
func Refuse(product, setting, why string) error {
	return fmt.Errorf("%s: %w by %s: %s", setting, errors.ErrUnsupported, product, why)
}

// RefuseRabbitMQs finds what a plan has that only RabbitMQ can have: queues with copies, and dead letters that the broker leads elsewhere than to parking.
func RefuseRabbitMQs(product string, plan *topology.Plan) error {
	if plan.Definitions != nil {
		return Refuse(product, "setup.definitions", "they are RabbitMQ's")
	}
	if plan.Hosted {
		return nil
	}
	if plan.Subscriber != "" {
		return Refuse(product, "topology.subscriber", "a work queue has no copies; leave it out")
	}
	tiers := plan.TierQueues()
	for i := range plan.Queues {
		q := &plan.Queues[i]
		held, _, _ := q.DelayedRetry()
		deadLetters, _, _ := q.DeadLetterTo()
		switch {
		case held != "" && held != topology.DelayAll:
			return Refuse(product, "topology.delayed_retry_type", "it delays whatever is returned; use "+topology.DelayAll)
		case q.Name == plan.Work && deadLetters == plan.Retry:
			return Refuse(product, "topology.delivery_limit_to retry", "use "+topology.ToParking)
		case !slices.ContainsFunc(tiers, func(t topology.TierQueue) bool { return t.Queue == q.Name }):
		case q.TTL() == 0:
			return Refuse(product, "topology.strategy "+topology.MessageTTL, "use "+topology.TTLTiers)
		case deadLetters != "":
			return Refuse(product, "topology.return_via "+topology.ViaExchange, "use "+topology.ViaQueue)
		}
	}
	return nil
}
