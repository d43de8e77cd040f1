package result

import (
	"slices"

	"spillway/internal/profile"
)

// upgrade completes a result of a release that recorded neither what it observed nor its checks
// (up to fac2fe9b), from what the result and its profile show. The stored verdict stays.
func (r *Result) upgrade(check Checker) {
	r.Observed = SeeAll
	p := profile.Recorded(r.Profile)
	if p.Service.Configured() {
		r.Observed &^= SeeHandlers | SeeInternals
		if s := r.Service; s == nil || s.Observed != ObservedWire || s.Incomplete != "" {
			r.Observed &^= SeeDeliveries | SeeAcks | SeeUnacked
		}
		if _, unnamed := r.FindingMessage(CodeEventsUnnamed); unnamed || !p.Service.Done.CountsEffects() {
			r.Observed &^= SeeDuplicates
		}
		if p.Unchecked() {
			r.Observed &^= SeeEffects | SeeDuplicates
		}
	}
	if r.Messages.Settled > 0 {
		r.Observed &^= SeeEffects | SeeDuplicates
	}
	r.OmitUnobserved()
	for i, t := range r.Thresholds { // one that was met by a count that nobody made
		if parsed, err := profile.ParseThreshold(t.Expression); err == nil && !r.Known(parsed.Path) {
			r.Thresholds[i] = ThresholdOutcome{Expression: t.Expression}
		}
	}
	r.Checks = check(r, p)
	if b := r.Bottleneck; b != nil && b.Name == BottleneckUnclear {
		for _, f := range r.Faults {
			b.Faults = append(b.Faults, f.Kind)
		}
		b.Faults = slices.Compact(slices.Sorted(slices.Values(b.Faults)))
	}
}
