package builtin

import (
	"fmt"
	"math"
	"strconv"

	"spillway/internal/analysis/plan"
)

// This file turns a sizing into the settings of a profile and of a plan.

// applySizing writes a sizing to the model's profile, and derives prefetch, ack batch, pool size, simulated backlog
// and breaker window from it.
func (s *sizer) applySizing(size sizing) {
	m := s.model
	workers := &m.profile.Workers
	original := &s.original.Workers
	m.profile.Topology.Queues = s.original.Topology.Queues // undoes the previous sizing
	for i, count := range size.workers {
		setWorkers(m.profile, i, count, size.concurrency[i], s.prefetchOf(i, size))
	}
	workers.AckBatch = min(original.AckBatch, workers.Prefetch)
	s.fitPool()
	m.fitBacklog()
	planAddsBreaker := workers.Breaker.Enabled && !original.Breaker.Enabled
	if planAddsBreaker && !m.req.SetByUser("workers.breaker.window") {
		workers.Breaker.Window = m.breakerWindow(s.original)
	}
}

// prefetchOf returns the prefetch of the i-th item. It is as small as it can be, since no priority acts in a worker.
func (s *sizer) prefetchOf(i int, size sizing) int {
	if s.isFixed(i, "prefetch") {
		return workersOf(s.original, i).Prefetch
	}
	q := s.model.ofQueue(i).clone()
	workers := &q.profile.Workers
	concurrency := size.concurrency[i]
	workers.Prefetch = concurrency
	if workers.Batch.Size > 0 { // while one class fills a batch, each other may hold an incomplete one
		otherClasses := max(0, activeClasses(&q.profile.Load)-1)
		workers.Prefetch = (concurrency + otherClasses) * workers.Batch.Size
	}
	// The buffer must cover the messages that a worker finishes while an ack is batched and in transit.
	inFlight := float64(concurrency) * messagesPerCall(q.profile) / q.handlerSeconds() * (q.calibration.Confirm + workers.AckInterval).Seconds()
	prefetch := min(plan.MaximumOf("workers.prefetch"), workers.Prefetch+int(math.Ceil(float64(size.prefetchHeadroom)*inFlight)))
	if q.req.SetByUser("workers.ack_batch") {
		return max(prefetch, s.original.Workers.AckBatch)
	}
	return prefetch
}

// fitPool gives the handlers a connection pool if one connection for each would be more than the database allows.
func (s *sizer) fitPool() {
	m := s.model
	workers := &m.profile.Workers
	workers.PoolSize = s.original.Workers.PoolSize // undoes the pool of the previous sizing
	if hasPool := workers.PoolSize != 0; hasPool || m.req.SetByUser("workers.pool_size") {
		return
	}
	free := m.calibration.freeConnections() // 0 if unknown
	runWouldCapPool := m.profile.PoolCap(m.calibration.maxConnections) > 0
	if runWouldCapPool || (free > 0 && m.databaseConnections() > free) {
		perQueue := min(free/m.req.Queues, m.poolNeeded())
		workers.PoolSize = max(1, perQueue/max(1, workers.Processes)) // each process has a pool of its own
	}
}

// addWorkerSettings lists the chosen workers in the plan. reason says why the search chose their number.
func (pl *planner) addWorkerSettings(reason string) {
	m := pl.model
	workers := &m.profile.Workers
	original := &pl.original.Workers
	for i := range pl.size.workers {
		pl.addQueueSettings(i, reason)
	}
	add := func(path string, value int, reason string) {
		if pl.req.SetByUser(path) {
			reason = asGiven
		}
		pl.addSetting(path, strconv.Itoa(value), reason)
	}
	// A --set of a small prefetch has already lowered the original's ack batch, so also compare with the measured run.
	measured := m.calibration.measuredProfile
	isBelowMeasured := measured != nil && workers.AckBatch < measured.Workers.AckBatch
	if workers.AckBatch != original.AckBatch || isBelowMeasured {
		add("workers.ack_batch", workers.AckBatch, "must not exceed the prefetch")
	}
	if workers.PoolSize != original.PoolSize {
		add("workers.pool_size", workers.PoolSize, fmt.Sprintf("one connection per handler would exceed max_connections=%d",
			m.calibration.maxConnections))
	}
	if limit := original.Scale.Max; limit > 0 && limit < workers.Count && !pl.req.SetByUser("workers.scale.most") {
		add("workers.scale.most", workers.Count, "must not be below workers.count")
	}
}

const asGiven = "as given with --set"

// addQueueSettings lists the count, the concurrency and the prefetch of the i-th item's workers.
func (pl *planner) addQueueSettings(i int, reason string) {
	m := pl.model
	s := pl.sizerOf(m)
	workers := workersOf(m.profile, i)
	original := workersOf(pl.original, i)
	add := func(key string, value, current int, reason string) {
		if s.isFixed(i, key) {
			reason = asGiven
		}
		setting := plan.Setting{Path: workersKey(m.profile, i, key), Value: strconv.Itoa(value), Reason: reason, Current: strconv.Itoa(current)}
		if hasQueues(m.profile) {
			setting.Queue = m.profile.Topology.Queues[i].Name
		}
		pl.plan.Settings = append(pl.plan.Settings, setting)
	}
	if m.keepsWorkers() && workers.Count == original.Count {
		reason = "as measured"
		if pl.req.Backlog > 0 {
			reason += "; use --within to size the workers for a drain time"
		}
	}
	if m.totalQueues() > 1 || queueCount(m.profile, i) > 1 {
		reason = "for each work queue: " + reason
	}
	add("count", workers.Count, original.Count, reason)
	switch {
	case workers.Concurrency != original.Concurrency:
		add("concurrency", workers.Concurrency, original.Concurrency,
			fmt.Sprintf("raised from %d, since a profile has at most %d workers", original.Concurrency, s.maxWorkers()))
	case !hasQueues(m.profile) || m.profile.Topology.Queues[i].Workers.Concurrency != pl.original.Topology.Queues[i].Workers.Concurrency:
		add("concurrency", workers.Concurrency, original.Concurrency, "handlers per worker, as in the input runs")
	}
	add("prefetch", workers.Prefetch, original.Prefetch, pl.prefetchReason())
}

func (pl *planner) prefetchReason() string {
	reason := "one message per handler"
	if pl.original.Workers.Batch.Size > 0 {
		reason = "a full batch per handler"
	}
	switch {
	case pl.size.prefetchHeadroom > 0 && pl.original.Load.HasPriorities():
		return reason + ", plus enough to cover an ack's round trip; more would keep priorities from acting"
	case pl.size.prefetchHeadroom > 0:
		return reason + ", plus enough to cover an ack's round trip"
	case pl.original.Load.HasPriorities():
		return reason + ", since no priority acts on a message that a worker holds"
	default:
		return reason + ", so that none waits behind a slow one"
	}
}
