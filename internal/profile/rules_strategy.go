package profile

import (
	"fmt"
	"slices"
	"time"
)

// Values of topology.strategy: how a failed message returns to the work queue.
const (
	StrategyTTLTiers     = "ttl-tiers"     // a copy waits in a queue whose TTL is the delay
	StrategyDelayedRetry = "delayed-retry" // the message is requeued, and the broker delays it
	StrategyRequeue      = "requeue"       // the message is requeued and redelivered at once
	StrategySleep        = "sleep"         // the handler holds the message for the delay, then requeues it
	StrategyMessageTTL   = "message-ttl"   // a copy with its own TTL waits in one queue for all delays
	StrategyBackoff      = "backoff"       // JetStream redelivers the unacked message when its ack wait expires
	// StrategyDelayedExchange is recognised only so that it can be rejected with an explanation.
	StrategyDelayedExchange = "delayed-exchange"
)

// Values of topology.queue_type.
const (
	QueueQuorum  = "quorum"
	QueueClassic = "classic"
)

// Values of retry.tokens.over.
const (
	OverPark  = "park"
	OverDefer = "defer"
)

// Values of topology.return_by.
const (
	ReturnByReject = "reject"
	ReturnByNack   = "nack"
)

// RetriesByCopy reports whether the strategy retries by publishing a copy to a retry queue. With
// the other strategies, the broker redelivers the original message.
func (t *Topology) RetriesByCopy() bool {
	return t.Strategy == StrategyTTLTiers || t.Strategy == StrategyMessageTTL
}

// RetriesAtOnce reports whether a failed message returns without a delay, as it may even with the delayed retry of
// RabbitMQ 4.3.
func (t *Topology) RetriesAtOnce() bool {
	if t.Strategy != StrategyDelayedRetry {
		return t.Strategy == StrategyRequeue
	}
	// Unless its type is "all", the delayed retry skips one of the two ways in which a worker can return a message.
	undelayedByType := map[string]string{"failed": ReturnByNack, "returned": ReturnByReject}
	return t.ReturnBy == undelayedByType[t.DelayedRetryType]
}

// SetsForTiers returns the key=value settings that make retries wait in one queue per delay. They also reset the settings that
// only fit another strategy.
func (p *Profile) SetsForTiers() []string {
	sets := []string{"topology.strategy=" + StrategyTTLTiers}
	if p.Topology.ReturnBy == ReturnByNack {
		sets = append(sets, "topology.return_by="+ReturnByReject)
	}
	if p.Topology.DelayedRetryType != "all" {
		sets = append(sets, "topology.delayed_retry_type=all")
	}
	if p.Kafka.Group == GroupShare {
		sets = append(sets, "kafka.group="+GroupConsumer)
	}
	if p.Broker == BrokerSQS {
		sets = append(sets, setsForSQSTiers(p.Topology)...)
	}
	return sets
}

// setsForSQSTiers returns the settings that make the delays whole seconds, as tiers on SQS need them.
func setsForSQSTiers(t Topology) (sets []string) {
	t.Strategy = StrategyTTLTiers
	if !t.HasSQSDelays() && t.Jitter {
		t.Jitter = false
		sets = append(sets, "topology.jitter=false")
	}
	if !t.HasSQSDelays() {
		sets = append(sets, "topology.tiers="+setTo("topology.tiers", t.roundedTiers()).Value, "topology.time_scale=1")
	}
	return sets
}

// SetForFewAttempts limits the attempts so that a message which cannot succeed is soon parked.
const SetForFewAttempts = "retry.attempts=4"

// checkDelayedExchange rejects the strategy that uses RabbitMQ's delayed-message plugin, even if
// the broker has the plugin. It keeps delayed messages on one node, in a table that clients cannot
// read, and does not support mandatory publishes. It was discontinued with RabbitMQ 4.2, because
// 4.3 has no Mnesia (see the plugin's README).
func checkDelayedExchange(v *validator) {
	if v.Topology.Strategy == StrategyDelayedExchange {
		v.report("topology.strategy", "%s needs the plugin rabbitmq_delayed_message_exchange, which RabbitMQ 4.3 no longer runs and whose "+
			"messages no client can read, so a run could not audit them; want %s or %s", StrategyDelayedExchange, StrategyDelayedRetry, StrategyTTLTiers)
	}
}

