package builtin

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
)

// This file turns a candidate's sizes into the settings of its workers.

// applyCalls applies the rate limits and the linger.
func (c *candidate) applyCalls() {
	workers := &c.profile.Workers
	if c.design.sharedLimit {
		workers.RateLimit = workers.Service.Quota
		c.set(rateLimitKey, format.Exact(workers.RateLimit), "the dependency's quota, above which calls fail and use up attempts")
	}

	for i, limit := range c.design.queueLimits {
		if limit > 0 {
			c.profile.Topology.Queues = slices.Clone(c.profile.Topology.Queues) // copies of a profile share the list
			c.profile.Topology.Queues[i].Workers.RateLimit = limit
			c.setOfItem(i, rateLimitKey, limit, workersOf(c.question.original, i).RateLimit, "what the other queues leave of the quota")
		}
	}

	if linger := c.design.linger; linger != nil {
		workers.Batch.Linger = *linger
		c.set(lingerKey, linger.String(), "messages waited too long for their batch to fill")
	}
}

// applyWorkers applies count, concurrency and prefetch.
func (c *candidate) applyWorkers() {
	for i := range c.sizes {
		count, concurrency := c.question.workersAt(&c.design, i, c.sizes[i])
		setWorkers(c.profile, i, count, concurrency, c.prefetchOf(i, concurrency))
		c.listWorkers(i)
	}

	workers := &c.profile.Workers
	original := &c.question.original.Workers
	workers.AckBatch = min(original.AckBatch, workers.Prefetch)
	// A --set of a small prefetch has already lowered the original's ack batch, so also compare with the measured run.
	measured := c.calibration.measuredProfile
	isBelowMeasured := measured != nil && workers.AckBatch < measured.Workers.AckBatch
	if workers.AckBatch != original.AckBatch || isBelowMeasured {
		c.set("workers.ack_batch", strconv.Itoa(workers.AckBatch), c.reasonUnlessGiven(anyItem, "workers.ack_batch", "must not exceed "+limitWords(workers)))
	}

	if limit := original.Scale.Max; limit > 0 && limit < workers.Count && !c.req.SetByUser("workers.scale.most") {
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
func (q *question) workersAt(d *design, item, size int) (count, concurrency int) {
	original := workersOf(q.original, item)
	sizedByConcurrency := slices.Contains(d.sizedByConcurrency, item)
	switch {
	case sizedByConcurrency && (q.isFixed(item, countKey) || q.keepsWorkers()):
		return original.Count, size
	case sizedByConcurrency:
		return q.minWorkers(), size
	case d.concurrency != nil:
		return size, d.concurrency[item]
	default:
		return size, original.Concurrency
	}
}

// prefetchOf returns the prefetch of an item. It is as small as it can be, since no priority acts in a worker.
func (c *candidate) prefetchOf(item, concurrency int) int {
	if c.profile.Workers.Polls() {
		return c.profile.Workers.Poll.Size
	}
	if c.question.isFixed(item, prefetchKey) {
		return workersOf(c.question.original, item).Prefetch
	}

	if c.design.keepsPrefetch {
		return max(concurrency, workersOf(c.question.original, item).Prefetch)
	}

	q := c.ofQueue(item).clone()
	workers := &q.profile.Workers
	workers.Prefetch = concurrency
	if workers.Batch.Size > 0 { // while one class fills a batch, each other may hold an incomplete one
		otherClasses := max(0, activeClasses(&q.profile.Load)-1)
		workers.Prefetch = (concurrency + otherClasses) * workers.Batch.Size
	}

	// The buffer must cover the messages that a worker finishes while an ack is batched and in transit.
	inFlight := float64(concurrency) * messagesPerCall(q.profile) / q.handlerSeconds() * (q.calibration.ackRoundTrip(q.profile) + workers.AckInterval).Seconds()
	prefetch := min(plan.MaximumOf(prefetchKey), workers.Prefetch+int(math.Ceil(float64(c.design.prefetchHeadroom)*inFlight)))
	if c.req.SetByUser("workers.ack_batch") && !slices.Contains(c.question.freed, prefetchKey) {
		return max(prefetch, c.question.original.Workers.AckBatch)
	}
	return prefetch
}

// listWorkers lists the count, the concurrency and the prefetch of an item. The planner gives the reason for the count.
func (c *candidate) listWorkers(item int) {
	given := c.question.original
	workers := workersOf(c.profile, item)
	original := workersOf(given, item)
	c.setOfItem(item, countKey, float64(workers.Count), float64(original.Count), "")

	reason := ""
	switch statesConcurrency := !hasQueues(given) || c.profile.Topology.Queues[item].Workers.Concurrency != given.Topology.Queues[item].Workers.Concurrency; {
	case workers.Concurrency != original.Concurrency && slices.Contains(c.design.sizedByConcurrency, item):
		reason = "in place of more workers, in which messages would wait while others are idle"
	case workers.Concurrency != original.Concurrency && c.question.mostUsefulWorkers(&c.design) < c.question.maxWorkers():
		reason = fmt.Sprintf("raised from %d, since further workers would have no partition", original.Concurrency)
	case workers.Concurrency != original.Concurrency:
		reason = fmt.Sprintf("raised from %d, since a profile has at most %d workers", original.Concurrency, c.question.maxWorkers())
	case statesConcurrency:
		reason = "handlers per worker, as in the input runs"
	}
	if reason != "" {
		c.setOfItem(item, concurrencyKey, float64(workers.Concurrency), float64(original.Concurrency), reason)
	}

	if !workers.Polls() {
		c.setOfItem(item, prefetchKey, float64(workers.Prefetch), float64(original.Prefetch), c.prefetchReason())
	}
}

// setOfItem recommends a value for the workers of an item.
func (c *candidate) setOfItem(item int, key string, value, current float64, reason string) {
	s := plan.Setting{Path: keyOfItem(c.profile, item, key), Value: format.Exact(value), Current: format.Exact(current), Reason: reason}
	if key != rateLimitKey {
		s.Reason = c.reasonUnlessGiven(item, key, reason)
	}
	if hasQueues(c.profile) {
		s.Queue = c.profile.Topology.Queues[item].Name
	}
	c.settings = append(c.settings, setting{s, key, item})
}

func (c *candidate) reasonUnlessGiven(item int, key, reason string) string {
	if c.question.isFixed(item, key) {
		return plan.GivenReason
	}
	return reason
}

func (c *candidate) prefetchReason() string {
	reason := "one message per handler"
	if c.profile.Workers.Batch.Size > 0 {
		reason = "a full batch per handler"
	}

	switch hasHeadroom := c.design.prefetchHeadroom > 0; {
	case hasHeadroom && c.profile.Load.HasPriorities():
		return reason + ", plus enough to cover an ack's round trip; more would keep priorities from acting"
	case hasHeadroom:
		return reason + ", plus enough to cover an ack's round trip"
	case c.profile.Load.HasPriorities():
		return reason + ", since no priority acts on a message that a worker holds"
	default:
		return reason + ", so that none waits behind a slow one"
	}
}

// fitPool applies the design's pool. Without one, it gives the handlers a pool if a connection for each would be more
// than the database allows.
func (c *candidate) fitPool() {
	workers := &c.profile.Workers
	if c.design.pool > 0 {
		workers.PoolSize = c.design.pool
		c.set(poolKey, strconv.Itoa(workers.PoolSize), "enough connections for the handlers, within the database's limit")
		return
	}
	if hasPool := workers.PoolSize != 0; hasPool || c.question.isFixed(anyItem, poolKey) {
		return
	}

	free := c.calibration.freeConnections() // 0 if unknown
	runWouldCapPool := !c.question.isOfRun() && c.profile.PoolCap(c.calibration.maxConnections) > 0
	if runWouldCapPool || (free > 0 && c.databaseConnections() > free) {
		// Handlers rarely wait in a pool of twice the mean use when all are busy, plus an allowance for bursts.
		const bursts = 8
		needed := bursts + int(math.Ceil(2*float64(c.profile.TotalHandlers())*c.transactionSeconds()/c.handlerSeconds()))
		workers.PoolSize = max(1, min(c.question.maxPool(), needed/max(1, workers.Processes)))
		c.set(poolKey, strconv.Itoa(workers.PoolSize), fmt.Sprintf("one connection per handler would exceed max_connections=%d", c.calibration.maxConnections))
	}
}

// maxPool returns the largest workers.pool_size that the database allows. Each process has a pool of its own.
func (q *question) maxPool() int {
	pools := q.req.Queues * max(1, q.original.Workers.Processes)
	return max(1, cmp.Or(q.current.calibration.freeConnections(), pools*plan.MaximumOf(poolKey))/pools)
}
