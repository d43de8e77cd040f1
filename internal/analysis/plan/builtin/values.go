package builtin

import (
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/profile"
)

// This file has the values of the remedies that a plan chooses. Each function returns the next step from a design.

// with returns the attempt's design after a change, as the only value of a remedy.
func (a *attempt) with(change func(*design)) []design {
	d := a.design
	change(&d)
	return []design{d}
}

func smallerPrefetch(a *attempt) []design {
	if a.profile.Workers.Polls() {
		return nil
	}
	if a.design.keepsPrefetch {
		return []design{a.question.withFittedPrefetch(a.design)}
	}
	return a.with(func(d *design) { d.prefetchHeadroom = 0 })
}

func moreAttempts(a *attempt) []design {
	const mostDoublings = 3 // if that many attempts still fail, something else is wrong
	switch {
	case a.req.Outage > 0 && !a.design.outlastsOutage:
		return a.with(func(d *design) { d.outlastsOutage = true })
	case a.kind == parksValid && !a.agesOut && a.design.doublings < mostDoublings:
		return a.with(func(d *design) { d.doublings++ })
	default:
		return nil
	}
}

// otherRateLimits returns the ways to share a quota: a limit for all, a limit for the queue that makes the most calls, or
// none. The quota lets a short burst pass that a limit would delay, but no backlog.
func otherRateLimits(a *attempt) (designs []design) {
	if !mayExceedQuota(&a.question.original.Workers) {
		return nil
	}

	limitedBy := func(isShared bool, queueLimits []float64) []design {
		return a.with(func(d *design) {
			d.sharedLimit = isShared
			d.queueLimits = queueLimits
		})
	}
	if limits := limitOfBusiestQueue(a.candidate); limits != nil {
		designs = limitedBy(false, limits)
	}
	if a.req.Backlog == 0 && !a.hasCampaign() {
		designs = append(designs, limitedBy(false, nil)...)
	}
	return append(designs, limitedBy(true, nil)...)
}

// limitOfBusiestQueue returns rate limits by item, in which the one with a campaign, or else with the most calls, gets
// what the others leave of the quota. It returns nil if there is no such limit to add.
func limitOfBusiestQueue(c *candidate) []float64 {
	const burstFactor = 1.2
	var calls []float64
	busiest := 0
	sum := 0.0
	items := c.byQueue()
	for i, item := range items {
		calls = append(calls, item.attemptRate(shareOfQueue(c.profile, i)*c.highestRate()/c.totalQueues()))
		sum += calls[i]
		if item.hasCampaign() || (calls[i] > calls[busiest] && !items[busiest].hasCampaign()) {
			busiest = i
		}
	}

	limit := math.Floor(c.profile.Workers.Service.Quota - burstFactor*(sum-calls[busiest]))
	current := workersOf(c.question.original, busiest).RateLimit
	keepsCurrent := current > 0 && (current <= limit || c.req.SetByUser(keyOfItem(c.profile, busiest, rateLimitKey)))
	if len(items) == 1 || limit < 1 || keepsCurrent {
		return nil
	}

	limits := make([]float64, len(items))
	limits[busiest] = limit
	return limits
}

func shorterDelays(a *attempt) []design {
	current := a.question.original.Topology.Tiers
	if a.req.Outage == 0 {
		return nextDelays(a, plan.ShorterFirstDelays(current))
	}
	return nextDelays(a, alternativeDelays(current, func(list []time.Duration) bool {
		return slices.Max(list) < slices.Max(current) && keepsDelaysBelowLast(list, current)
	}))
}

func longerDelays(a *attempt) []design {
	current := a.question.original.Topology.Tiers
	return nextDelays(a, alternativeDelays(current, func(list []time.Duration) bool {
		return slices.Max(list) > slices.Max(current) && keepsDelaysBelowLast(list, current)
	}))
}

func singleDelay(a *attempt) []design {
	current := a.question.original.Topology.Tiers
	lists := alternativeDelays(current, func(list []time.Duration) bool {
		return len(list) == 1 && list[0] > slices.Min(current) && a.question.acceptsDelays(list)
	})
	slices.SortFunc(lists, slices.Compare)
	if len(lists) > 0 && !slices.ContainsFunc(lists, a.hasDelays) { // it replaces any other delays
		return a.with(func(d *design) { d.delays = lists[0] })
	}
	return nextDelays(a, lists)
}

