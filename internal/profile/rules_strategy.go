package profile

import (
	"fmt"
	"slices"
	"time"
)

// Strategies: how a message that failed comes back to the work queue.
const (
	StrategyTTLTiers     = "ttl-tiers"
	StrategyDelayedRetry = "delayed-retry"
	StrategyRequeue      = "requeue"
	StrategySleep        = "sleep"
	StrategyMessageTTL   = "message-ttl"
	StrategyBackoff      = "backoff"
	// StrategyDelayedExchange is known by name and refused.
	StrategyDelayedExchange = "delayed-exchange"
)

// Types of queues.
const (
	QueueQuorum  = "quorum"
	QueueClassic = "classic"
)

// What becomes of a retry without a token.
const (
	OverPark  = "park"
	OverDefer = "defer"
)

// Ways to return a message to its queue.
const (
	ReturnByReject = "reject"
	ReturnByNack   = "nack"
)

// Copies reports whether the strategy publishes a copy of what is to be retried. The others return the message itself.
func (t *Topology) Copies() bool {
	return t.Strategy == StrategyTTLTiers || t.Strategy == StrategyMessageTTL
}

// noDelayedExchange refuses the community's plugin whether a broker has it or not: it keeps delayed messages in a table of one node
// that no client can read, takes no mandatory publishes, and ended with RabbitMQ 4.2, since 4.3 has no Mnesia (its README).
func noDelayedExchange(j *ruleContext) {
	if j.Topology.Strategy == StrategyDelayedExchange {
		j.report("topology.strategy", "%s needs the plugin rabbitmq_delayed_message_exchange, which RabbitMQ 4.3 no longer runs and whose "+
			"messages no client can read, so no run could account for them; want %s or %s", StrategyDelayedExchange, StrategyDelayedRetry, StrategyTTLTiers)
	}
}

// classicQueuesCan refuses what only quorum queues do, all of it at once.
func classicQueuesCan(j *ruleContext) {
	t := &j.Topology
	if t.QueueType != QueueClassic {
		return
	}
	if t.DeadLetterStrategy != "at-most-once" {
		j.report("topology.dead_letter_strategy", "classic queues know no %s; set at-most-once, or queue_type to %s", t.DeadLetterStrategy, QueueQuorum)
	}
	if t.DeliveryLimit != -1 {
		j.report("topology.delivery_limit", "classic queues have none; set -1, or queue_type to %s", QueueQuorum)
	}
	if !t.Copies() {
		j.report("topology.strategy", "%s counts attempts by the deliveries that the broker has counted, and classic queues count none, so nothing would end it; "+
			"set %s, or queue_type to %s", t.Strategy, StrategyTTLTiers, QueueQuorum)
	}
	if t.Nodes > 1 {
		j.report("topology.nodes", "a classic queue is on one node and away with it; set 1, or queue_type to %s", QueueQuorum)
	}
}

// returnsNeedADelivery refuses early acks with strategies that return the message: what is acked cannot be returned.
func returnsNeedADelivery(j *ruleContext) {
	if ack := j.Workers.Ack; !j.Topology.Copies() && ack != AckAfterCommit {
		j.report("topology.strategy", "%s returns a message that failed, but with workers.ack %s it is acked by then; set workers.ack to %s, or the strategy to %s",
			j.Topology.Strategy, ack, AckAfterCommit, StrategyTTLTiers)
	}
}

// faultsNeedTiers refuses faults of queues that the strategy does not have.
func faultsNeedTiers(j *ruleContext) {
	for i, f := range j.Faults {
		path := fmt.Sprintf("faults.%d.kind", i)
		switch {
		case f.Kind == FaultPolicyRemoved && j.Topology.Strategy != StrategyTTLTiers:
			j.report(path, "%s is done to retry tiers, and strategy %s has none", f.Kind, j.Topology.Strategy)
		case f.Kind == FaultBindingRemoved && f.Binding == BindingRetry && !j.Topology.Copies():
			j.report(path, "%s of retry is done to retry queues, and strategy %s has none", f.Kind, j.Topology.Strategy)
		case f.Kind == FaultWorkersKill && f.Point == PointAfterRetry && !j.Topology.Copies():
			j.report(path, "%s waits for a copy in a retry queue, and strategy %s makes none", f.Kind, j.Topology.Strategy)
		}
	}
}

// retryKeysHaveMeaning is keysHaveMeaning for the way in which messages come back.
func retryKeysHaveMeaning(j *ruleContext) {
	t, strategy := &j.Topology, "strategy "+j.Topology.Strategy
	j.refuse(doNothing, []refusal{
		{"retry.tokens.floor", j.Retry.Tokens.Floor != 10 && j.Retry.Tokens.Ratio == 0, "retry.tokens.ratio is 0, so there is no such budget"},
		{"retry.tokens.over", j.Retry.Tokens.Over == OverDefer && !t.Copies(), strategy + " has no tier to wait in"},
		{"topology.return_by", t.ReturnBy != ReturnByReject && t.Copies(), strategy + " returns nothing, it publishes a copy"},
		{"topology.delayed_retry_type", t.DelayedRetryType != "all" && t.Strategy != StrategyDelayedRetry, "the strategy is " + t.Strategy},
		{"topology.shards", t.Shards != 1 && t.Strategy != StrategyTTLTiers, strategy + " has no tiers to split"},
	})
}

// defaultConsumerTimeout is RabbitMQ's own, where nobody sets another.
const defaultConsumerTimeout = 30 * time.Minute

// sleepEndsInTime refuses to hold a message for longer than the broker lets a delivery stay unacked: it would take the worker's consumer
// away, and give the message out again while its handler still sleeps.
func sleepEndsInTime(j *ruleContext) {
	t := &j.Topology
	if t.Strategy != StrategySleep || len(t.Tiers) == 0 {
		return
	}
	limit, held := t.ConsumerTimeout, t.LongestDelay()
	if limit == 0 {
		limit = defaultConsumerTimeout
	} else if j.Order.Policy == OrderSharded { // a message stays with its handler through all its attempts
		held = 0
		for i := range j.Retry.Attempts - 1 {
			held += slices.Max(t.Delays(i))
		}
	}
	if held >= limit {
		j.report("topology.consumer_timeout", "with strategy %s a handler holds a message for up to %s, and after %s the broker takes its consumer away; "+
			"set more than that, or shorter topology.tiers", StrategySleep, durationText(held.Round(time.Millisecond)), durationText(limit))
	}
}

// Delays returns how long a message may wait for its retry after so many others: after time scale, in each sub-tier, the shortest first.
func (t *Topology) Delays(retries int) []time.Duration {
	if len(t.Tiers) == 0 { // another rule refuses that
		return []time.Duration{0}
	}
	nominal := float64(t.Tiers[min(retries, len(t.Tiers)-1)]) * t.TimeScale
	if !t.Jitter {
		return []time.Duration{time.Duration(nominal)}
	}
	return []time.Duration{time.Duration(nominal * 0.8), time.Duration(nominal), time.Duration(nominal * 1.2)}
}

// LongestDelay returns the longest time that a message waits for a retry.
func (t *Topology) LongestDelay() time.Duration { return slices.Max(t.Delays(len(t.Tiers))) }
