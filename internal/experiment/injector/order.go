package injector

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// orderFaults sorts faults, which are in the profile's order, as fault_order says. If the default
// gives other indexes than release fa378d8 did, a finding names the setting.
func orderFaults(p *profile.Profile, faults []result.Fault, f *verdict.Findings) {
	byEnd := func(a, b result.Fault) int { return cmp.Compare(a.EndSeconds, b.EndSeconds) }
	if p.FaultOrder == profile.FaultOrderEnd {
		slices.SortStableFunc(faults, byEnd)
		return
	}
	if slices.IsSortedFunc(faults, byEnd) {
		return
	}
	const message = "faults.0 is the first fault in the profile, though the faults ended in another order; " +
		"to number them by their end, set fault_order: end"
	if slices.ContainsFunc(p.Thresholds, func(t string) bool { return strings.Contains(t, "faults.") }) {
		f.Warn("fault-order", message)
	} else {
		f.Info("fault-order", message)
	}
}
