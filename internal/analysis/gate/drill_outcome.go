package gate

import (
	"slices"

	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// DrillOutcome is what one run of a drill has shown.
type DrillOutcome struct {
	Name     string
	Status   trial.Status
	ExitCode int
	Summary  string         // what it showed, or why it did not pass
	Problem  result.Problem // the cause and the fix, if known
	Details  string         // the command that shows an affected message, or ""
	Checks   result.Checks
	Stimuli  result.Stimuli   // what the service was exposed to, such as a duplicate or a crash
	Messages *result.Messages // nil without a result

	ChannelErrors *int64           // see result.UserService
	EventIDs      *result.EventIDs // the same
}

// changedEventIDs returns the number of repeated events with a new id, or nil. Only duplicate-delivery repeats enough
// messages for a comparison.
func (o *DrillOutcome) changedEventIDs() *int64 {
	if o.Name != trial.DuplicateDelivery || o.EventIDs == nil {
		return nil
	}
	return &o.EventIDs.Changed
}

// failureSeverity ranks a broken guarantee above another failure.
func failureSeverity(o *DrillOutcome) int {
	if o.Status == trial.Fail && o.ExitCode == result.ExitBroken {
		return 2
	}
	if o.Status == trial.Fail {
		return 1
	}
	return 0
}

// unnamedCheck stands for the failure of a drill that none of its checks states.
const unnamedCheck = ""

// failedChecks returns the names of the checks for which a drill has failed.
func failedChecks(o *DrillOutcome) (names []string) {
	if o.Status != trial.Fail {
		return nil
	}
	for _, c := range o.Checks.With(result.CheckFail) {
		names = append(names, c.Name)
	}
	if names == nil {
		return []string{unnamedCheck}
	}
	return names
}

// isClean reports whether a run of a drill found no defect. That includes a drill that was skipped
// because it does not apply to the service.
func isClean(o DrillOutcome) bool { return o.Status == trial.Pass || o.Status == trial.Skipped }

// survivesFault reports whether a run counts as having passed one check. A clean run does, unless
// that check was unknown. Any other run does if its fault hit and that check passed.
func survivesFault(o *DrillOutcome, check string) bool {
	status := o.Checks.Named(check).Status
	if isClean(*o) {
		return status != result.CheckUnknown
	}
	faultHit := o.Checks.Named(result.CheckFault).Status != result.CheckUnknown
	return faultHit && status == result.CheckPass
}

func withOutcome(all []DrillOutcome, status trial.Status) []DrillOutcome {
	return filter(all, func(o DrillOutcome) bool { return o.Status == status })
}

// filter returns a copy of all with only the elements that match.
func filter[T any](all []T, matches func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(x T) bool { return !matches(x) })
}
