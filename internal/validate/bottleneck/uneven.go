package bottleneck

import (
	"fmt"
	"math"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file has the rules for built-in workers whose loads differ, so that the means over all of them show no limit.

// busiestWorkerShare returns the share of its handlers' time that the worker with the most messages spent in attempts.
func (r *workerRun) busiestWorkerShare() float64 {
	if r.result.PerWorker == nil {
		return math.NaN()
	}
	return r.result.PerWorker.Busiest.Handlers
}

// slowWorker applies if one saturated worker handles far fewer messages than the busiest, and holds far more. The others
// are then not the limit, since their buffers would be as full.
func slowWorker(r *workerRun) *finding {
	const farMore = 1.5
	each := r.result.PerWorker
	if each == nil {
		return nil
	}
	slow := &each.Idlest
	isSlow := slow.Handlers >= saturated && float64(each.Busiest.Handled) >= farMore*float64(slow.Handled)
	if holdsMost := slow.Held >= farMore*each.Busiest.Held; !isSlow || !holdsMost {
		return nil
	}

	w := &r.profile.Workers
	f := &finding{
		causedByProfile: r.profile.SimulatedWork() > 0,
		evidence:        fmt.Sprintf("A slow worker holds %s messages, and the busiest %s.", numberText(slow.Held), numberText(each.Busiest.Held)),
	}
	switch enough := r.enoughPrefetch(); {
	case r.profile.RoutesByKey():
		f.names = []string{result.BottleneckConcurrency}
		f.evidence += " No other worker can take the messages of its keys."
		f.advice.text = "A smaller prefetch does not help. Give each worker a smaller part of the keys, or make the slow one faster."
	case w.Prefetch > enough && w.Ack != profile.AckAuto:
		f.names = []string{result.BottleneckPrefetch}
		f.advice = r.lowerPrefetch(enough)
	default:
		return nil
	}
	return f
}

// hotPartition applies if one partition or shard has far more than a worker's share of the messages, and saturates its worker.
func hotPartition(r *workerRun) *finding {
	// On JetStream and SQS, a shard's worker idles for a round trip after each message, so it is never fully busy.
	fillsShard := r.profile.Sharded() && r.backlogged && r.busiestWorkerShare() >= dominant
	if isSaturated := fillsShard || r.busiestWorkerShare() >= saturated; !isSaturated || !r.profile.RoutesByKey() {
		return nil
	}
	spread := r.result.PerWorker.Keys
	if !isUneven(spread, min(r.activeWorkers(), float64(spread.Count))) {
		return nil
	}

	w := &r.profile.Workers
	noun := "partition"
	if r.profile.Sharded() {
		noun = "shard"
	}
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
