package result

import (
	"reflect"
	"strings"
	"time"
)

// This file has what follows from a recovery that was not measured, because the load ended first.

// LoadEndedFirst reports whether the recovery time is unknown for lack of load. s may be nil.
func (s *Storm) LoadEndedFirst() bool { return s != nil && s.RecoveryAtLeastSeconds != nil }

const (
	// RecoveryHold is how long a system must stay within its bounds to count as recovered.
	RecoveryHold = 5 * time.Second
	// MetastableLoads is for how many lengths of a fault the load must go on to show that there is no recovery.
	MetastableLoads = 3
)

// IsRecoveryPath reports whether a path names the recovery time or the outcome of a storm.
func IsRecoveryPath(path string) bool {
	return strings.HasSuffix(path, "storm.recovery_seconds") || strings.HasSuffix(path, "storm.outcome")
}

// stormAt returns the storm whose recovery time or outcome is at a path, or nil.
func stormAt(r *Result, path string) *Storm {
	if !IsRecoveryPath(path) {
		return nil
	}
	owner, _, _ := strings.CutLast(path, ".")
	if typeAt(owner) != reflect.TypeFor[Storm]() {
		return nil
	}
	v := reflect.Indirect(valueAt(r, owner))
	if !v.IsValid() {
		return nil
	}
	s, _ := v.Interface().(Storm)
	return &s
}

// OnlyUndecided reports whether the run is invalid for nothing but an undecided threshold. Its other
// figures are then as good as those of any run.
func (r *Result) OnlyUndecided() bool {
	return invalidOnlyBy(r, func(f Finding) bool { return f.Code == CodeThreshold })
}

// Unmet reports whether the run failed, or left a threshold undecided. Such a run must not rank above
// one that was long enough to fail.
func (r *Result) Unmet() bool { return r.Verdict == Fail || r.OnlyUndecided() }
