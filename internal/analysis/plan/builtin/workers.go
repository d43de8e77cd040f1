package builtin

import (
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
)

// sizing holds the variables of the worker search.
type sizing struct {
	workers     []int // by item of topology.queues: of each of its queues
	concurrency []int // by item
	// prefetchHeadroom is the prefetch beyond one message per handler. Its unit is the number of
	// messages that a worker finishes during the round trip of an ack. If 8 handlers finish 3 messages in that time, a
	// headroom of 2 gives a prefetch of 8 + 2*3.
	prefetchHeadroom int
}

// sizer searches for the workers of a model. It writes each sizing that it tries to that model, so a step
// calls applySizing before it asks the model for a rate or a simulation.
//
// The search has three nested levels: searchSizing tries concurrencies, searchPrefetch tries prefetches for each, and
// searchCounts finds the fewest workers for each of those.
type sizer struct {
	model       *model
	original    *profile.Profile // has the values of the keys that the user has set
	pessimistic bool             // a sizing must hold with slower handlers and servers
}

func (pl *planner) sizerOf(m *model) *sizer { return &sizer{model: m, original: pl.original} }

// judgedModel returns the model at the speed at which a sizing must hold.
func (s *sizer) judgedModel() *model {
	if s.pessimistic {
		return s.model.pessimisticCase()
	}
	return s.model
}

// planWorkers chooses the workers and the settings that depend on them, and forecasts the result.
func (pl *planner) planWorkers() error {
	best, reason, err := pl.chooseSizing()
	if err != nil {
		return err
	}
	pl.sizerOf(pl.model).applySizing(best)
	pl.size = best
	pl.addWorkerSettings(reason)
	if window := pl.model.profile.Workers.Breaker.Window; window != pl.original.Workers.Breaker.Window {
		pl.addSetting("workers.breaker.window", window.String(), "a shorter one may see fewer failures than workers.breaker.min_samples")
	}
	pl.planBatchSize()
	pl.planTierShards()
	pl.forecast, err = pl.model.simulate(plan.FinalEvents, maxRuns)
	return err
}

// chooseSizing finds the minimum number of workers, and their prefetch, that meets every objective in
// the pessimistic case or, failing that, at the measured speed. The latter adds a caveat to the plan.
func (pl *planner) chooseSizing() (best sizing, reason string, err error) {
	utilisation := format.Percent(plan.MaxUtilisation)
	margin := format.Percent(pl.model.calibration.safetyMargin())
	withMargin := &sizer{model: pl.model, original: pl.original, pessimistic: true}
	best, found, err := withMargin.searchSizing()
	if err != nil {
		return sizing{}, "", err
	}
	if found {
		return best, fmt.Sprintf("the minimum that meets every objective at no more than %s utilization, even if handlers and servers are %s slower",
			utilisation, margin), nil
	}
	best, found, err = pl.sizerOf(pl.model).searchSizing()
	if err != nil {
		return sizing{}, "", err
	}
	if !found {
		return best, "more workers do not help", nil
	}
	pl.plan.Certainty.Reasons = []string{fmt.Sprintf("there is no margin: an objective is missed if handlers and servers are %s slower", margin)}
	return best, fmt.Sprintf("the minimum that meets every objective at the measured speed and no more than %s utilization", utilisation), nil
}

// workersFactor returns how far the search goes, as a multiple of the workers that the rate alone needs. If that many
// miss an objective, more workers are not the fix. A peak, slow calls or a short drain can raise the usual factor.
func (m *model) workersFactor() int {
	const usualFactor = 16
	const spare = 2
	factor := 1.0
	if trafficVaries(&m.req) {
		factor = m.highestRate() / m.totalQueues() / m.profile.Load.Rate
	}
	secondsToDrain := m.req.LongestAllowedAge() - m.req.Outage.Seconds()
	switch {
	case !m.outageFailsEveryCall(): // calls that take ten times as long need ten times the handlers
		factor *= max(1, m.callSecondsInOutage()/m.handlerSeconds())
	case secondsToDrain > 0: // an age limit of 11 minutes leaves 1 minute for the messages of a 10-minute outage
		factor *= max(1, m.req.Outage.Seconds()/max(1, secondsToDrain))
	}
	// The rate alone needs few workers if their batches are full, but a short latency leaves no time to fill them.
	return max(usualFactor, int(spare*factor)) * int(messagesPerCall(m.profile))
}

// oneWorkerEach returns a sizing with one worker for each queue.
func oneWorkerEach(concurrency []int, prefetchHeadroom int) sizing {
	return sizing{workers: slices.Repeat([]int{1}, len(concurrency)), concurrency: concurrency, prefetchHeadroom: prefetchHeadroom}
}

// initialSizing returns one worker with the concurrency at which the search starts. That is the profile's, unless even
// the maximum of workers.count would then have too few handlers.
func (s *sizer) initialSizing() sizing {
	var concurrency []int
	for _, workers := range s.original.WorkersByQueue() {
		concurrency = append(concurrency, workers.Concurrency)
	}
	size := oneWorkerEach(concurrency, 1)
	s.applySizing(size)
	for i, workers := range s.initialWorkers(s.judgedModel()) {
		neededConcurrency := (workers*concurrency[i] + s.maxWorkers() - 1) / s.maxWorkers() // rounded up
		concurrency[i] = max(concurrency[i], min(s.maxConcurrency(i), neededConcurrency))
	}
	return size
}

