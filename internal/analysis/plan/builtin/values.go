package builtin

import (
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
)

// This file has the steps of the remedies that a plan chooses.

// obstacle is the evidence against some settings, with their model in the scenario of that evidence.
type obstacle struct {
	*solve.Obstacle
	*workermodel.Model

	question *question
}

func obstacleOf(q *question, at *solve.Obstacle) *obstacle {
	return &obstacle{at, q.configure(at.Design, at.Sizes).in(at.Requirement.Scenario), q}
}

// Steps implements solve.Model.
func (q *question) Steps(r solve.Remedy, at *solve.Obstacle) []solve.Design {
	if r.Key() == model.TiersKey {
		return otherDelays(q, r, at)
	}

	steps := map[solve.Remedy]func(*obstacle) []solve.Design{
		solve.SmallerPrefetch:     smallerPrefetch,
		solve.SmallerRounds:       smallerRounds,
		solve.MoreAttempts:        moreAttempts,
		solve.RateLimit:           otherRateLimits,
		solve.Breaker:             addBreaker,
		solve.LongerOpenTime:      longerOpenTime,
		solve.ShorterOpenTime:     shorterOpenTime,
		solve.LargerRounds:        largerRounds,
		solve.MorePartitions:      morePartitions,
		solve.HigherMaxAckPending: higherMaxAckPending,
		solve.LargerPool:          otherPool,
		solve.HigherConcurrency:   higherConcurrency,
		solve.ShorterLinger:       shorterLinger,
	}[r]
	if steps == nil {
		return nil
	}
	return steps(obstacleOf(q, at))
}

// otherDelays returns the next delays that the broker allows, and whose retries can last long enough.
func otherDelays(q *question, r solve.Remedy, at *solve.Obstacle) []solve.Design {
	if q.original.Topology.Strategy == profile.StrategyRequeue {
		return nil
	}
	return solve.NextDelays(r, at, q.original.Topology.Tiers, q.hasOutage(), func(d solve.Design) bool {
		return q.acceptsDelays(d.Delays) && q.configure(d, at.Sizes).retriesLastLongEnough()
	})
}

func smallerPrefetch(a *obstacle) []solve.Design {
	if a.Profile.Workers.Polls() {
		return nil
	}
	if a.KeepsPrefetch {
		return []solve.Design{a.question.withFittedPrefetch(a.Design)}
	}
	return a.With(func(d *solve.Design) { d.PrefetchHeadroom = 0 })
}

func moreAttempts(a *obstacle) []solve.Design {
	const mostDoublings = 3 // if that many attempts still fail, something else is wrong
	switch {
	case a.Scenario.Outage > 0 && !a.OutlastsOutage:
		return a.With(func(d *solve.Design) { d.OutlastsOutage = true })
	case !a.AgesOut && a.Doublings < mostDoublings:
		return a.With(func(d *solve.Design) { d.Doublings++ })
	default:
		return nil
	}
}

// otherRateLimits returns the ways to share a quota: a limit for all, a limit for the queue that makes the most calls, or
// none. The quota lets a short burst pass that a limit would delay, but no backlog.
func otherRateLimits(a *obstacle) (designs []solve.Design) {
	if !mayExceedQuota(&a.question.original.Workers) {
		return nil
	}

	limitedBy := func(isShared bool, queueLimits []float64) []solve.Design {
		return a.With(func(d *solve.Design) {
			d.SharedLimit = isShared
			d.QueueLimits = queueLimits
		})
	}
	if limits := limitOfBusiestQueue(a); limits != nil {
		designs = limitedBy(false, limits)
	}
	if a.Scenario.Backlog == 0 && !a.HasCampaign() {
		designs = append(designs, limitedBy(false, nil)...)
	}
	return append(designs, limitedBy(true, nil)...)
}

// limitOfBusiestQueue returns rate limits by item, in which the one with a campaign, or else with the most calls, gets
// what the others leave of the quota. It returns nil if there is no such limit to add.
func limitOfBusiestQueue(c *obstacle) []float64 {
	const burstFactor = 1.2
	var calls []float64
	busiest := 0
	sum := 0.0
	items := c.ByQueue()
	for i, item := range items {
		calls = append(calls, item.AttemptRate(workermodel.ShareOfQueue(c.Profile, i)*c.HighestRate()/c.TotalQueues()))
		sum += calls[i]
		if item.HasCampaign() || (calls[i] > calls[busiest] && !items[busiest].HasCampaign()) {
			busiest = i
		}
	}

	limit := math.Floor(c.Profile.Workers.Service.Quota - burstFactor*(sum-calls[busiest]))
	current := workermodel.WorkersOf(c.question.original, busiest).RateLimit
	keepsCurrent := current > 0 && (current <= limit || c.Scenario.SetByUser(workermodel.KeyOfItem(c.Profile, busiest, model.RateLimitKey)))
	if len(items) == 1 || limit < 1 || keepsCurrent {
		return nil
	}

	limits := make([]float64, len(items))
	limits[busiest] = limit
	return limits
}

// higherConcurrency doubles the concurrency of an item that can have no more workers. If messages wait in one worker
// while others are idle, it gives all handlers to one instead.
func higherConcurrency(a *obstacle) []solve.Design {
	q := a.question
	item := a.Item
	workers := workermodel.WorkersOf(a.Profile, item)
	switch {
	case q.IsFixed(item, model.CountKey), slices.Contains(a.SizedByConcurrency, item), 2*workers.Concurrency > q.maxConcurrency(item):
		return nil
	case workers.Count == workerLimitOf(q, &a.Design).most && isCutShort(q, a.Design, item):
		return a.With(func(d *solve.Design) {
			d.Concurrency = nil
			for i := range q.items() {
				_, concurrency := q.workersAt(&a.Design, i, 1)
				d.Concurrency = append(d.Concurrency, concurrency)
			}
			d.Concurrency[item] *= 2
		})
	case a.WaitsIn(sim.InWorker) && workers.Count > q.minWorkers():
		return a.With(func(d *solve.Design) { d.SizedByConcurrency = append(slices.Clone(d.SizedByConcurrency), item) })
	default:
		return nil
	}
}

// shorterLinger returns the next round linger below the design's.
func shorterLinger(a *obstacle) []solve.Design {
	const ms = time.Millisecond
	for _, linger := range []time.Duration{time.Minute, 10 * time.Second, 2 * time.Second, 500 * ms, 200 * ms, 100 * ms, 50 * ms, 20 * ms, 10 * ms, 0} {
		if linger < a.Profile.Workers.Batch.Linger {
			return a.With(func(d *solve.Design) { d.Linger = &linger })
		}
	}
	return nil
}