// checkClassicQueues rejects the settings that need quorum queues if topology.queue_type is
// classic.
func checkClassicQueues(v *validator) {
	t := &v.Topology
	if t.QueueType != QueueClassic {
		return
	}
	if t.DeadLetterStrategy != "at-most-once" {
		v.report("topology.dead_letter_strategy", "classic queues do not support %s; set at-most-once, or queue_type to %s", t.DeadLetterStrategy, QueueQuorum)
	}
	if t.DeliveryLimit != -1 {
		v.report("topology.delivery_limit", "classic queues have no delivery limit; set -1, or queue_type to %s", QueueQuorum)
	}
	if !t.RetriesByCopy() {
		v.report("topology.strategy", "%s counts attempts by the broker's delivery count, which classic queues lack, so retries would never end; "+
			"set %s, or queue_type to %s", t.Strategy, StrategyTTLTiers, QueueQuorum)
	}
	if t.Nodes > 1 {
		v.report("topology.nodes", "a classic queue is not replicated, and is unavailable when its node is down; set 1, or queue_type to %s", QueueQuorum)
	}
}

// checkEarlyAck rejects acks before the commit with strategies that redeliver the original message,
// since an acked message cannot be redelivered.
func checkEarlyAck(v *validator) {
	if ack := v.Workers.Ack; !v.Topology.RetriesByCopy() && ack != AckAfterCommit {
		v.report("topology.strategy", "%s returns a failed message to its queue, but with workers.ack %s it is already acked; set workers.ack to %s, or the strategy to %s",
			v.Topology.Strategy, ack, AckAfterCommit, StrategyTTLTiers)
	}
}

// checkRetryQueueFaults rejects faults that act on retry queues that the strategy does not have.
func checkRetryQueueFaults(v *validator) {
	for i, f := range v.Faults {
		path := fmt.Sprintf("faults.%d.kind", i)
		switch {
		case f.Kind == FaultPolicyRemoved && v.Topology.Strategy != StrategyTTLTiers:
			v.report(path, "%s acts on retry tiers, and strategy %s has none", f.Kind, v.Topology.Strategy)
		case f.Kind == FaultBindingRemoved && f.Binding == BindingRetry && !v.Topology.RetriesByCopy():
			v.report(path, "%s with binding retry acts on retry queues, and strategy %s has none", f.Kind, v.Topology.Strategy)
		case f.Kind == FaultWorkersKill && f.Point == PointAfterRetry && !v.Topology.RetriesByCopy():
			v.report(path, "%s waits for a copy in a retry queue, and strategy %s publishes none", f.Kind, v.Topology.Strategy)
		}
	}
}

// checkIneffectiveRetryKeys is checkIneffectiveKeys for the retry keys.
func checkIneffectiveRetryKeys(v *validator) {
	t := &v.Topology
	strategy := "strategy " + v.Topology.Strategy
	v.reject(noEffect, []rejection{
		{"retry.tokens.floor", v.Retry.Tokens.Floor != 10 && v.Retry.Tokens.Ratio == 0, "retry.tokens.ratio is 0, which disables the budget"},
		{"retry.tokens.over", v.Retry.Tokens.Over == OverDefer && !t.RetriesByCopy(), strategy + " has no tier to wait in"},
		{"topology.return_by", t.ReturnBy != ReturnByReject && t.RetriesByCopy(), strategy + " publishes a copy instead of returning the message"},
		{"topology.delayed_retry_type", t.DelayedRetryType != "all" && t.Strategy != StrategyDelayedRetry, "the strategy is " + t.Strategy},
		{"topology.shards", t.Shards != 1 && t.Strategy != StrategyTTLTiers, strategy + " has no tiers to split"},
	})
}

// defaultConsumerTimeout is RabbitMQ's default consumer timeout.
const defaultConsumerTimeout = 30 * time.Minute

// checkSleepTimeout rejects a sleep that exceeds the consumer timeout. The broker would cancel the
// consumer and redeliver the message while its handler is still sleeping.
func checkSleepTimeout(v *validator) {
	t := &v.Topology
	if t.Strategy != StrategySleep || len(t.Tiers) == 0 {
		return
	}
	limit := t.ConsumerTimeout
	held := t.LongestDelay()
	if limit == 0 {
		limit = defaultConsumerTimeout
	} else if v.Order.Policy == OrderSharded { // a message stays with its handler through all its attempts
		held = 0
		for i := range v.Retry.Attempts - 1 {
			held += slices.Max(t.Delays(i))
		}
	}
	if held >= limit {
		v.report("topology.consumer_timeout", "with strategy %s a handler holds a message for up to %s, but the broker cancels its consumer after %s; "+
			"set a longer timeout, or shorter topology.tiers", StrategySleep, durationText(held.Round(time.Millisecond)), durationText(limit))
	}
}

// Delays returns the possible delays of a retry that follows the given number of earlier retries:
// one per sub-tier, scaled by TimeScale, in increasing order.
func (t *Topology) Delays(retries int) []time.Duration {
	if len(t.Tiers) == 0 { // checkTiers rejects this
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
