package profile

func jetStreamRejections(v *validator) []rejection {
	t := &v.Topology
	return append(routingRejections(v, "NATS JetStream"), []rejection{
		{"topology.max_length", t.MaxLength > 0 && t.RetriesByCopy(), "a NATS JetStream stream with retry tiers cannot have a length limit; set topology.strategy to " + StrategyDelayedRetry},
		{"jetstream.max_deliver", v.JetStream.MaxDeliver && t.DeliveryLimit < 0, "topology.delivery_limit is -1, so the server has no limit to enforce; set one"},
		{"jetstream.max_deliver", v.JetStream.MaxDeliver && v.Service.Configured(), "it applies only to spillway's own workers; let your service set MaxDeliver on {{consumer}}"},
		{"jetstream.max_ack_pending", v.JetStream.MaxAckPending > 0 && v.Order.Policy == OrderSharded, "a shard has one unacked message at a time; want 0"},
		{"topology.jitter", t.Strategy == StrategyBackoff && t.Jitter, "BackOff has one delay for each delivery; want false"},
	}...)
}

// checkJetStreamKeys rejects JetStream settings with another broker.
func checkJetStreamKeys(v *validator) {
	if v.Broker == BrokerJetStream {
		return
	}
	s := &v.JetStream
	reason := "it applies only to NATS JetStream, and broker is " + v.Broker
	v.reject(noEffect, []rejection{
		{"jetstream.max_bytes", s.MaxBytes != 0, reason},
		{"jetstream.max_ack_pending", s.MaxAckPending != 0, reason},
		{"jetstream.max_deliver", s.MaxDeliver, reason},
	})
	v.reject("", []rejection{{"topology.strategy", v.Topology.Strategy == StrategyBackoff, reason + "; want " + StrategyTTLTiers}})
}
