package builtin

import (
	"fmt"
	"math"
	"strconv"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
)

// sizing holds the variables of the worker search.
type sizing struct {
	workers          int
	concurrency      int
	prefetchHeadroom int // see planner.prefetchHeadroom
}

// planWorkers finds the minimum number of workers, and their prefetch, that meets every objective in
// the pessimistic case or, failing that, at the measured speed.
func (pl *planner) planWorkers() error {
	asMeasured := func(w *planner) *planner { return w }
	reason := fmt.Sprintf("the minimum that meets every objective at no more than %s utilization, even if handlers and servers are %s slower",
		format.Percent(plan.MaxUtilisation), format.Percent(pl.calibration.safetyMargin()))
	best, found, err := pl.searchSizing((*planner).pessimisticCase)
	if err == nil && !found {
		reason = fmt.Sprintf("the minimum that meets every objective at the measured speed and no more than %s utilization",
			format.Percent(plan.MaxUtilisation))
		best, found, err = pl.searchSizing(asMeasured)
		if found {
			pl.plan.Certainty.Reasons = []string{fmt.Sprintf("there is no margin: an objective is missed if handlers and servers are %s slower",
				format.Percent(pl.calibration.safetyMargin()))}
		}
	}
	if err != nil {
		return err
	}
	if !found {
		reason = "more workers do not help"
	}
	pl.applySizing(best)
	pl.addWorkerSettings(reason)
	if window := pl.planned.Workers.Breaker.Window; window != pl.original.Workers.Breaker.Window {
		pl.addSetting("workers.breaker.window", window.String(), "a shorter one may see fewer failures than workers.breaker.min_samples")
	}
	pl.planBatchSize()
	pl.planTierShards()
	pl.forecast, err = pl.simulate(plan.FinalEvents, maxRuns)
	return err
}

// maxWorkersFactor limits the search to this multiple of the workers that the rate needs without any
// objective. If that many miss an objective, more workers are not the fix.
const maxWorkersFactor = 16

// workersFactor returns maxWorkersFactor, or more if a peak, slow calls or a short drain need more handlers than that.
func (pl *planner) workersFactor() int {
	const spare = 2
	factor := 1.0
	if varies(&pl.req) {
		factor = pl.highestRate() / pl.totalQueues() / pl.planned.Load.Rate
	}
	if !pl.outageFailsEveryCall() {
		factor *= max(1, pl.callSecondsInOutage()/pl.handlerSeconds())
	} else if toDrain := pl.req.AgeObjective() - pl.req.Outage.Seconds(); toDrain > 0 {
		factor *= max(1, pl.req.Outage.Seconds()/max(1, toDrain))
	}
	return max(maxWorkersFactor, int(spare*factor))
}

// initialSizing returns one worker with the concurrency at which the search starts.
func (pl *planner) initialSizing(scenario func(*planner) *planner) sizing {
	size := sizing{1, pl.original.Workers.Concurrency, 1}
	pl.applySizing(size)
	limit := plan.MaximumOf("workers.count")
	neededHandlers := scenario(pl).initialWorkers() * size.concurrency
	size.concurrency = max(size.concurrency, min(pl.maxConcurrency(), (neededHandlers+limit-1)/limit))
	return size
}

// searchSizing returns the sizing with the fewest workers that meets every objective. scenario selects
// the speed of handlers and servers: pessimistic or as measured. If no sizing meets them, found is
// false and best keeps up with the load, if possible. Concurrency is raised only when the maximum
// of workers.count is not enough.
func (pl *planner) searchSizing(scenario func(*planner) *planner) (best sizing, found bool, err error) {
	best = pl.initialSizing(scenario)
	limit := plan.MaximumOf("workers.count")
	mostHandlers := pl.workersFactor() * scenario(pl).initialWorkers() * pl.original.Workers.Concurrency
	for concurrency := best.concurrency; concurrency <= pl.maxConcurrency(); concurrency *= 2 {
		if s, ok, err := pl.searchPrefetch(scenario, concurrency); ok || err != nil {
			return s, ok, err
		}
		if concurrency*limit >= mostHandlers {
			break
		}
	}
	best.prefetchHeadroom = pl.headroomCandidates(best.concurrency)[0]
	pl.applySizing(best)
	best.workers = pl.clampWorkers(max(pl.pessimisticCase().initialWorkers(), pl.original.Workers.Count))
	return best, false, nil
}

// maxConcurrency returns the maximum number of handlers that the plan may give a worker.
func (pl *planner) maxConcurrency() int {
	original := &pl.original.Workers
	switch {
	case pl.req.SetByUser("workers.concurrency"), pl.req.SetByUser("workers.count"), pl.original.Sharded():
		return original.Concurrency
	case pl.req.SetByUser("workers.prefetch"):
		return original.Prefetch
	default:
		return plan.MaximumOf("workers.concurrency")
	}
}

