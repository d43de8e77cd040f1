package builtin

import (
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/result"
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
	return lowest, max(lowest, workerLimitOf(q, d).most)
}

// workerLimit is the number of workers that a plan does not exceed for a queue, with the reason as a clause.
type workerLimit struct {
	most   int
	reason string
}

// workerLimitOf returns the lowest limit on the workers of a design.
func workerLimitOf(q *question, d *solve.Design) workerLimit {
	p := q.original
	limits := []workerLimit{{q.maxWorkers(), fmt.Sprintf("a profile has at most %d workers", q.maxWorkers())}}
	switch {
	case p.Sharded():
		limits = append(limits, workerLimit{p.Order.Shards, "further workers would have no shard"})
	case p.IsConsumerGroup() && p.Kafka.Partitions > 0 && !d.AddsPartitions:
		limits = append(limits, workerLimit{p.Kafka.Partitions, "further workers would have no partition"})
	}

	if hot := p.Load.HotKeyShare; hot > 0 { // from that number on, the others are at most half as busy
		most := max(p.Workers.Count, int(min(math.Ceil(1/hot), math.MaxInt32)))
		limits = append(limits, workerLimit{most, "one worker gets all messages with the hot key, and further ones would be mostly idle"})
	}

	leastOfWorker := min(p.Workers.Connections, p.Workers.Concurrency)
	if d.Connections > 0 {
		leastOfWorker = 1
	}
	if limit, setting := workermodel.ConnectionLimit(q.current); limit > 0 && leastOfWorker > 0 {
		limits = append(limits, workerLimit{max(1, limit/q.req.Queues/leastOfWorker), "further workers would exceed " + setting})
	}
	return slices.MinFunc(limits, func(a, b workerLimit) int { return a.most - b.most })
}

// noteWorkerLimit says why a missed plan has no more workers, if its messages wait for them.
func noteWorkerLimit(pl *planner) {
	limit := workerLimitOf(pl.question, &pl.chosen.Design)
	for _, item := range model.ItemsWhere(model.Evidence.LacksHandlers, pl.misses...) {
		if !pl.IsFixed(item, model.CountKey) && isCutShort(pl.question, pl.chosen.Design, item) {
			pl.plan.Notes = append(pl.plan.Notes, "the plan stops at "+result.Plural(limit.most, "worker")+", since "+limit.reason)
			return
		}
	}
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

	if q.items() == 1 && d.SizedByConcurrency == nil {
		ranges[0].Peaks = workersThatFillTheLimit(smallest)
	}
	return ranges
}

// isCutShort reports whether an item cannot have as many workers as may help.
func isCutShort(q *question, d solve.Design, item int) bool {
	_, highest := q.sizeLimits(&d, item)
	return wantedSizes(q, d)[item].Most > highest && highest == workerLimitOf(q, &d).most
}
