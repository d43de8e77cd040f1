package drill

import (
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// This file decides which drills are left out once steady-load has changed more rows than can be compared.

// cannotPassForOverflow reports whether a drill would be inconclusive even for a sound service. A
// drill has at least the load of steady-load, so it would overflow too, and it passes only if the
// listed effects were compared.
func (s *Suite) cannotPassForOverflow(d *ServiceDrill) bool {
	steady := s.references.Steady
	if steady == nil || !steady.Overflow {
		return false
	}

	listsEffects := len(s.Profile.Service.Writes.Effects) > 0
	isCompared := d.Name != trial.SteadyLoad && d.Name != trial.Reordering
	return listsEffects && isCompared && !s.SeeksFailures
}

// notRunForOverflow returns the result of a drill that cannotPassForOverflow. If steady-load is not reported itself,
// this result states the cause and the fix.
func (s *Suite) notRunForOverflow(d *ServiceDrill) Result {
	overflow := s.references.Steady.OverflowFinding()
	o := notRun(d.Name, "not run: steady load changed too many rows", result.ExitInvalid)
	o.stopReason = "under steady load, " + overflow.What
	if !s.reportsSteady {
		o.Reasons = []string{"not run: " + o.stopReason}
		o.Remedies = []string{overflow.Fix}
	}
	return o
}
