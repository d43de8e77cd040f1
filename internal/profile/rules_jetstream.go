package profile

func jetStreamRefuses(j *ruleContext) []refusal {
	t := &j.Topology
	return append(exchangesRefuse(j, "NATS JetStream"), []refusal{
		{"topology.max_length", t.MaxLength > 0 && t.Copies(), "a stream of NATS JetStream with retry tiers has no limit; set topology.strategy to " + StrategyDelayedRetry},
		{"jetstream.max_deliver", j.JetStream.MaxDeliver && t.DeliveryLimit < 0, "topology.delivery_limit is -1, so the server has no limit to enforce; set one"},
		{"jetstream.max_deliver", j.JetStream.MaxDeliver && j.Service.Given(), "it is for spillway's own workers; let your service set MaxDeliver on {{consumer}}"},
		{"jetstream.max_ack_pending", j.JetStream.MaxAckPending > 0 && j.Order.Policy == OrderSharded, "a shard has one unacked message at a time; want 0"},
		{"topology.jitter", t.Strategy == StrategyBackoff && t.Jitter, "BackOff has one delay for each delivery; want false"},
	}...)
}

// jetStreamIsUsed refuses JetStream's settings with another broker.
func jetStreamIsUsed(j *ruleContext) {
	if j.Broker == BrokerJetStream {
		return
	}
	s, why := &j.JetStream, "it is for NATS JetStream, and broker is "+j.Broker
	j.refuse(doNothing, []refusal{
		{"jetstream.max_bytes", s.MaxBytes != 0, why},
		{"jetstream.max_ack_pending", s.MaxAckPending != 0, why},
		{"jetstream.max_deliver", s.MaxDeliver, why},
	})
	j.refuse("", []refusal{{"topology.strategy", j.Topology.Strategy == StrategyBackoff, why + "; want " + StrategyTTLTiers}})
}
