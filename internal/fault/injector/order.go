package injector

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// orderFaults sorts faults, which arrive in the profile's order, according to fault_order. Release
// fa378d8 numbered faults by end time, so if the profile's order differs from that, a finding
// points to the setting.
func orderFaults(p *profile.Profile, faults []result.Fault, f *validate.Findings) {
	byEnd := func(a, b result.Fault) int { return cmp.Compare(a.EndSeconds, b.EndSeconds) }
	if p.FaultOrder == profile.FaultOrderEnd {
		slices.SortStableFunc(faults, byEnd)
		return
	}
	if slices.IsSortedFunc(faults, byEnd) {
		return
	}
	note := f.Info
	if slices.ContainsFunc(p.Thresholds, func(t string) bool { return strings.Contains(t, "faults.") }) {
		note = f.Warn
	}
	note(result.CodeFaultOrder, "faults.0 is the first fault in the profile, although the faults ended in a different order").
		WithFix("to number them by end time, set fault_order: end")
}