// searchPrefetch tries each candidate prefetch in order. A later one wins only if it needs fewer
// workers.
func (pl *planner) searchPrefetch(scenario func(*planner) *planner, concurrency int) (best sizing, found bool, err error) {
	for _, headroom := range pl.headroomCandidates(concurrency) {
		candidate := sizing{1, concurrency, headroom}
		limit := plan.MaximumOf("workers.count")
		if found {
			limit = best.workers - 1
		}
		if candidate.workers, err = pl.searchCount(scenario, candidate, limit); err != nil {
			return best, false, err
		}
		if candidate.workers > 0 {
			best = candidate
			found = true
		}
	}
	return best, found, nil
}

// headroomCandidates returns the values of planner.prefetchHeadroom to try, the preferred one
// first. A larger prefetch keeps fast handlers busy. With slow handlers it only makes messages wait
// behind a slow job while other workers are idle.
func (pl *planner) headroomCandidates(concurrency int) []int {
	pl.applySizing(sizing{1, concurrency, 0})
	switch {
	case pl.req.SetByUser("workers.prefetch"):
		return []int{0}
	case pl.refillSeconds() <= idleShare*pl.handlerSeconds():
		return []int{0}
	default:
		return []int{2, 0}
	}
}

// searchCount returns the minimum sufficient number of workers up to limit, or 0 if there is none.
// It doubles the count and then bisects.
func (pl *planner) searchCount(scenario func(*planner) *planner, candidate sizing, limit int) (n int, err error) {
	enough := func(workers int) bool {
		var misses []string
		candidate.workers = workers
		if err == nil {
			pl.applySizing(candidate)
			misses, err = scenario(pl).simulateMisses(plan.SearchEvents)
		}
		return err == nil && len(misses) == 0
	}
	pl.applySizing(candidate)
	start := pl.clampWorkers(scenario(pl).initialWorkers())
	limit = min(limit, pl.clampWorkers(pl.workersFactor()*start))
	tooFew := start - 1
	for n = start; n <= limit && !enough(n); n = min(2*n, limit) {
		tooFew = n
		if n == limit {
			return 0, err
		}
	}
	if n > limit {
		return 0, err
	}
	for n-tooFew > 1 {
		if middle := (tooFew + n) / 2; enough(middle) {
			n = middle
		} else {
			tooFew = middle
		}
	}
	return n, err
}

// initialWorkers returns the number of workers at which the search starts.
func (pl *planner) initialWorkers() int {
	if pl.req.Within > 0 && pl.req.Backlog > 0 {
		draining := float64(pl.req.Backlog) / pl.totalQueues() / pl.req.Within.Seconds()
		return max(pl.workersFor(pl.planned.Load.Rate), pl.workersFor(plan.MaxUtilisation*(pl.planned.Load.Rate+draining)))
	}
	if pl.keepsWorkers() {
		return max(pl.workersFor(pl.planned.Load.Rate), pl.original.Workers.Count)
	}
	return pl.workersFor(pl.planned.Load.Rate)
}

// keepsWorkers reports whether the question is about the present workers, so that the plan removes none: how long
// they take for a backlog, or which retries they need when their dependency is down.
func (pl *planner) keepsWorkers() bool {
	if pl.req.Backlog > 0 {
		return pl.req.Within == 0
	}
	return pl.req.OutageOf == plan.OfDependency && !varies(&pl.req)
}

// workersFor returns the number of workers that a rate needs at MaxUtilisation.
func (pl *planner) workersFor(rate float64) int {
	perWorker := pl.workerBound().rate / float64(pl.planned.Workers.Count)
	return max(1, int(math.Ceil(min(pl.attemptRate(rate)/(plan.MaxUtilisation*perWorker), math.MaxInt32))))
}

// minWorkers returns the minimum number of workers that the profile's other keys allow.
func (pl *planner) minWorkers() int {
	if pl.planned.Sharded() {
		return max(pl.planned.Order.Shards, pl.planned.Workers.Processes)
	}
	return max(1, pl.planned.Workers.Processes)
}

// clampWorkers returns the nearest number of workers that the plan may recommend.
func (pl *planner) clampWorkers(workers int) int {
	if pl.req.SetByUser("workers.count") {
		return pl.original.Workers.Count
	}
	return min(max(workers, pl.minWorkers()), plan.MaximumOf("workers.count"))
}

// fewEvents is the number of simulation events below which random variation matters, so that the
// median of several runs is used.
const fewEvents = 30_000

