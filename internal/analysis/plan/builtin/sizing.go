package builtin

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file turns a candidate's sizes into the settings of its workers.

// applyCalls applies the rate limits and the linger.
func applyCalls(c *candidate) {
	workers := &c.Profile.Workers
	if c.SharedLimit {
		workers.RateLimit = workers.Service.Quota
		c.set(model.RateLimitKey, format.Exact(workers.RateLimit), "the dependency's quota, above which calls fail and use up attempts")
	}

	for i, limit := range c.QueueLimits {
		if limit > 0 {
			c.Profile.Topology.Queues = slices.Clone(c.Profile.Topology.Queues) // copies of a profile share the list
			c.Profile.Topology.Queues[i].Workers.RateLimit = limit
			c.setOfItem(i, model.RateLimitKey, limit, workermodel.WorkersOf(c.question.original, i).RateLimit, "what the other queues leave of the quota")
		}
	}

	if linger := c.Linger; linger != nil {
		workers.Batch.Linger = *linger
		c.set(model.LingerKey, linger.String(), "messages waited too long for their batch to fill")
	}
}

// applyWorkers applies count, concurrency and prefetch.
func applyWorkers(c *candidate) {
	for i := range c.Sizes {
		count, concurrency := c.question.workersAt(&c.Design, i, c.Sizes[i])
		setWorkers(c.Profile, i, count, concurrency, c.prefetchOf(i, concurrency))
		c.listWorkers(i)
	}

	workers := &c.Profile.Workers
	original := &c.question.original.Workers
	workers.AckBatch = min(original.AckBatch, workers.Prefetch)
	// A --set of a small prefetch has already lowered the original's ack batch, so also compare with the measured run.
	measured := c.Calibration.MeasuredProfile
	isBelowMeasured := measured != nil && workers.AckBatch < measured.Workers.AckBatch
	if workers.AckBatch != original.AckBatch || isBelowMeasured {
		c.set("workers.ack_batch", strconv.Itoa(workers.AckBatch), c.reasonUnlessGiven(anyItem, "workers.ack_batch", "must not exceed "+limitWords(workers)))
	}

	if limit := original.Scale.Max; limit > 0 && limit < workers.Count && !c.Scenario.SetByUser("workers.scale.most") {
		c.set("workers.scale.most", strconv.Itoa(workers.Count), "must not be below workers.count")
	}
}

func limitWords(workers *profile.Workers) string {
	if workers.Polls() {
		return "the size of a round"
	}
	return "the prefetch"
}

// workersAt returns the workers of each queue of an item at a size, and their concurrency.
func (q *question) workersAt(d *solve.Design, item, size int) (count, concurrency int) {
	original := workermodel.WorkersOf(q.original, item)
	sizedByConcurrency := slices.Contains(d.SizedByConcurrency, item)
	switch {
	case sizedByConcurrency && (q.IsFixed(item, model.CountKey) || q.keepsWorkers()):
		return original.Count, size
	case sizedByConcurrency:
		return q.minWorkers(), size
	case d.Concurrency != nil:
		return size, d.Concurrency[item]
	default:
		return size, original.Concurrency
	}
}

// prefetchOf returns the prefetch of an item. It is as small as it can be, since no priority acts in a worker.
func (c *candidate) prefetchOf(item, concurrency int) int {
	if c.Profile.Workers.Polls() {
		return c.Profile.Workers.Poll.Size
	}
	if c.question.IsFixed(item, model.PrefetchKey) {
		return workermodel.WorkersOf(c.question.original, item).Prefetch
	}

	if c.KeepsPrefetch {
		return max(concurrency, workermodel.WorkersOf(c.question.original, item).Prefetch)
	}

	q := c.OfQueue(item).Clone()
	workers := &q.Profile.Workers
	workers.Prefetch = concurrency
	if workers.Batch.Size > 0 { // while one class fills a batch, each other may hold an incomplete one
		otherClasses := max(0, workermodel.ActiveClasses(&q.Profile.Load)-1)
		workers.Prefetch = (concurrency + otherClasses) * workers.Batch.Size
	}

	// The buffer must cover the messages that a worker finishes while an ack is batched and in transit.
	inFlight := float64(concurrency) * workermodel.MessagesPerCall(q.Profile) / q.HandlerSeconds() * (q.Calibration.AckRoundTrip(q.Profile) + workers.AckInterval).Seconds()
	prefetch := min(model.MaximumOf(model.PrefetchKey), workers.Prefetch+int(math.Ceil(float64(c.PrefetchHeadroom)*inFlight)))
	if c.Scenario.SetByUser("workers.ack_batch") && !slices.Contains(c.question.freed, model.PrefetchKey) {
		return max(prefetch, c.question.original.Workers.AckBatch)
	}
	return prefetch
}

