package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"

	"spillway/internal/profile"
)

// This file draws profiles with a known mistake, a broker's timeout or a class that always fails, for the study of advice.

// drawnMistake draws the changes of one kind of mistake. It returns nil if a broker does not allow that.
type drawnMistake struct {
	name string
	draw func(broker string, r *rand.Rand) []string
}

var drawnMistakes = []drawnMistake{
	{"requeue", drawRequeueInOutage}, {"sleep", drawSleepingRetries}, {"hopeless", drawHopelessClass}, {"buffer", drawLongBuffer}, {"call", drawLongCall},
}

// mistakeSteps returns a step for each kind of mistake on each broker.
func mistakeSteps(dir string, seed uint64) (all []bottleneckStep) {
	r := rand.New(rand.NewPCG(seed, 0))
	for _, broker := range append([]string{profile.BrokerRabbitMQ}, otherBrokers...) {
		for _, m := range drawnMistakes {
			changes := m.draw(broker, r)
			if changes == nil {
				continue
			}

			s := setting{name: "mistake-" + broker + "-" + m.name, description: fmt.Sprint(changes)}.with(
				"broker="+broker, fmt.Sprint("seed=", 1+r.IntN(1_000_000)), "load.duration=20s", "drain.timeout=15s", "topology.time_scale=1",
				"topology.tiers=[2s, 4s]", "retry.unknown_attempts=3", "workers.ack_batch=1",
			).with(changes...)
			all = append(all, bottleneckStep{s.name, trialCounts{drawn: 1}, func(ctx context.Context) (bottleneckRuns, error) {
				trial, err := followAdvice(ctx, filepath.Join(dir, fmt.Sprint("drawn-", seed), s.name), s)
				return bottleneckRuns{trials: []adviceTrial{trial}}, err
			}})
		}
	}
	return all
}

// between returns a whole number from low to high.
func between(r *rand.Rand, low, high int) int { return low + r.IntN(high-low+1) }

// requeuing returns the changes with which a failed message returns at once. On Kafka, only a share group can do that.
func requeuing(broker string, changes ...string) []string {
	if broker == profile.BrokerKafka {
		changes = append(changes, "kafka.group="+profile.GroupShare)
	}
	return append(changes, "topology.strategy="+profile.StrategyRequeue)
}

func drawRequeueInOutage(broker string, r *rand.Rand) []string {
	return requeuing(broker, fmt.Sprint("load.rate=", between(r, 10, 50)), fmt.Sprint("retry.attempts=", between(r, 3, 7)),
		fmt.Sprintf("faults=[{kind: workers.fail, from: 4s, for: %ds, fail: {transient: 1}}]", between(r, 3, 9)), "thresholds=[parked=0]")
}

func drawSleepingRetries(_ string, r *rand.Rand) []string {
	return []string{
		"topology.strategy=" + profile.StrategySleep, fmt.Sprint("load.rate=", between(r, 25, 40)), fmt.Sprint("workers.concurrency=", between(r, 1, 2)),
		fmt.Sprintf("workers.fail.transient=0.%02d", between(r, 9, 14)), "thresholds=[p50<500ms]",
	}
}

func drawHopelessClass(broker string, r *rand.Rand) []string {
	if broker == profile.BrokerKafka { // a share group allows at most ten deliveries
		return nil
	}
	return requeuing(broker, fmt.Sprint("load.rate=", between(r, 20, 40)), "workers.count=1", "workers.concurrency=1", fmt.Sprint("workers.prefetch=", between(r, 2, 6)),
		fmt.Sprintf("load.classes=[{name: good, share: %d}, {name: poison, share: 1, fail: {transient: 1}}]", between(r, 12, 25)), "workers.service.mean=10ms",
		"retry.attempts=1000", "topology.delivery_limit=-1", "thresholds=[good.p99<500ms]")
}

// holdLimitOf returns the changes for a timeout of 6 s, or nil on JetStream, where the built-in workers always extend it.
func holdLimitOf(broker string, messages int) []string {
	return map[string][]string{
		profile.BrokerRabbitMQ: {"topology.consumer_timeout=6s", fmt.Sprint("workers.prefetch=", messages)},
		profile.BrokerKafka:    {"workers.poll.max_interval=6s", fmt.Sprint("workers.poll.size=", messages), fmt.Sprint("workers.prefetch=", messages)},
		profile.BrokerSQS:      {"sqs.fixed_visibility=true", "workers.heartbeat=2s", "topology.jitter=false", fmt.Sprint("workers.prefetch=", messages)},
	}[broker]
}

func drawLongBuffer(broker string, r *rand.Rand) []string {
	limit := holdLimitOf(broker, between(r, 80, 200))
	if limit == nil {
		return nil
	}
	return append(limit, "load.rate=5", "load.backlog=200", "workers.concurrency=1", fmt.Sprintf("workers.service.mean=%dms", between(r, 100, 150)),
		"thresholds=[messages.redelivered=0]")
}

func drawLongCall(broker string, r *rand.Rand) []string {
	limit := holdLimitOf(broker, 1)
	if limit == nil {
		return nil
	}
	return append(limit, "load.rate=5", "workers.count=3", "workers.concurrency=1", "workers.handler_timeout=30s", "thresholds=[messages.redelivered=0]",
		fmt.Sprintf("load.classes=[{name: short}, {name: long, share: 0, backlog: 1, service: {mean: %ds}}]", between(r, 7, 10)))
}
