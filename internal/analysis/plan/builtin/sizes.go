package builtin

import (
	"slices"

	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
)

// sizeLimits returns the sizes that a plan may recommend for an item.
func (q *question) sizeLimits(d *solve.Design, item int) (lowest, highest int) {
	original := workermodel.WorkersOf(q.original, item)
	switch {
	case slices.Contains(d.SizedByConcurrency, item):
		return original.Concurrency, q.maxConcurrency(item)
	case q.IsFixed(item, model.CountKey):
		return original.Count, original.Count
	case q.keepsWorkers() && !q.isNewQueue(item):
		lowest = max(original.Count, q.minWorkers())
	default:
		lowest = q.minWorkers()
	}
	return lowest, max(lowest, q.mostUsefulWorkers(d))
}

// Sizes implements solve.Model. The least are those that the formulas need with the margin, and from the most on, more
// handlers are not the fix.
func (q *question) Sizes(d solve.Design) []solve.Range {
	ranges := wantedSizes(q, d)
	for i := range ranges {
		_, highest := q.sizeLimits(&d, i)
		ranges[i].Least = min(ranges[i].Least, highest)
		ranges[i].Most = min(ranges[i].Most, highest)
		if !slices.Contains(d.SizedByConcurrency, i) {
			ranges[i].Current = workermodel.WorkersOf(q.original, i).Count
		}
	}
	return ranges
}

// wantedSizes is Sizes without the highest that a plan may recommend.
func wantedSizes(q *question, d solve.Design) []solve.Range {
	smallest := q.configure(d, q.sizesOfOne())
	ranges := make([]solve.Range, q.items())
	for scenario := range q.scenarios {
		m := smallest.in(scenario).PessimisticCase()
		for i, item := range m.ByQueue() {
			sizeFor := func(workers int) int { return (workers + item.Profile.Workers.Count - 1) / item.Profile.Workers.Count }
			lowest, _ := q.sizeLimits(&d, i)
			needed := max(lowest, sizeFor(workermodel.WorkersForLoad(m, i)))

			// Any plan that the runs can prove is within the second limit, which no objective changes.
			useful := max(workermodel.WorkersFactor(m)*needed, 2*sizeFor(workermodel.WorkersFor(item, m.Calibration.MaxRate)))
			ranges[i].Least = max(ranges[i].Least, needed)
			ranges[i].Most = max(ranges[i].Most, useful)
		}
	}
	return ranges
}

// isCutShort reports whether an item cannot have as many workers as may help.
func isCutShort(q *question, d solve.Design, item int) bool {
	_, highest := q.sizeLimits(&d, item)
	return wantedSizes(q, d)[item].Most > highest && highest == q.mostUsefulWorkers(&d)
}
