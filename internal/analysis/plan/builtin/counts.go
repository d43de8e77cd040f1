package builtin

import (
	"math"
	"math/bits"
	"slices"

	"spillway/internal/analysis/plan"
)

// This file finds the smallest sizes at which one design has no miss.
//
// It tries sizes from a fixed tree: the powers of two, and then the halves between two of them. So a looser objective
// takes the same path as a tighter one until it turns to a smaller size, however the simulations vary by chance.

// sizer searches the sizes between two limits.
type sizer struct {
	least, most []int
	judge       func(sizes []int) *verdict
}

// sizing is what a sizer has found.
type sizing struct {
	sizes []int // the smallest without a miss, or else the last that were tried
	isMet bool
	// obstacle has the misses that remain, or else those of smaller sizes. It is nil if even the least have none.
	obstacle *verdict
}

// smallest raises the items that lack handlers until none does, and then bisects all of them at once.
func (z *sizer) smallest() sizing {
	enough := slices.Clone(z.least)
	tooSmall := make([]int, len(enough))
	for i := range tooSmall {
		tooSmall[i] = z.least[i] - 1
	}

	var obstacle *verdict
	v := z.judge(enough)
	for short := shortItems(v); len(short) > 0; short = shortItems(v) {
		if needsAnotherRemedy(v) || !z.canRaise(enough, short) {
			return sizing{sizes: enough, obstacle: v}
		}
		for _, i := range short {
			tooSmall[i] = enough[i]
			enough[i] = z.nextRung(i, enough[i])
		}
		obstacle = v
		v = z.judge(enough)
	}

	// A miss that remains may come from too many handlers, as a retry storm does. Then only a lack of them counts.
	isShort := shortItems
	if v.isMet() {
		isShort = missingItems
	} else if slices.ContainsFunc(v.misses, func(m miss) bool { return len(m.itemsWhere(evidence.mayHaveTooManyHandlers)) == 0 }) {
		return sizing{sizes: enough, obstacle: v}
	}
	sizes, below := z.bisect(tooSmall, enough, isShort)
	if below != nil {
		obstacle = below
	}
	return z.confirm(sizing{sizes: sizes, obstacle: obstacle}, enough)
}

func (z *sizer) canRaise(sizes, items []int) bool {
	return slices.ContainsFunc(items, func(i int) bool { return sizes[i] < z.most[i] })
}

// nextRung returns the next power of two above a size.
func (z *sizer) nextRung(item, size int) int { return min(z.most[item], 1<<bits.Len(uint(size))) }

// bisect returns the smallest sizes that are not short, and the last verdict in which one was.
func (z *sizer) bisect(tooSmall, enough []int, isShort func(*verdict) []int) (sizes []int, below *verdict) {
	enough = slices.Clone(enough)
	for {
		tried := make([]int, len(enough))
		for i := range tried {
			tried[i] = middle(tooSmall[i], enough[i])
		}
		if slices.Equal(tried, enough) {
			return enough, below
		}

		v := z.judge(tried)
		short := isShort(v)
		for i, size := range tried {
			if !slices.Contains(short, i) {
				enough[i] = size
			} else if size < enough[i] {
				tooSmall[i] = size
				below = v
			}
		}
	}
}

// middle returns the number between two others that has the most trailing zeros in binary, or high if there is none.
func middle(low, high int) int {
	if high-low <= 1 {
		return high
	}
	lowerBits := bits.Len(uint(low^(high-1))) - 1
	return (high - 1) >> lowerBits << lowerBits
}

// confirm judges the bisected sizes together, since the items affect each other. It raises those that miss, up to sizes
// that were enough.
func (z *sizer) confirm(found sizing, enough []int) sizing {
	for {
		v := z.judge(found.sizes)
		if found.isMet = v.isMet(); found.isMet {
			return found
		}

		found.obstacle = v
		if slices.Equal(found.sizes, enough) || !z.judge(enough).isMet() {
			return found
		}

		before := slices.Clone(found.sizes)
		for _, i := range missingItems(v) {
			found.sizes[i] = min(enough[i], found.sizes[i]+1+found.sizes[i]/20)
		}
		if slices.Equal(found.sizes, before) {
			found.sizes = enough
		}
	}
}