func alternativeDelays(current []time.Duration, isWanted func([]time.Duration) bool) [][]time.Duration {
	if len(current) == 0 {
		return nil
	}
	return slices.DeleteFunc(plan.AlternativeDelays(current), func(list []time.Duration) bool { return !isWanted(list) })
}

// keepsDelaysBelowLast reports whether a list has all the current delays that are shorter than its last.
func keepsDelaysBelowLast(list, current []time.Duration) bool {
	return !slices.ContainsFunc(current, func(delay time.Duration) bool { return delay < slices.Max(list) && !slices.Contains(list, delay) })
}

func (a *attempt) hasDelays(list []time.Duration) bool { return slices.Equal(list, a.design.delays) }

// nextDelays returns the design with the list that follows its own, and whose retries can last long enough. A design
// with the delays of another remedy has none.
func nextDelays(a *attempt, lists [][]time.Duration) []design {
	own := slices.IndexFunc(lists, a.hasDelays)
	if (own < 0 && a.design.delays != nil) || a.profile.Topology.Strategy == profile.StrategyRequeue {
		return nil
	}

	for _, list := range lists[own+1:] {
		next := a.with(func(d *design) { d.delays = list })
		if a.question.acceptsDelays(list) && a.question.configure(next[0], a.sizes).retriesLastLongEnough() {
			return next
		}
	}
	return nil
}

func addBreaker(a *attempt) []design {
	if a.req.Outage == 0 || a.profile.Workers.Breaker.Enabled {
		return nil
	}
	return []design{withBreaker(a.design)}
}

// withBreaker returns a design with the breaker, which needs no further attempts for the outage.
func withBreaker(d design) design {
	d.addsBreaker = true
	d.outlastsOutage = false
	d.doublings = 0
	return d
}

// otherPool returns the pool that the load needs with the margin, and then twice as much each time.
func otherPool(a *attempt) []design {
	most := a.question.maxPool()
	current := a.calibration.poolSize(a.profile)
	if a.kind == tooManyConnections {
		return a.with(func(d *design) { d.pool = most })
	}
	if current == 0 || current >= most {
		return nil
	}

	slow := a.pessimisticCase()
	inUse := slow.attemptRate(slow.profile.Load.Rate) / messagesPerCall(slow.profile) * slow.transactionSeconds()
	pool := int(math.Ceil(inUse / plan.MaxUtilisation / float64(max(1, a.profile.Workers.Processes))))
	if pool <= current {
		pool = 2 * current
	}
	return a.with(func(d *design) { d.pool = min(most, pool) })
}

// higherConcurrency doubles the concurrency of an item that can have no more workers. If messages wait in one worker
// while others are idle, it gives all handlers to one instead.
func higherConcurrency(a *attempt) []design {
	q := a.question
	item := a.item
	workers := workersOf(a.profile, item)
	switch {
	case q.isFixed(item, countKey), slices.Contains(a.design.sizedByConcurrency, item), 2*workers.Concurrency > q.maxConcurrency(item):
		return nil
	case a.isCutShort && workers.Count == q.mostUsefulWorkers(&a.design):
		return a.with(func(d *design) {
			d.concurrency = nil
			for i := range q.items() {
				_, concurrency := q.workersAt(&a.design, i, 1)
				d.concurrency = append(d.concurrency, concurrency)
			}
			d.concurrency[item] *= 2
		})
	case a.waitsIn(sim.InWorker) && workers.Count > q.minWorkers():
		return a.with(func(d *design) { d.sizedByConcurrency = append(slices.Clone(d.sizedByConcurrency), item) })
	default:
		return nil
	}
}

// shorterLinger returns the next round linger below the design's.
func shorterLinger(a *attempt) []design {
	const ms = time.Millisecond
	for _, linger := range []time.Duration{time.Minute, 10 * time.Second, 2 * time.Second, 500 * ms, 200 * ms, 100 * ms, 50 * ms, 20 * ms, 10 * ms, 0} {
		if linger < a.profile.Workers.Batch.Linger {
			return a.with(func(d *design) { d.linger = &linger })
		}
	}
	return nil
}
