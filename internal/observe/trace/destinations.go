package trace

import (
	"slices"
	"strings"
	"time"

	"spillway/internal/broker/topology"
)

// destination builds a destination name by the OpenTelemetry conventions for RabbitMQ: exchange,
// routing key and queue, joined by colons, omitting empty and repeated parts.
func destination(parts ...string) string {
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	return strings.Join(slices.Compact(parts), ":")
}

// consumedFrom returns the destination from which an attempt was consumed. For a retry it can
// differ, because the retried copy comes back from its tier with a different routing key.
func (s *spanBuilder) consumedFrom(attempt int) string {
	plan := s.cfg.Plan
	if len(plan.Shards) > 0 { // the work queue is sharded by routing key, so no single queue is named
		return s.publishedTo
	}
	if attempt > 1 && s.cfg.RetriesByCopy {
		return destination(plan.Orders, s.cfg.retryKey, plan.Work)
	}
	return destination(plan.Orders, s.routingKey, plan.Work)
}

// retryRoutingKey returns the routing key of copies that return from a tier, or "" if it is
// unknown.
func retryRoutingKey(p *topology.Plan) string {
	for _, tier := range p.TierQueues() {
		for i := range p.Queues {
			if p.Queues[i].Name == tier.Queue {
				_, key, _ := p.Queues[i].DeadLetterTo()
				return key
			}
		}
	}
	return ""
}

// tierOf returns the name of a retry step's tier and the routing key of its queue. The step does not record the queue,
// so the queue is found by its delay. The key is "" if several queues have that delay.
func (c *Config) tierOf(st *step) (name, key string) {
	if int(st.detail) >= len(c.Plan.Tiers) {
		return "unknown", ""
	}
	tier := &c.Plan.Tiers[st.detail]
	for _, q := range tier.Queues {
		switch {
		case q.Delay.Round(time.Microsecond) != (st.to - st.from).Round(time.Microsecond):
		case key != "" && key != q.RoutingKey:
			return tier.Name, ""
		default:
			key = q.RoutingKey
		}
	}
	return tier.Name, key
}