// lowestFigures returns the misses that remain with any number of handlers, each with its lowest figure. best are the sizes
// that have last lowered one.
func (z *sizer) lowestFigures() (lowest tolerance, best []int) {
	sizes := slices.Clone(z.least)
	seen := tolerance{}
	for {
		v := z.judge(sizes)
		if len(v.misses) < len(lowest) || best == nil {
			best = slices.Clone(sizes)
		}

		lowest = tolerance{}
		for i := range v.misses {
			m := &v.misses[i]
			if before, isSeen := seen[m.missKey]; !isSeen || m.figure < before {
				seen[m.missKey] = m.figure
				best = slices.Clone(sizes)
			}
			lowest[m.missKey] = seen[m.missKey]
		}

		waiting := itemsWhere(v, evidence.waitsForAHandler)
		if !z.canRaise(sizes, waiting) {
			return lowest, best
		}
		for _, i := range waiting {
			sizes[i] = z.nextRung(i, sizes[i])
		}
	}
}

func itemsWhere(v *verdict, holds func(evidence) bool) (items []int) {
	for i := range v.misses {
		items = append(items, v.misses[i].itemsWhere(holds)...)
	}
	slices.Sort(items)
	return slices.Compact(items)
}

func shortItems(v *verdict) []int   { return itemsWhere(v, evidence.lacksHandlers) }
func missingItems(v *verdict) []int { return itemsWhere(v, func(evidence) bool { return true }) }

func onlyLacksHandlers(v *verdict) bool { return len(missesBeyondHandlers(v)) == 0 }

// needsAnotherRemedy reports whether a miss stays with any number of handlers. Parked messages may not, since more
// handlers change which messages fail.
func needsAnotherRemedy(v *verdict) bool {
	return slices.ContainsFunc(missesBeyondHandlers(v), func(m miss) bool { return m.concern() != aboutParking })
}

// missesBeyondHandlers returns the misses that more handlers alone do not end.
func missesBeyondHandlers(v *verdict) []miss {
	return slices.DeleteFunc(slices.Clone(v.misses), func(m miss) bool { return len(m.itemsWhere(evidence.lacksHandlers)) > 0 })
}

// sizeRange returns the sizes that the formulas need at least, and those from which more handlers are not the fix.
// isCutShort has the items for which the maximum of workers.count is below that.
func (q *question) sizeRange(d design, how simulationMode) (least, most, isCutShort []int) {
	m := q.configure(d, q.sizesOfOne()).model
	if how == withMargin {
		m = m.pessimisticCase()
	}

	for i, item := range m.byQueue() {
		sizeFor := func(workers int) int { return (workers + item.profile.Workers.Count - 1) / item.profile.Workers.Count }
		lowest, highest := q.sizeLimits(&d, i)
		needed := max(lowest, sizeFor(workersForLoad(m, i)))
		// Any plan that the runs can prove is within the second limit, which no objective changes.
		useful := max(workersFactor(m)*needed, 2*sizeFor(workersFor(item, m.calibration.MaxRate)))

		least = append(least, min(needed, highest))
		most = append(most, min(useful, highest))
		if useful > highest && highest == q.mostUsefulWorkers(&d) {
			isCutShort = append(isCutShort, i)
		}
	}
	return least, most, isCutShort
}

// sizeLimits returns the sizes that a plan may recommend for an item.
func (q *question) sizeLimits(d *design, item int) (lowest, highest int) {
	original := workersOf(q.original, item)
	switch {
	case slices.Contains(d.sizedByConcurrency, item):
		return original.Concurrency, q.maxConcurrency(item)
	case q.isFixed(item, countKey):
		return original.Count, original.Count
	case q.keepsWorkers() && !q.isNewQueue(item):
		lowest = max(original.Count, q.minWorkers())
	default:
		lowest = q.minWorkers()
	}
	return lowest, max(lowest, q.mostUsefulWorkers(d))
}

// workersForLoad returns the workers that an item needs for its rate and its backlogs.
func workersForLoad(m *model, i int) int {
	item := m.ofQueue(i)
	rate := item.profile.Load.Rate
	workers := max(workersFor(item, rate), workersForCampaign(item))
	if m.req.Within > 0 && m.req.Backlog > 0 {
		draining := shareOfQueue(m.profile, i) * float64(m.req.Backlog) / m.totalQueues() / m.req.Within.Seconds()
		// A drain may use the workers fully, so multiply by the MaxUtilisation that workersFor divides by.
		workers = max(workers, workersFor(item, plan.MaxUtilisation*(rate+draining)))
	}
	return workers
}

// workersFor returns the number of workers that a rate needs at MaxUtilisation.
func workersFor(m *model, rate float64) int {
	perWorker := m.workerBound().rate / float64(m.profile.Workers.Count)
	return max(1, int(math.Ceil(min(m.attemptRate(rate)/(plan.MaxUtilisation*perWorker), math.MaxInt32))))
}

// workersFactor returns how far the search goes, as a multiple of the workers that the load alone needs. A peak, slow
// calls or a short drain can raise the usual factor.
func workersFactor(m *model) int {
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
