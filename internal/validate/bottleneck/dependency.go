package bottleneck

import (
	"fmt"

	"spillway/internal/result"
)

// This file has the rules for the slots of the stand-in dependency, which all instances of a service share.

// serviceDependency applies if the slots are full. The other rules would take the handlers that
// wait for a slot for busy ones, and advise more of them. Like serviceSlots, it reports the
// bottleneck as concurrency.
func serviceDependency(r *serviceRun) *finding {
	busy := orNaN(r.util.DependencySlots)
	if !(busy >= saturated) { // also if busy is NaN
		return nil
	}
	// The advice repeats the limit, because an answer that must fit a screen may omit the evidence.
	limit := fmt.Sprintf("The dependency's %s calls/s are the limit", numberText(r.dependencyCalls()))
	f := &finding{
		names: []string{result.BottleneckConcurrency}, causedByProfile: true, shared: true,
		evidence: fmt.Sprintf("The dependency is full: it serves at most %s calls/s, and its slots (%d) are busy %s of the time. %s",
			numberText(r.dependencyCalls()), r.profile.Service.Dependency.Slots, percentText(busy), r.rateEvidence()),
		advice: advice{text: limit + ", for any number of instances or handlers. Call it less, or raise its capacity."},
	}
	if share := r.failedShare(); share >= significant {
		f.evidence += fmt.Sprintf(" %s of the attempts fail, and a call takes a slot even if it fails or its caller times out.", percentText(share))
		f.advice.text = limit + ": make fewer calls at once, and delay the retries."
	}
	return f
}

// dependencyCalls returns the dependency's capacity in calls per second.
func (r *serviceRun) dependencyCalls() float64 {
	d := &r.profile.Service.Dependency
	return float64(d.Slots) / d.Time.Seconds()
}

// reachableRate returns the target rate, or the rate that fills the dependency if that is lower.
func (r *serviceRun) reachableRate() float64 {
	if full := r.finishedRate / orNaN(r.util.DependencySlots); full < r.targetRate() {
		return full
	}
	return r.targetRate()
}

// nextLimitText returns a sentence if the dependency will be full before the target rate, or "".
func (r *serviceRun) nextLimitText() string {
	if rate := r.reachableRate(); rate > 0 && rate < r.targetRate() {
		return fmt.Sprintf("The dependency's %s calls/s allow at most about %s msg/s.", numberText(r.dependencyCalls()), numberText(rate))
	}
	return ""
}
