package builtin

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
)

// sizing holds the variables of the worker search.
type sizing struct {
	workers     int
	concurrency int
	// prefetchHeadroom is the prefetch beyond one message per handler. Its unit is the number of
	// messages that a worker finishes during the round trip of an ack. If 8 handlers finish 3 messages in that time, a
	// headroom of 2 gives a prefetch of 8 + 2*3.
	prefetchHeadroom int
}

// sizer searches for the workers of a model. It writes each sizing that it tries to that model, so a step
// calls applySizing before it asks the model for a rate or a simulation.
//
// The search has three nested levels: searchSizing tries concurrencies, searchPrefetch tries prefetches for each, and
// searchCount finds the fewest workers for each of those.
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
	secondsToDrain := m.req.AgeObjective() - m.req.Outage.Seconds()
	switch {
	case !m.outageFailsEveryCall(): // calls that take ten times as long need ten times the handlers
		factor *= max(1, m.callSecondsInOutage()/m.handlerSeconds())
	case secondsToDrain > 0: // an age limit of 11 minutes leaves 1 minute for the messages of a 10-minute outage
		factor *= max(1, m.req.Outage.Seconds()/max(1, secondsToDrain))
	}
	return max(usualFactor, int(spare*factor))
}

// initialSizing returns one worker with the concurrency at which the search starts. That is the profile's, unless even
// the maximum of workers.count would then have too few handlers.
func (s *sizer) initialSizing() sizing {
	size := sizing{workers: 1, concurrency: s.original.Workers.Concurrency, prefetchHeadroom: 1}
	s.applySizing(size)
	maxWorkers := plan.MaximumOf("workers.count")
	neededHandlers := s.initialWorkers(s.judgedModel()) * size.concurrency
	neededConcurrency := (neededHandlers + maxWorkers - 1) / maxWorkers // rounded up
	size.concurrency = max(size.concurrency, min(s.maxConcurrency(), neededConcurrency))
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
	counts := []int{s.clampWorkers(s.model.workersFactor() * fewest), s.clampWorkers(growth * fewest), s.clampWorkers(fewest)}
	for _, count := range slices.Compact(counts) {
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
	maxWorkers := plan.MaximumOf("workers.count")
	mostHandlers := s.model.workersFactor() * s.initialWorkers(s.judgedModel()) * s.original.Workers.Concurrency
	for concurrency := best.concurrency; concurrency <= s.maxConcurrency(); concurrency *= 2 {
		size, ok, err := s.searchPrefetch(concurrency)
		if err != nil {
			return sizing{}, false, err
		}
		if ok {
			return size, true, nil
		}
		if concurrency*maxWorkers >= mostHandlers {
			break // the maximum of workers.count did not cut this search short, so more handlers would not help
		}
	}
	best.prefetchHeadroom = s.headroomCandidates(best.concurrency)[0]
	s.applySizing(best)
	best.workers = s.clampWorkers(max(s.initialWorkers(s.model.pessimisticCase()), s.original.Workers.Count))
	return best, false, nil
}

// maxConcurrency returns the maximum number of handlers that the plan may give a worker.
func (s *sizer) maxConcurrency() int {
	original := &s.original.Workers
	switch {
	case s.model.req.SetByUser("workers.concurrency"), s.model.req.SetByUser("workers.count"):
		return original.Concurrency
	case s.original.Sharded(): // more handlers would reorder a shard's messages
		return original.Concurrency
	case s.model.req.SetByUser("workers.prefetch"):
		return original.Prefetch // further handlers would never get a message
	default:
		return plan.MaximumOf("workers.concurrency")
	}
}

// searchPrefetch tries each candidate prefetch in order. A later one wins only if it needs fewer
// workers.
func (s *sizer) searchPrefetch(concurrency int) (best sizing, found bool, err error) {
	for _, headroom := range s.headroomCandidates(concurrency) {
		candidate := sizing{workers: 1, concurrency: concurrency, prefetchHeadroom: headroom}
		limit := plan.MaximumOf("workers.count")
		if found {
			limit = best.workers - 1
		}
		if candidate.workers, err = s.searchCount(candidate, limit); err != nil {
			return best, false, err
		}
		if candidate.workers > 0 {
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
func (s *sizer) headroomCandidates(concurrency int) []int {
	s.applySizing(sizing{workers: 1, concurrency: concurrency, prefetchHeadroom: 0})
	waitForDeliveryIsNegligible := s.model.refillSeconds() <= idleShare*s.model.handlerSeconds()
	if s.model.req.SetByUser("workers.prefetch") || waitForDeliveryIsNegligible {
		return []int{0}
	}
	return []int{2, 0}
}

// searchCount returns the minimum sufficient number of workers up to limit, or 0 if there is none.
// It doubles the count and then bisects.
func (s *sizer) searchCount(candidate sizing, limit int) (int, error) {
	s.applySizing(candidate)
	count := s.clampWorkers(s.initialWorkers(s.judgedModel()))
	limit = min(limit, s.clampWorkers(s.model.workersFactor()*count))
	tooFew := count - 1
	for tooFew < limit {
		candidate.workers = count
		ok, err := s.suffices(candidate)
		if err != nil {
			return 0, err
		}
		if ok {
			return s.bisectCount(candidate, tooFew, count)
		}
		tooFew = count
		count = min(2*count, limit)
	}
	return 0, nil
}

// bisectCount returns the minimum sufficient number of workers, which is above tooFew and at most enough.
func (s *sizer) bisectCount(candidate sizing, tooFew, enough int) (int, error) {
	for enough-tooFew > 1 {
		candidate.workers = (tooFew + enough) / 2
		ok, err := s.suffices(candidate)
		if err != nil {
			return 0, err
		}
		if ok {
			enough = candidate.workers
		} else {
			tooFew = candidate.workers
		}
	}
	return enough, nil
}

// suffices applies a sizing, and reports whether it meets every objective in a simulation.
func (s *sizer) suffices(size sizing) (bool, error) {
	s.applySizing(size)
	misses, err := s.judgedModel().simulateMisses(plan.SearchEvents)
	return len(misses) == 0, err
}

// initialWorkers returns the number of workers at which the search starts, at the speed of m.
func (s *sizer) initialWorkers(m *model) int {
	if m.req.Within > 0 && m.req.Backlog > 0 {
		draining := float64(m.req.Backlog) / m.totalQueues() / m.req.Within.Seconds()
		// A drain may use the workers fully, so multiply by the MaxUtilisation that workersFor divides by.
		return max(m.workersFor(m.profile.Load.Rate), m.workersFor(plan.MaxUtilisation*(m.profile.Load.Rate+draining)))
	}
	if m.keepsWorkers() {
		return max(m.workersFor(m.profile.Load.Rate), s.original.Workers.Count)
	}
	return m.workersFor(m.profile.Load.Rate)
}

// keepsWorkers reports whether the plan must not recommend fewer workers than the profile has. That applies if the
// user asks how long these workers take for a backlog, or which retries they need when their dependency is down.
func (m *model) keepsWorkers() bool {
	if m.req.Backlog > 0 {
		return m.req.Within == 0
	}
	return m.req.OutageOf == plan.OfDependency && !trafficVaries(&m.req)
}

// workersFor returns the number of workers that a rate needs at MaxUtilisation.
func (m *model) workersFor(rate float64) int {
	perWorker := m.workerBound().rate / float64(m.profile.Workers.Count)
	return max(1, int(math.Ceil(min(m.attemptRate(rate)/(plan.MaxUtilisation*perWorker), math.MaxInt32))))
}

// minWorkers returns the minimum number of workers that the profile's other keys allow.
func (m *model) minWorkers() int {
	if m.profile.Sharded() {
		return max(m.profile.Order.Shards, m.profile.Workers.Processes)
	}
	return max(1, m.profile.Workers.Processes)
}

// clampWorkers returns the nearest number of workers that the plan may recommend.
func (s *sizer) clampWorkers(workers int) int {
	if s.model.req.SetByUser("workers.count") {
		return s.original.Workers.Count
	}
	return min(max(workers, s.model.minWorkers()), plan.MaximumOf("workers.count"))
}

// applySizing writes a sizing to the model's profile, and derives prefetch, ack batch, pool size, simulated backlog
// and breaker window from it.
func (s *sizer) applySizing(size sizing) {
	m := s.model
	workers := &m.profile.Workers
	original := &s.original.Workers
	workers.Count = size.workers
	workers.Concurrency = size.concurrency
	if !m.req.SetByUser("workers.prefetch") {
		// The buffer must cover the messages that a worker finishes while an ack is batched and in
		// transit.
		inFlight := float64(workers.Concurrency) / m.handlerSeconds() * (m.calibration.Confirm + workers.AckInterval).Seconds()
		workers.Prefetch = min(plan.MaximumOf("workers.prefetch"), workers.Concurrency+int(math.Ceil(float64(size.prefetchHeadroom)*inFlight)))
		if m.req.SetByUser("workers.ack_batch") {
			workers.Prefetch = max(workers.Prefetch, original.AckBatch)
		}
	}
	workers.AckBatch = min(original.AckBatch, workers.Prefetch)
	s.fitPool()
	if m.req.Backlog > 0 {
		m.fitBacklog()
	}
	planAddsBreaker := workers.Breaker.Enabled && !original.Breaker.Enabled
	if planAddsBreaker && !m.req.SetByUser("workers.breaker.window") {
		workers.Breaker.Window = m.breakerWindow(s.original)
	}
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
	if free > 0 && m.databaseConnections() > free {
		perQueue := min(free/m.req.Queues, m.poolNeeded())
		workers.PoolSize = max(1, perQueue/max(1, workers.Processes)) // each process has a pool of its own
	}
}

// addWorkerSettings lists the chosen workers in the plan. reason says why the search chose their number.
func (pl *planner) addWorkerSettings(reason string) {
	m := pl.model
	workers := &m.profile.Workers
	original := &pl.original.Workers
	add := func(path string, value int, reason string) {
		if pl.req.SetByUser(path) {
			reason = "as given with --set"
		}
		pl.addSetting(path, strconv.Itoa(value), reason)
	}
	if m.keepsWorkers() && workers.Count == original.Count {
		reason = "as measured"
		if pl.req.Backlog > 0 {
			reason += "; use --within to size the workers for a drain time"
		}
	}
	if m.totalQueues() > 1 {
		reason = "for each work queue: " + reason
	}
	add("workers.count", workers.Count, reason)
	if workers.Concurrency == original.Concurrency {
		add("workers.concurrency", workers.Concurrency, "handlers per worker, as in the input runs")
	} else {
		add("workers.concurrency", workers.Concurrency, fmt.Sprintf("raised from %d, since a profile has at most %d workers",
			original.Concurrency, plan.MaximumOf("workers.count")))
	}
	if pl.size.prefetchHeadroom == 0 {
		add("workers.prefetch", workers.Prefetch, "one message per handler, so that none waits behind a slow one")
	} else {
		add("workers.prefetch", workers.Prefetch, "one message per handler, plus enough to cover an ack's round trip")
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
