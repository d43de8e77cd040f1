package admin

import (
	"errors"
	"fmt"
	"slices"

	"spillway/internal/broker/topology"
)

// Unsupported returns the error for a setting that a broker does not support. reason should name
// the closest alternative.
func Unsupported(product, setting, reason string) error {
	return fmt.Errorf("%s: %w by %s: %s", setting, errors.ErrUnsupported, product, reason)
}

// RejectRabbitMQOnly returns an error if a plan uses a feature that only RabbitMQ has, such as a
// subscriber queue, or dead-lettering to anywhere but the parking queue.
func RejectRabbitMQOnly(product string, plan *topology.Plan) error {
	if plan.Definitions != nil {
		return Unsupported(product, "setup.definitions", "definitions are specific to RabbitMQ")
	}
	if plan.Hosted {
		return nil
	}
	if plan.Subscriber != "" || len(plan.Subscribers) > 0 {
		return Unsupported(product, "topology.subscriber", "a work queue cannot copy messages to a subscriber; remove the setting")
	}
	tiers := plan.TierQueues()
	for i := range plan.Queues {
		q := &plan.Queues[i]
		delayType, _, _ := q.DelayedRetry()
		deadLetters, _, _ := q.DeadLetterTo()
		switch {
		case delayType != "" && delayType != topology.DelayAll:
			return Unsupported(product, "topology.delayed_retry_type", "the broker delays every requeued message; use "+topology.DelayAll)
		case q.Name == plan.Work && deadLetters == plan.Retry:
			return Unsupported(product, "topology.delivery_limit_to retry", "use "+topology.ToParking)
		case !slices.ContainsFunc(tiers, func(t topology.TierQueue) bool { return t.Queue == q.Name }):
		case q.TTL() == 0:
			return Unsupported(product, "topology.strategy "+topology.MessageTTL, "use "+topology.TTLTiers)
		case deadLetters != "":
			return Unsupported(product, "topology.return_via "+topology.ViaExchange, "use "+topology.ViaQueue)
		}
	}
	return nil
}