// listWorkers lists the count, the concurrency and the prefetch of an item. The planner gives the reason for the count.
func (c *candidate) listWorkers(item int) {
	given := c.question.original
	workers := workermodel.WorkersOf(c.Profile, item)
	original := workermodel.WorkersOf(given, item)
	c.setOfItem(item, model.CountKey, float64(workers.Count), float64(original.Count), "")

	reason := ""
	switch statesConcurrency := !workermodel.HasQueues(given) || c.Profile.Topology.Queues[item].Workers.Concurrency != given.Topology.Queues[item].Workers.Concurrency; {
	case workers.Concurrency != original.Concurrency && slices.Contains(c.SizedByConcurrency, item):
		reason = "in place of more workers, in which messages would wait while others are idle"
	case workers.Concurrency != original.Concurrency:
		reason = fmt.Sprintf("raised from %d, since %s", original.Concurrency, workerLimitOf(c.question, &c.Design).reason)
	case statesConcurrency:
		reason = "handlers per worker, as in the input runs"
	}
	if reason != "" {
		c.setOfItem(item, model.ConcurrencyKey, float64(workers.Concurrency), float64(original.Concurrency), reason)
	}

	if !workers.Polls() {
		c.setOfItem(item, model.PrefetchKey, float64(workers.Prefetch), float64(original.Prefetch), c.prefetchReason(item))
	}
}

// setOfItem recommends a value for the workers of an item.
func (c *candidate) setOfItem(item int, key string, value, current float64, reason string) {
	s := plan.Setting{Path: workermodel.KeyOfItem(c.Profile, item, key), Value: format.Exact(value), Current: format.Exact(current), Reason: reason}
	if key != model.RateLimitKey {
		s.Reason = c.reasonUnlessGiven(item, key, reason)
	}
	if workermodel.HasQueues(c.Profile) {
		s.Queue = c.Profile.Topology.Queues[item].Name
	}
	c.settings = append(c.settings, setting{s, key, item})
}

func (c *candidate) reasonUnlessGiven(item int, key, reason string) string {
	if c.question.IsFixed(item, key) {
		return plan.GivenReason
	}
	return reason
}

func (c *candidate) prefetchReason(item int) string {
	reason := "one message per handler"
	if c.Profile.Workers.Batch.Size > 0 {
		reason = "a full batch per handler"
	}

	before := c.question.current.OfQueue(item)
	fault := &before.Scenario.WorkerFault
	hasSlowWorker := fault.Kind == profile.FaultWorkersSlow && fault.HitsSomeWorkers() && !c.Profile.RoutesByKey()
	isLowered := workermodel.WorkersOf(c.Profile, item).Prefetch < before.Profile.Workers.Prefetch

	switch hasHeadroom := c.PrefetchHeadroom > 0; {
	case c.KeepsPrefetch:
		return "as in the input runs, since the messages that wait for the rate limit of their class take a part of it"
	case hasSlowWorker && isLowered:
		return fmt.Sprintf("a slow worker holds a prefetch of %d for %s, while others could handle those messages",
			before.Profile.Workers.Prefetch, result.DurationText(workermodel.SecondsInHitWorker(before)))
	case hasHeadroom && c.Profile.Load.HasPriorities():
		return reason + ", plus enough to cover an ack's round trip; more would keep priorities from acting"
	case hasHeadroom:
		return reason + ", plus enough to cover an ack's round trip"
	case c.Profile.Load.HasPriorities():
		return reason + ", since no priority acts on a message that a worker holds"
	default:
		return reason + ", so that none waits behind a slow one"
	}
}

// setWorkers changes the workers of each queue of the i-th item. An item states only what differs from what it had.
func setWorkers(p *profile.Profile, i, count, concurrency, prefetch int) {
	if !workermodel.HasQueues(p) {
		p.Workers.Count = count
		p.Workers.Concurrency = concurrency
		p.Workers.Prefetch = prefetch
		return
	}

	p.Topology.Queues = slices.Clone(p.Topology.Queues) // copies of a profile share the list
	item := &p.Topology.Queues[i]
	if p.Workers.ForQueue(*item).Prefetch != prefetch {
		item.Workers.Prefetch = &prefetch
	}
	if p.Workers.ForQueue(*item).Concurrency != concurrency { // it follows a prefetch that limits it
		item.Workers.Concurrency = &concurrency
	}
	if p.Workers.ForQueue(*item).Count != count*item.Count {
		item.Workers.Count = &count
	}
}
