package trace

import (
	"strings"
	"time"

	"spillway/internal/broker/topology"
)

// Places at the broker are named as the conventions for RabbitMQ say: exchange, routing key and queue, with colons between, without those that are
// empty.
func joined(parts ...string) string {
	var out []string
	for _, part := range parts {
		if part != "" && (len(out) == 0 || out[len(out)-1] != part) {
			out = append(out, part)
		}
	}
	return strings.Join(out, ":")
}

// consumed returns where an attempt had the message from. A copy comes back from its tier by another key.
func (s *spans) consumed(attempt int) string {
	plan := s.cfg.Plan
	if len(plan.Shards) > 0 { // whose queue goes by the key
		return s.published
	}
	if attempt > 1 && s.cfg.Copies {
		return joined(plan.Orders, s.cfg.again, plan.Work)
	}
	return joined(plan.Orders, s.key, plan.Work)
}

// keyAgain returns the routing key that copies have when a tier lets them go; "" where nobody knows.
func keyAgain(p *topology.Plan) string {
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

// tierOf returns the name of a note's tier, and the key by which copies reach its queue; "" where several have the same delay.
func (c *Config) tierOf(n *note) (name, key string) {
	if int(n.what) >= len(c.Plan.Tiers) {
		return "unknown", ""
	}
	tier := &c.Plan.Tiers[n.what]
	for _, q := range tier.Queues {
		switch {
		case q.Delay.Round(time.Microsecond) != (n.to - n.from).Round(time.Microsecond):
		case key != "" && key != q.RoutingKey:
			return tier.Name, ""
		default:
			key = q.RoutingKey
		}
	}
	return tier.Name, key
}
