package result

import (
	"cmp"
	"slices"
)

// FaultName returns the kind of a fault, and its class unless that is "". The class is the user's text, which a page must escape.
func FaultName(kind, class string) string { return Joined(" of class ", kind, class) }

// Name returns the fault's FaultName, and the number of its workers unless it hit all.
func (f Fault) Name() string {
	if f.Workers > 0 {
		return FaultName(f.Kind, f.Class) + " in " + Plural(f.Workers, "worker")
	}
	return FaultName(f.Kind, f.Class)
}

// IsDisruption is false for a standing fault, which hit some workers until the load ended; see profile.Profile.IsStanding.
// The run measures a Storm only for a disruption.
func (f Fault) IsDisruption() bool { return f.Workers == 0 || f.Storm != nil }

// HasDisruption reports whether the run had a fault to recover from.
func (r *Result) HasDisruption() bool { return slices.ContainsFunc(r.Faults, Fault.IsDisruption) }

// FaultsWorstFirst returns the faults, starting with the disruption that caused the highest message age.
// Where that was not measured, as in older results, the longest disruption is first.
func FaultsWorstFirst(r *Result) []Fault {
	faults := slices.Clone(r.Faults)
	slices.SortStableFunc(faults, func(a, b Fault) int {
		switch {
		case a.IsDisruption() && !b.IsDisruption():
			return -1
		case b.IsDisruption() && !a.IsDisruption():
			return 1
		}
		return cmp.Or(cmp.Compare(OrZero(b.OldestAgeSeconds), OrZero(a.OldestAgeSeconds)), cmp.Compare(b.disruptionSeconds(), a.disruptionSeconds()))
	})
	return faults
}

// disruptionSeconds returns the length of the fault and of the recovery, or 0 if the system stayed
// in its steady state.
func (f Fault) disruptionSeconds() float64 {
	storm := cmp.Or(f.Storm, &Storm{})
	if storm.Outcome == StormStable {
		return 0
	}
	return f.EndSeconds - f.StartSeconds + OrZero(cmp.Or(storm.RecoverySeconds, storm.RecoveryAtLeastSeconds))
}
