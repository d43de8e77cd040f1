package bottleneck

import (
	"cmp"
	"fmt"
	"math"

	"spillway/internal/result"
	"spillway/internal/settings"
)

// This file has the rules for built-in workers whose loads differ, so that the means over all of them show no limit.

// busiestWorkerShare returns the share of its handlers' time that the worker with the most messages spent in attempts.
func (r *workerRun) busiestWorkerShare() float64 {
	if r.result.PerWorker == nil {
		return math.NaN()
	}
	return r.result.PerWorker.Busiest.Handlers
}

// hasSlowWorker reports whether the worker that handled the fewest messages was saturated, and the busiest one was not.
func (r *workerRun) hasSlowWorker() bool {
	w := r.result.PerWorker
	return r.whole == nil && w != nil && w.Idlest.Handlers >= saturated && w.Busiest.Handlers < saturated
}

// slowPartitionOwner applies if messages wait for a slow member of a consumer group.
func slowPartitionOwner(r *workerRun) *finding {
	if !r.profile.IsConsumerGroup() || !r.hasSlowWorker() {
		return nil
	}
	w := r.result.PerWorker
	return &finding{
		names: []string{result.BottleneckConcurrency}, causedByProfile: r.profile.SimulatedWork() > 0,
		evidence: fmt.Sprintf("The handlers of a slow worker are busy %s of the time, and those of the busiest %s. No other worker can take its partitions.",
			percentText(w.Idlest.Handlers), percentText(w.Busiest.Handlers)),
		advice: advice{text: "A smaller prefetch does not help. Give each worker enough handlers for the slow one."},
	}
}

// hotPartition applies if one partition or shard has far more than a worker's share of the messages, and saturates its worker.
func hotPartition(r *workerRun) *finding {
	if isSaturated := r.busiestWorkerShare() >= saturated; !isSaturated || !r.profile.RoutesByKey() {
		return nil
	}
	spread, noun := r.keySpread()
	if !isUneven(spread, min(r.activeWorkers(), float64(spread.Count))) {
		return nil
	}

	w := &r.profile.Workers
	a := advice{text: "More workers or " + noun + "s do not help. Use a key with more values, or make the handler faster."}
	if !r.profile.Sharded() && !w.Polls() {
		a.text = "More workers do not help. Use a key with more values, or more handlers if its messages need no order."
		handlers := a.raiseSetting("workers.concurrency", w.Concurrency, spread.Busiest*r.targetAttempts()/r.perCall()*r.serviceTime)
		a.raiseSetting("workers.prefetch", w.Prefetch, float64(handlers*max(1, w.Batch.Size)))
	}
	return &finding{
		names: []string{result.BottleneckMessageKeys}, advice: a, causedByProfile: true,
		evidence: fmt.Sprintf("The busiest of %d %ss has %s of the messages, and its worker is busy %s of the time. The idlest worker is busy %s.",
			spread.Count, noun, percentText(spread.Busiest), percentText(r.busiestWorkerShare()), percentText(r.result.PerWorker.Idlest.Handlers)),
	}
}

// keySpread returns how the keys divide the first messages among the shards or partitions, and the name of those.
func (r *workerRun) keySpread() (result.Spread, string) {
	const maxSample = 100_000
	p := r.profile
	noun := "partition"
	placeOf := settings.Partition(&p.Load)
	counts := make([]int64, cmp.Or(p.Kafka.Partitions, p.Workers.Count))
	if p.Sharded() {
		noun = "shard"
		placeOf = settings.Shard(&p.Load)
		counts = make([]int64, p.Order.Shards)
	}

	for seq := range min(r.result.Messages.Offered, maxSample) {
		counts[placeOf(seq, len(counts))]++
	}
	return result.SpreadOf(counts), noun
}
