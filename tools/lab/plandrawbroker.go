package main

import (
	"fmt"
	"math"
	"time"

	"spillway/internal/profile"
)

// This file draws what only some brokers have. It uses drawing.variants, so that the other draws are the same with and
// without it.

// otherBrokers each get a few random profiles, beside the many of RabbitMQ.
var otherBrokers = []string{profile.BrokerKafka, profile.BrokerJetStream, profile.BrokerSQS}

// changesOn returns the overrides of all random profiles of a broker, and of their calibration.
func changesOn(broker string) []string {
	changes := append([]string{"broker=" + broker}, drawnChanges...)
	if broker == profile.BrokerSQS { // it delays by whole seconds
		changes = append(changes, "topology.tiers=[1s, 2s]")
	}
	return changes
}

func variantOf[T any](d *drawing, values ...T) T { return values[d.variants.IntN(len(values))] }

// drawRounds lets some workers poll: an eighth on RabbitMQ, and a third elsewhere.
func (d *drawing) drawRounds() {
	chance := 3
	if d.broker == profile.BrokerRabbitMQ {
		chance = 8
	}
	if d.variants.IntN(chance) != 0 || d.has[withBatches] || d.has[withSeveralQueues] {
		return
	}

	d.prefetch = min(10, d.concurrency*variantOf(d, 1, 2, 5))
	d.set(fmt.Sprint("rounds of ", d.prefetch), "workers.prefetch=%d; workers.poll.size=%[1]d; workers.ack_batch=1", d.prefetch)
	if d.broker == profile.BrokerKafka {
		d.set("", "workers.poll.max_interval=%s", variantOf(d, time.Duration(0), time.Minute))
	}

	calls := float64(d.prefetch)/float64(d.concurrency) + math.Log(float64(d.concurrency))/2 // about as long as a round takes
	poll := d.confirmSeconds
	if d.broker == profile.BrokerRabbitMQ {
		poll *= float64(d.prefetch)
	}
	d.capacity = min(d.capacity, float64(d.workers*d.prefetch)/(poll+calls*(d.work.Seconds()+d.databaseSeconds)))
}

// drawBrokerLimits draws partitions, a limit on unacked messages, or a fixed visibility timeout, for half of the profiles.
func (d *drawing) drawBrokerLimits() {
	if d.variants.IntN(2) == 0 {
		return
	}

	switch d.broker {
	case profile.BrokerKafka:
		partitions := variantOf(d, d.workers-1, d.workers+1, 2*d.workers)
		d.set(fmt.Sprint("partitions ", partitions), "kafka.partitions=%d", partitions)
		ofBusiest := math.Ceil(float64(partitions)/float64(d.workers)) / float64(partitions)
		d.capacity /= ofBusiest * float64(d.workers)
	case profile.BrokerJetStream:
		perUnacked := 1 / (d.work.Seconds() + d.databaseSeconds + d.confirmSeconds)
		limit := math.Ceil(variantOf(d, 0.7, 1.5) * d.capacity / perUnacked)
		d.set(fmt.Sprint("MaxAckPending ", limit), "jetstream.max_ack_pending=%v", limit)
		d.capacity = min(d.capacity, limit*perUnacked)
	case profile.BrokerSQS:
		d.set("fixed visibility", "sqs.fixed_visibility=true")
	}
}

// strategyOn returns a retry strategy, or the nearest that the broker has.
func strategyOn(broker, strategy string) string {
	switch {
	case strategy == profile.StrategyMessageTTL && broker == profile.BrokerJetStream:
		return profile.StrategyBackoff
	case strategy == profile.StrategyMessageTTL && broker != profile.BrokerRabbitMQ,
		strategy == profile.StrategyDelayedRetry && broker == profile.BrokerKafka:
		return profile.StrategyTTLTiers
	default:
		return strategy
	}
}