// anyCountMaySuffice reports whether any of three worker counts meets the objectives in a small simulation: the most
// that a search would try, four times the fewest, or the fewest. That costs far less than a search.
func (s *sizer) anyCountMaySuffice() (bool, error) {
	const events = plan.SearchEvents / 8
	const growth = 4
	size := s.initialSizing()
	size.prefetchHeadroom = s.headroomCandidates(size.concurrency)[0]
	s.applySizing(size)
	fewest := s.initialWorkers(s.model)
	counts := [][]int{s.clampWorkers(fewest, s.model.workersFactor()), s.clampWorkers(fewest, growth), s.clampWorkers(fewest, 1)}
	for _, count := range slices.CompactFunc(counts, slices.Equal) {
		size.workers = count
		s.applySizing(size)
		misses, err := s.model.simulateMisses(events)
		if err != nil {
			return false, err
		}
		if len(misses) == 0 {
			return true, nil
		}
	}
	return false, nil
}

// searchSizing returns the sizing with the fewest workers that meets every objective. If there is
// none, found is false and best keeps up with the load, if possible. Concurrency is raised only when
// the maximum of workers.count is not enough.
func (s *sizer) searchSizing() (best sizing, found bool, err error) {
	best = s.initialSizing()
	fewest := s.initialWorkers(s.judgedModel())
	for concurrency := best.concurrency; concurrency != nil; concurrency = s.raiseConcurrency(concurrency, fewest) {
		size, ok, err := s.searchPrefetch(concurrency)
		if err != nil || ok {
			return size, ok, err
		}
	}
	best.prefetchHeadroom = s.headroomCandidates(best.concurrency)[0]
	s.applySizing(best)
	best.workers = s.initialWorkers(s.model.pessimisticCase())
	for i := range best.workers {
		best.workers[i] = max(best.workers[i], workersOf(s.original, i).Count)
	}
	best.workers = s.clampWorkers(best.workers, 1)
	return best, false, nil
}

// raiseConcurrency doubles the concurrency of the items whose search the maximum of workers.count has cut short. fewest
// has the workers that they need at their original concurrency. It returns nil if more handlers would not help.
func (s *sizer) raiseConcurrency(concurrency, fewest []int) []int {
	raised := slices.Clone(concurrency)
	for i, n := range concurrency {
		mostHandlers := s.model.workersFactor() * fewest[i] * workersOf(s.original, i).Concurrency
		if n*s.maxWorkers() < mostHandlers && 2*n <= s.maxConcurrency(i) {
			raised[i] = 2 * n
		}
	}
	if slices.Equal(raised, concurrency) {
		return nil
	}
	return raised
}

// isFixed reports whether the user has set a key, such as count, for the workers of the i-th item.
func (s *sizer) isFixed(i int, key string) bool {
	if hasQueues(s.original) {
		own := &s.original.Topology.Queues[i].Workers
		if map[string]*int{"count": own.Count, "concurrency": own.Concurrency, "prefetch": own.Prefetch}[key] != nil {
			return s.model.req.SetByUser(workersKey(s.original, i, key))
		}
	}
	return s.model.req.SetByUser("workers." + key)
}

// maxConcurrency returns the maximum number of handlers that the plan may give a worker of the i-th item.
func (s *sizer) maxConcurrency(i int) int {
	original := workersOf(s.original, i)
	switch {
	case s.isFixed(i, "concurrency"), s.isFixed(i, "count"):
		return original.Concurrency
	case s.original.Sharded(): // more handlers would reorder a shard's messages
		return original.Concurrency
	case s.isFixed(i, "prefetch"):
		return original.Prefetch // further handlers would never get a message
	default:
		return plan.MaximumOf("workers.concurrency")
	}
}

// maxWorkers returns the maximum number of workers that the plan may give a queue.
func (s *sizer) maxWorkers() int {
	return min(plan.MaximumOf("workers.count"), profile.MaxTotalWorkers/max(1, s.original.Topology.TotalQueues()))
}

// searchPrefetch tries each candidate prefetch in order. A later one wins only if it needs fewer
// workers.
func (s *sizer) searchPrefetch(concurrency []int) (best sizing, found bool, err error) {
	for _, headroom := range s.headroomCandidates(concurrency) {
		candidate := oneWorkerEach(concurrency, headroom)
		if candidate.workers, err = s.searchCounts(candidate, best.workers); err != nil {
			return best, false, err
		}
		if candidate.workers != nil {
			best = candidate
			found = true
		}
	}
	return best, found, nil
}

// headroomCandidates returns the values of sizing.prefetchHeadroom to try, the preferred one
// first. A larger prefetch keeps fast handlers busy. With slow handlers it only makes messages wait
// behind a slow job while other workers are idle.
// It resets the model to one worker, so the caller must apply its sizing afterwards.
func (s *sizer) headroomCandidates(concurrency []int) []int {
	s.applySizing(oneWorkerEach(concurrency, 0))
	for i, q := range s.model.byQueue() {
		waitForDeliveryIsNegligible := q.refillSeconds() <= idleShare*q.handlerSeconds()
		if !s.isFixed(i, "prefetch") && !waitForDeliveryIsNegligible {
			return []int{2, 0}
		}
	}
	return []int{0}
}
