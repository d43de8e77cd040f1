package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"spillway/internal/profile"
)

// This file draws the failures, retries, classes and queues of a random profile.

func (d *drawing) drawFailures() {
	if d.has[withTimeout] {
		timeout := 3*d.work + time.Duration(2000*d.databaseSeconds)*time.Millisecond
		d.set(fmt.Sprint("timeout ", timeout), "workers.handler_timeout=%s", timeout)
	}
	if d.has[withFailures] {
		percent := 8 + d.source.IntN(13)
		d.set(fmt.Sprintf("%d %% fail", percent), "workers.fail=%s", d.drawFail(float64(percent)/100))
		d.capacity *= 1 - float64(percent)/100
	}
	if d.has[withBreaker] {
		d.set("breaker", "workers.breaker=%s", d.drawBreaker())
	}
	if !d.has[withOutage] && !d.has[withBreaker] {
		return
	}

	fault := oneOf(d, "postgres.stop", "workers.slow", "workers.fail", "workers.fail")
	keys := map[string]string{"workers.slow": fmt.Sprint(", delay: ", 4*d.work), "workers.fail": ", fail: " + d.drawFail(oneOf(d, 0.7, 0.95))}[fault]
	words := fault
	if keys != "" && d.has[withClasses] && d.source.IntN(2) == 0 {
		keys += ", class: b"
		words += " of b"
	}
	d.addFault(words+" for 3s", "{kind: %s, from: 2s, for: 3s%s}", fault, keys)
}

func (d *drawing) addFault(words, format string, args ...any) {
	d.faults = append(d.faults, fmt.Sprintf(format, args...))
	d.set(words, "faults=[%s]", strings.Join(d.faults, ", "))
}

// drawFail returns a section of failures with that share of transient ones.
func (d *drawing) drawFail(transient float64) string {
	return fmt.Sprintf("{transient: %v%s}", transient, oneOf(d, "", ", time: 5ms", ", permanent: 0.01, refused: 0.02", ", unknown: 0.03"))
}

func (d *drawing) drawBreaker() string {
	return fmt.Sprintf("{enabled: true, failure_ratio: %v, window: %s, min_samples: %d, open_for: %s, half_open_probes: %d}",
		oneOf(d, 0.4, 0.5), oneOf(d, "1s", "2s"), oneOf(d, 5, 10), oneOf(d, "500ms", "1s"), oneOf(d, 1, 3))
}

// drawRetries draws the retry settings of a profile in which attempts may fail.
func (d *drawing) drawRetries() {
	hasFailures := d.has[withFailures] || d.has[withOutage] || d.has[withBreaker]
	hasLimits := d.has[withQuota] || d.has[withTimeout]
	mayFail := hasFailures || hasLimits
	if !mayFail {
		return
	}

	attempts := oneOf(d, 3, 5, 8)
	strategy := strategyOn(d.broker, oneOf(d, "ttl-tiers", "ttl-tiers", "ttl-tiers", "message-ttl", "delayed-retry", "requeue", "sleep"))
	d.set(fmt.Sprintf("%d attempts by %s", attempts, strategy), "retry.attempts=%d; retry.unknown_attempts=2; topology.strategy=%s", attempts, strategy)
	if strategy != "ttl-tiers" {
		return
	}

	variants := [][2]string{
		{"jitter", "topology.jitter=true"},
		{"shortened delays", "topology.tiers=[5s, 10s]; topology.time_scale=0.1"},
		{"shards", "topology.shards=2; topology.dead_letter_strategy=at-most-once"},
		{"maximum age", "retry.max_age=2s"},
		{"retry budget", "retry.tokens={ratio: 0.2, floor: 2, over: " + oneOf(d, "park", "defer") + "}"},
	}
	if d.broker == profile.BrokerSQS { // it has none of the first three
		variants = variants[3:]
	} else if d.broker != profile.BrokerRabbitMQ {
		variants = slices.Delete(variants, 2, 3)
	}
	variant := oneOf(d, variants...)
	d.set(variant[0], "%s", variant[1])
}

func (d *drawing) drawClasses() {
	if !d.has[withClasses] {
		return
	}

	_, service := d.drawService(d.work / 2)
	words := "classes"
	first := "service: " + service
	if d.source.IntN(2) == 0 && d.broker == profile.BrokerRabbitMQ {
		words += " with a priority"
		first += ", priority: 5"
	}
	if d.has[withFailures] {
		first += ", fail: " + d.drawFail(0.05)
	}
	d.set(words, "load.classes=[{name: a, share: 1, %s}, {name: b, share: %d}]", first, oneOf(d, 1, 2, 3))
}

// drawQueues gives each worker a queue, or else the first class one with workers of its own.
func (d *drawing) drawQueues() {
	switch {
	case !d.has[withSeveralQueues]:
	case !d.has[withClasses]:
		d.set("a queue for each worker", "topology.queues=[{name: q, count: %d, workers: {count: 1}}]", d.workers)
	default:
		workers := fmt.Sprintf("count: 1, concurrency: %d, prefetch: %d, rate_limit: %.0f",
			2*d.concurrency, 2*d.prefetch, 1+d.capacity/2/float64(d.perCall))
		if d.has[withBreaker] {
			workers += ", breaker: " + d.drawBreaker()
		}
		d.set("a queue for each class", "topology.queues=[{name: a, classes: [a], workers: {%s}}, {name: b}]", workers)
	}
}