// simulateMisses simulates the settings and returns the reasons why they are insufficient.
func (pl *planner) simulateMisses(events float64) ([]string, error) {
	if u := pl.attemptRate(pl.planned.Load.Rate) / pl.workerBound().rate; u > plan.MaxUtilisation {
		return []string{fmt.Sprintf("utilization is %s, above %s", format.Percent(u), format.Percent(plan.MaxUtilisation))}, nil
	}
	if misses := pl.missesByFormula(); len(misses) > 0 {
		return misses, nil
	}
	f, err := pl.simulate(events, 1)
	if err == nil && f.Outcome.Events < fewEvents && len(pl.req.SLOs) > 0 {
		f, err = pl.simulate(events, minRuns)
	}
	if err != nil {
		return nil, err
	}
	return pl.findMisses(f), nil
}

// applySizing applies a sizing and derives prefetch, ack batch and pool size from it.
func (pl *planner) applySizing(size sizing) {
	workers := &pl.planned.Workers
	original := &pl.original.Workers
	workers.Count = size.workers
	workers.Concurrency = size.concurrency
	pl.prefetchHeadroom = size.prefetchHeadroom
	if !pl.req.SetByUser("workers.prefetch") {
		// The buffer must cover the messages that a worker finishes while an ack is batched and in
		// transit.
		inFlight := float64(workers.Concurrency) / pl.handlerSeconds() * (pl.calibration.Confirm + workers.AckInterval).Seconds()
		workers.Prefetch = min(plan.MaximumOf("workers.prefetch"), workers.Concurrency+int(math.Ceil(float64(size.prefetchHeadroom)*inFlight)))
		if pl.req.SetByUser("workers.ack_batch") {
			workers.Prefetch = max(workers.Prefetch, original.AckBatch)
		}
	}
	workers.AckBatch = min(original.AckBatch, workers.Prefetch)
	workers.PoolSize = original.PoolSize
	free := pl.calibration.freeConnections()
	if workers.PoolSize == 0 && free > 0 && pl.databaseConnections() > free && !pl.req.SetByUser("workers.pool_size") {
		workers.PoolSize = max(1, min(free/pl.req.Queues, pl.poolNeeded())/max(1, workers.Processes))
	}
	if pl.req.Backlog > 0 {
		pl.fitBacklog()
	}
	pl.fitBreaker()
}

// poolNeeded returns a pool size at which handlers rarely wait: twice the mean use when all are
// busy, plus an allowance for bursts.
func (pl *planner) poolNeeded() int {
	const bursts = 8
	return bursts + int(math.Ceil(2*float64(pl.handlerCount())*pl.calibration.Database.Mean().Seconds()/pl.handlerSeconds()))
}

// addWorkerSettings adds the workers' settings to the plan.
func (pl *planner) addWorkerSettings(reason string) {
	workers := &pl.planned.Workers
	original := &pl.original.Workers
	add := func(path string, value int, reason string) {
		if pl.req.SetByUser(path) {
			reason = "as given with --set"
		}
		pl.addSetting(path, strconv.Itoa(value), reason)
	}
	if pl.keepsWorkers() && workers.Count == original.Count {
		reason = "as measured"
		if pl.req.Backlog > 0 {
			reason += "; use --within to size the workers for a drain time"
		}
	}
	if pl.totalQueues() > 1 {
		reason = "for each work queue: " + reason
	}
	add("workers.count", workers.Count, reason)
	if workers.Concurrency == original.Concurrency {
		add("workers.concurrency", workers.Concurrency, "handlers per worker, as in the input runs")
	} else {
		add("workers.concurrency", workers.Concurrency, fmt.Sprintf("raised from %d, since a profile has at most %d workers",
			original.Concurrency, plan.MaximumOf("workers.count")))
	}
	if pl.prefetchHeadroom == 0 {
		add("workers.prefetch", workers.Prefetch, "one message per handler, so that none waits behind a slow one")
	} else {
		add("workers.prefetch", workers.Prefetch, "one message per handler, plus enough to cover an ack's round trip")
	}
	measured := pl.calibration.measuredProfile
	isBelowMeasured := measured != nil && workers.AckBatch < measured.Workers.AckBatch
	if workers.AckBatch != original.AckBatch || isBelowMeasured {
		add("workers.ack_batch", workers.AckBatch, "must not exceed the prefetch")
	}
	if workers.PoolSize != original.PoolSize {
		add("workers.pool_size", workers.PoolSize, fmt.Sprintf("one connection per handler would exceed max_connections=%d",
			pl.calibration.maxConnections))
	}
	if limit := original.Scale.Max; limit > 0 && limit < workers.Count && !pl.req.SetByUser("workers.scale.most") {
		add("workers.scale.most", workers.Count, "must not be below workers.count")
	}
}
