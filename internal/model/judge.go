package model

import (
	"math"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Case says how settings are predicted: at which speed, and how thoroughly.
type Case uint8

// The cases.
const (
	Pessimistic Case = iota // briefly, with a system that is slower by the margin
	Typical                 // briefly, as measured
	Final                   // as measured, with more events and seeds; this decides a plan
)

// Verdict is what a model has found out about settings in a scenario.
type Verdict struct {
	Misses []Miss
	// MarginMisses is what would be missed if the system were slower than in the case that was judged, as far as that is known.
	MarginMisses []Miss
	Survives     time.Duration // the longest outage that the retries outlast

	IsSimulated bool // false if a formula has made that needless; the fields below are then zero
	Outcomes    []result.ThresholdOutcome
	Figures     Figures
	Storm       float64 // the highest rate of retries, as a multiple of the load
}

// IsMet reports whether every requirement holds.
func (v *Verdict) IsMet() bool { return len(v.Misses) == 0 }

// Judge evaluates the objectives of a scenario by a predicted result. drain is the time that its backlog or its outage takes
// to drain, or nil if that outlasts the simulation. A model adds the limits of its own system, and the causes.
func (s *Scenario) Judge(predicted *result.Result, drain *float64) (outcomes []result.ThresholdOutcome, misses []Miss) {
	outcomes = Evaluate(s.SLOs, predicted)
	SpareAbsentClasses(outcomes, predicted)
	misses = MissedObjectives(s.SLOs, outcomes)
	for i := range misses {
		misses[i].IsUncertain = HasTooFewSamples(misses[i].Objective, predicted)
	}

	if s.Backlog > 0 || (s.Outage > 0 && s.Within > 0) {
		misses = append(misses, MissedDrain(drain, s.Within)...)
	}
	return outcomes, misses
}

// Evaluate judges thresholds by a predicted result. One whose metric has no value is missed: the simulation
// runs to its end, so what it has not seen, such as a recovery, does not happen.
func Evaluate(slos []profile.Threshold, predicted *result.Result) []result.ThresholdOutcome {
	outcomes := result.Evaluate(slos, withAllowedParked(predicted, slos))
	for i, t := range slos {
		lacksValue := outcomes[i].Undecided && outcomes[i].UndecidedBy != result.ByRecovery
		if lacksValue || !Predicts(t.Path) {
			outcomes[i] = result.ThresholdOutcome{Expression: t.Text, Word: outcomes[i].Word}
		}
	}
	return outcomes
}

// MissedObjectives returns the misses among the outcomes of some objectives.
func MissedObjectives(slos []profile.Threshold, outcomes []result.ThresholdOutcome) (misses []Miss) {
	for i, outcome := range outcomes {
		if t := slos[i]; outcome.IsMissed() {
			class, _ := result.SplitClass(t.Path)
			misses = append(misses, Miss{Kind: MissedObjective, Objective: t, Class: class, Figure: orInfinite(outcome.Observed), Limit: t.Value, Outcome: outcome})
		}
	}
	return misses
}

// MissedDrain returns a miss if a drain did not end, or took longer than within. That may be 0 for no limit.
func MissedDrain(drain *float64, within time.Duration) []Miss {
	if drain != nil && (within == 0 || *drain <= within.Seconds()) {
		return nil
	}
	return []Miss{NewMiss(SlowDrain, orInfinite(drain), within.Seconds())}
}

func orInfinite(x *float64) float64 {
	if x == nil {
		return math.Inf(1)
	}
	return *x
}
