package result

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"
)

// This file has what follows from a recovery that was not measured, because the load ended first.

// LoadEndedFirst reports whether the recovery time is unknown for lack of load. s may be nil.
func (s *Storm) LoadEndedFirst() bool { return s != nil && s.RecoveryAtLeastSeconds != nil }

// UnknownRecoveryText says what is known of such a recovery.
func (r *Result) UnknownRecoveryText(s *Storm) string {
	text := "not recovered when the load ended " + DurationText(*s.RecoveryAtLeastSeconds) + " later"
	if *s.RecoveryAtLeastSeconds < ageSampleSeconds {
		text = "recovery is unknown, since the load ended with the fault"
	}
	if OrZero(r.Messages.GivenUp) > 0 {
		return text + "; the messages that were given up stay for ever"
	}
	if estimate := s.RecoveryEstimateSeconds; estimate != nil {
		return text + "; estimated under load: " + DurationText(*estimate) + InProduction(r.scaledRecovery(*estimate))
	}
	return text + "; there is no estimate, since no drain under load was recorded"
}

const (
	// RecoveryHold is how long a system must stay within its bounds to count as recovered.
	RecoveryHold = 5 * time.Second
	// MetastableLoads is for how many lengths of a fault the load must go on to show that there is no recovery.
	MetastableLoads = 3
	// estimateMargin lengthens an estimated recovery, whose drain rate may rest on few samples.
	estimateMargin = 1.5
)

// DurationToRecover returns the load.duration that would measure every recovery of the run, such as
// "103s", or "" if all were measured.
func (r *Result) DurationToRecover() string {
	i := slices.IndexFunc(r.Phases, func(p Phase) bool { return p.Name == "load" })
	needed := 0.0
	for _, f := range r.Faults {
		if i < 0 || !f.Storm.LoadEndedFirst() || OrZero(r.Messages.GivenUp) > 0 { // those stay, however long the load
			continue
		}
		after := estimateMargin * OrZero(f.Storm.RecoveryEstimateSeconds)
		if after == 0 {
			drained := r.Phases[len(r.Phases)-1].EndSeconds - f.EndSeconds
			after = max(MetastableLoads*(f.EndSeconds-f.StartSeconds), 2*drained)
		}
		needed = max(needed, f.EndSeconds-r.Phases[i].StartSeconds+after+RecoveryHold.Seconds())
	}
	if needed == 0 {
		return ""
	}
	return fmt.Sprintf("%.0fs", math.Ceil(needed))
}

// RecoveryFix says how to measure the recoveries of the run, or is "" if all were measured.
func (r *Result) RecoveryFix() string {
	if duration := r.DurationToRecover(); duration != "" {
		return "set load.duration=" + duration + " to measure the recovery"
	}
	return ""
}

// IsRecoveryPath reports whether a path names the recovery time or the outcome of a storm.
func IsRecoveryPath(path string) bool {
	return strings.HasSuffix(path, "storm.recovery_seconds") || strings.HasSuffix(path, "storm.outcome")
}

// stormAt returns the storm whose recovery time or outcome is at a path, or nil.
func (r *Result) stormAt(path string) *Storm {
	if !IsRecoveryPath(path) {
		return nil
	}
	owner, _, _ := strings.CutLast(path, ".")
	if typeAt(owner) != reflect.TypeFor[Storm]() {
		return nil
	}
	v := reflect.Indirect(r.find(owner))
	if !v.IsValid() {
		return nil
	}
	s, _ := v.Interface().(Storm)
	return &s
}

// OnlyUndecided reports whether the run is invalid for nothing but an undecided threshold. Its other
// figures are then as good as those of any run.
func (r *Result) OnlyUndecided() bool {
	return r.invalidOnlyBy(func(f Finding) bool { return f.Code == CodeThreshold })
}

// Unmet reports whether the run failed, or left a threshold undecided. Such a run must not rank above
// one that was long enough to fail.
func (r *Result) Unmet() bool { return r.Verdict == Fail || r.OnlyUndecided() }
