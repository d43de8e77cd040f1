package drill

import (
	"cmp"
	"time"

	"spillway/internal/analysis/series"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// This file estimates how long the drills of a user's service take.

// timeOfTrial estimates the time of a service's drill from its plan, since its profile is derived only when it starts.
// The overhead of earlier runs is damped, so that one slow drill does not inflate every estimate.
func (s *Series) timeOfTrial(suite *Suite, d *ServiceDrill, setDuration time.Duration) time.Duration {
	planned := d.plan(suite)
	if planned.skip != "" {
		return 0
	}
	load := cmp.Or(setDuration, planned.duration)
	hasFaults := len(planned.faults) > 0
	// A load may end early: once the faults are healed, or once the service has caught up (see Suite.endsWhenCaughtUp).
	// Its planned duration is then only an upper limit, so assume no more than that of the longest ordinary drill.
	endsWhenCaughtUp := hasFaults && suite.referencesFitAnyLength() && setDuration == 0
	if d.UntilHealed || endsWhenCaughtUp {
		load = min(load, longestLoad)
	}
	if hasFaults {
		load += suite.sizer().warmupDuration()
	}
	run := load + s.overheads.Damped(series.DefaultOverhead)
	if d.Name == trial.DuplicateDelivery && suite.DefaultCount { // it is repeated with two instances
		run *= 2
	}
	return run + s.timeAfterLoad(suite, d, load)
}

// timeAfterLoad estimates what a drill's drain and reference run add to the overhead that all runs have.
func (s *Series) timeAfterLoad(suite *Suite, d *ServiceDrill, load time.Duration) (total time.Duration) {
	if trial.Poisons(d.Name) { // the drain waits that long for invalid messages that no queue has kept
		total += result.StallTime
	}
	if referenceLoad := suite.expectedReferenceLoad(d, load); referenceLoad > 0 {
		total += referenceLoad + s.overheads.Damped(series.DefaultOverhead)
	}
	return total
}

// expectedReferenceLoad returns the load duration of the reference run that a drill will probably ask for, or 0.
func (s *Suite) expectedReferenceLoad(d *ServiceDrill, load time.Duration) time.Duration {
	switch {
	case !s.Profile.ComparesWrites() || d.unnamed || d.Name == trial.Reordering:
		return 0
	case d.Name == trial.SteadyLoad: // its reference run is long enough for the later drills
		return max(load, longestLoad)
	case trial.Poisons(d.Name), !s.referencesFitAnyLength(): // it needs one with just its own messages
		return load
	default:
		return 0
	}
}
