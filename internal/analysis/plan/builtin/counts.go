package builtin

import (
	"math"
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file finds the fewest workers for one concurrency and prefetch.

// searchCounts returns the minimum sufficient number of workers for each item, or nil if there is none. If toBeat is not
// nil, no item may need more than it says, and one must need fewer. The search doubles the workers of the items that miss
// an objective, and then bisects one item after the other.
func (s *sizer) searchCounts(candidate sizing, toBeat []int) ([]int, error) {
	s.applySizing(candidate)
	counts := s.clampWorkers(s.initialWorkers(s.judgedModel()), 1)
	limits := s.clampWorkers(counts, s.model.workersFactor())
	for i, count := range toBeat {
		if len(toBeat) == 1 {
			count--
		}
		if limits[i] = min(limits[i], count); limits[i] < counts[i] {
			return nil, nil
		}
	}
	if slices.Equal(counts, toBeat) {
		return nil, nil
	}
	candidate.workers = counts
	lowest, err := s.doubleCounts(candidate, limits)
	if lowest == nil || err != nil {
		return nil, err
	}
	for i := range counts {
		if err := s.bisectCount(candidate, i, lowest[i]-1); err != nil {
			return nil, err
		}
	}
	if slices.Equal(counts, toBeat) {
		return nil, nil
	}
	return counts, nil
}

// doubleCounts raises candidate.workers until they suffice. It returns the lowest counts that may still do so, or nil if
// even the limits do not.
func (s *sizer) doubleCounts(candidate sizing, limits []int) (lowest []int, err error) {
	counts := candidate.workers
	lowest = slices.Clone(counts)
	for {
		short, err := s.shortQueues(candidate)
		if err != nil || len(short) == 0 {
			return lowest, err
		}
		before := slices.Clone(counts)
		for _, i := range short {
			if len(short) == 1 { // otherwise the miss may be that of another item
				lowest[i] = counts[i] + 1
			}
			counts[i] = min(2*counts[i], limits[i])
		}
		if slices.Equal(counts, before) {
			return nil, nil
		}
	}
}

// bisectCount lowers candidate.workers[i], which suffice, to the minimum above tooFew that does.
func (s *sizer) bisectCount(candidate sizing, i, tooFew int) error {
	enough := candidate.workers[i]
	for enough-tooFew > 1 {
		candidate.workers[i] = (tooFew + enough) / 2
		short, err := s.shortQueues(candidate)
		if err != nil {
			return err
		}
		if len(short) == 0 {
			enough = candidate.workers[i]
		} else {
			tooFew = candidate.workers[i]
		}
	}
	candidate.workers[i] = enough
	return nil
}

// shortQueues applies a sizing, and returns the items that may lack workers, or none if it meets every objective in a
// simulation. The miss of a class is that of its item, and any other is that of all.
func (s *sizer) shortQueues(size sizing) (items []int, err error) {
	s.applySizing(size)
	misses, err := s.judgedModel().simulateMisses(plan.SearchEvents)
	for i := range size.workers {
		if slices.ContainsFunc(misses, func(miss string) bool {
			class, _ := result.SplitClass(miss) // it begins with its objective
			return class == "" || queueOfClass(s.original, class) == i
		}) {
			items = append(items, i)
		}
	}
	return items, err
}

// initialWorkers returns the number of workers for each queue of each item at which the search starts, at the speed of m.
func (s *sizer) initialWorkers(m *model) (counts []int) {
	for i, q := range m.byQueue() {
		rate := q.profile.Load.Rate
		workers := max(q.workersFor(rate), q.workersForCampaign())
		if m.req.Within > 0 && m.req.Backlog > 0 {
			draining := shareOfQueue(m.profile, i) * float64(m.req.Backlog) / m.totalQueues() / m.req.Within.Seconds()
			// A drain may use the workers fully, so multiply by the MaxUtilisation that workersFor divides by.
			workers = max(workers, q.workersFor(plan.MaxUtilisation*(rate+draining)))
		}
		if m.keepsWorkers() {
			workers = max(workers, s.original.WorkersByQueue()[i].Count)
		}
		queues := queueCount(m.profile, i)
		counts = append(counts, (workers+queues-1)/queues)
	}
	return counts
}

// keepsWorkers reports whether the plan must not recommend fewer workers than the profile has. That applies if the
// user asks how long these workers take for a backlog, or which retries they need when their dependency is down.
func (m *model) keepsWorkers() bool {
	if m.req.Backlog > 0 || m.hasCampaign() {
		limitsDrain := slices.ContainsFunc(m.profile.Load.Classes, func(c profile.Class) bool { return m.drainObjective(c.Name) > 0 })
		return m.req.Within == 0 && !limitsDrain
	}
	return m.req.OutageOf == plan.OfDependency && !trafficVaries(&m.req)
}

// workersFor returns the number of workers that a rate needs at MaxUtilisation.
func (m *model) workersFor(rate float64) int {
	perWorker := m.workerBound().rate / float64(m.profile.Workers.Count)
	return max(1, int(math.Ceil(min(m.attemptRate(rate)/(plan.MaxUtilisation*perWorker), math.MaxInt32))))
}

// totalWorkersFor is workersFor, summed over the items of topology.queues.
func (m *model) totalWorkersFor(rate float64) (sum int) {
	for i, q := range m.byQueue() {
		sum += max(queueCount(m.profile, i), q.workersFor(shareOfQueue(m.profile, i)*rate))
	}
	return sum
}

// minWorkers returns the minimum number of workers for each queue that the profile's other keys allow.
func (m *model) minWorkers() int {
	if m.profile.Sharded() {
		return max(m.profile.Order.Shards, m.profile.Workers.Processes)
	}
	queues := max(1, m.profile.Topology.TotalQueues())
	return max(1, (m.profile.Workers.Processes+queues-1)/queues)
}

// clampWorkers returns the nearest numbers of workers that the plan may recommend, for counts times a factor.
func (s *sizer) clampWorkers(counts []int, factor int) (clamped []int) {
	for i, count := range counts {
		count = min(max(factor*count, s.model.minWorkers()), s.maxWorkers())
		if s.isFixed(i, "count") {
			count = workersOf(s.original, i).Count
		}
		clamped = append(clamped, count)
	}
	return clamped
}
