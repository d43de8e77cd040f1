package builtin

import (
	"cmp"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
)

// question is what a search answers: a load with its objectives, and the settings that the user has today.
type question struct {
	req      plan.Request
	original *profile.Profile // before the plan's changes
	current  *model           // the original settings under the requested load
	freed    []string         // keys that an offer may change, although the user has set them

	withProfile func(*profile.Profile) *question // returns the same question about other settings
}

func newQuestion(req plan.Request, p *profile.Profile, c *Calibration) *question {
	m := newModel(req, p, c, c.safetyMargin())
	q := &question{req: req, original: p, current: m}
	q.withProfile = func(other *profile.Profile) *question { return newQuestion(req, other, c) }
	rate, capacity := neededRate(&req, m.workload)
	if capacity > rate {
		m.backlogFactor = capacity / rate
	}

	q.planStacks(rate) // needs the ceiling of a whole stack, before that is divided among its queues
	m.calibration = m.calibration.sharedBy(req.Queues)
	m.slowCalibration = m.slowCalibration.sharedBy(req.Queues)

	q.planLoad(rate)
	return q
}

// planStacks determines how many broker and database pairs the load needs. It adds stacks only if a run
// saturated a server. A backlog stays on the broker that has it.
func (q *question) planStacks(rate float64) {
	m := q.current
	if m.calibration.hasMeasuredCeiling() && q.req.Backlog == 0 {
		m.stacks = max(m.stacks, int(math.Ceil(m.attemptRate(rate)/(plan.MaxUtilisation*m.slowCalibration.Ceiling))))
	}
}

// planLoad sets the profile to one queue's share of the load, including the outage. It replaces what suited
// only the measured run, such as its faults and its duration.
func (q *question) planLoad(rate float64) {
	m := q.current
	if !q.req.SetByUser("topology.time_scale") {
		m.profile.Topology.TimeScale = 1
	}
	if !q.req.SetByUser("seed") { // a plan must hold for any messages, so each simulated run gets a seed of its own
		m.profile.Seed = 0
	}

	load := &m.profile.Load
	*load = plannedLoad(&q.req, load, 1/m.totalQueues())
	load.Mode = "open"
	load.Shape = nil
	load.Arrivals = cmp.Or(m.workload.Arrivals, q.req.Arrivals, "poisson")
	load.Rate = rate / m.totalQueues()
	if !q.req.SetByUser("load.warmup") {
		load.Warmup = 0
	}

	m.profile.Faults = nil
	if q.req.Outage > 0 {
		m.profile.Faults = []profile.Fault{outageFault(&q.req)}
	}
	m.fitLoad()
}

// fitLoad makes the simulated load, its backlog and its drain as long as the model's settings and rate need.
func (m *model) fitLoad() {
	if !m.req.SetByUser("load.duration") {
		m.profile.Load.Duration = loadDuration(m)
	}
	if !m.req.SetByUser("drain.timeout") {
		m.profile.Drain.Timeout = plan.DrainTimeoutFor(m.profile.Topology.LongestDelay())
	}
	fitBacklog(m)
}

// A simulated load needs minLoadMessages messages, and must last minLoadHandlerTimes times the mean
// service time, to give a stable 99th percentile. maxLoadDuration limits both.
const (
	minLoadMessages     = 5000
	minLoadHandlerTimes = 100
	maxLoadDuration     = 7 * 24 * time.Hour
)

// loadDuration returns how long the simulated load lasts. It covers the time before an outage, the outage, and the
// recovery. A load without an outage or a backlog is lengthened until its percentiles are stable, and its
// retries have built up.
func loadDuration(m *model) time.Duration {
	beforeOutage := outageFault(&m.req).From
	afterOutage := plan.LoadAfterFactor*m.req.Outage + plan.ExtraLoadTime
	minDuration := beforeOutage + m.req.Outage + afterOutage
	if m.req.Outage > 0 || m.req.Backlog > 0 {
		return minDuration
	}

	needed := max(minLoadMessages/m.profile.Load.Rate, minLoadHandlerTimes*m.handlerSeconds())
	affordable := plan.SearchEvents / 2 / plan.EventsPerMessage / m.profile.Load.Rate // a longer load would be scaled down
	needed = max(needed, min(affordable, timeToSample(&m.req, &m.profile.Load, m.profile.Load.Rate, minLoadMessages).Seconds()))
	if _, buildUp := m.steadyState(); !trafficVaries(&m.req) {
		needed = max(needed, steadyStateFactor*buildUp.Seconds())
	}
	return max(minDuration, seconds(min(maxLoadDuration.Seconds(), needed)))
}

// anyItem stands for the item of topology.queues where a key belongs to none.
const anyItem = -1

// isFixed reports whether the search must keep a key, since the user has set it. An item of topology.queues may have a
// value of its own in place of workers.count, concurrency or prefetch.
func (q *question) isFixed(item int, key string) bool {
	if slices.Contains(q.freed, key) {
		return false
	}
	if item != anyItem && hasQueues(q.original) {
		own := &q.original.Topology.Queues[item].Workers
		if map[string]*int{countKey: own.Count, concurrencyKey: own.Concurrency, prefetchKey: own.Prefetch}[key] != nil {
			return q.req.SetByUser(keyOfItem(q.original, item, key))
		}
	}
	return q.req.SetByUser(key)
}

// keepsWorkers reports whether the plan must not recommend fewer workers than the profile has. That applies if the
// user asks how long these workers take for a backlog, or which retries they need when their dependency is down.
func (q *question) keepsWorkers() bool {
	m := q.current
	if q.isOfRun() {
		return true
	}
	if q.req.Backlog > 0 || m.hasCampaign() {
		limitsDrain := slices.ContainsFunc(m.profile.Load.Classes, func(c profile.Class) bool { return drainObjective(&q.req, c.Name) > 0 })
		return q.req.Within == 0 && !limitsDrain
	}
	return q.req.OutageOf == plan.OfDependency && !trafficVaries(&q.req)
}

// items returns the number of items of topology.queues. A profile without that key counts as one.
func (q *question) items() int { return max(1, len(q.original.Topology.Queues)) }

// minWorkers returns the minimum number of workers for each queue that the profile's other keys allow.
func (q *question) minWorkers() int {
	p := q.original
	if p.Sharded() {
		return max(p.Order.Shards, p.Workers.Processes)
	}
	queues := max(1, p.Topology.TotalQueues())
	return max(1, (p.Workers.Processes+queues-1)/queues)
}

// maxWorkers returns the maximum number of workers that the plan may give a queue.
func (q *question) maxWorkers() int {
	return min(plan.MaximumOf(countKey), profile.MaxTotalWorkers/max(1, q.original.Topology.TotalQueues()))
}

// maxConcurrency returns the maximum number of handlers that the plan may give a worker of an item.
func (q *question) maxConcurrency(item int) int {
	original := workersOf(q.original, item)
	switch {
	case q.original.Sharded(): // more handlers would reorder a shard's messages
		return original.Concurrency
	case q.isFixed(item, original.PrefetchKey()): // further handlers would never get a message
		return original.Prefetch
	default:
		return min(plan.MaximumOf(concurrencyKey), q.original.MaxPrefetch())
	}
}
