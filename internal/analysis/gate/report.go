package gate

import (
	"cmp"
	"slices"

	"spillway/internal/analysis/compare"
)

// Report is the result of a gate.
type Report struct {
	Name         string // name of the profile
	Status       Status
	Checks       []Check
	Comparison   *compare.Comparison // A is the baseline, B the candidate
	Caveat       string              // set by the caller: what limits the verdict, for the end of the headline
	Base         string              // set by the caller: describes the revision that is the baseline; "" if it is none
	Revision     string              // set by the caller: the commit of the candidate, if it is one of a service
	BaseRevision string              // set by the caller with Revision: the commit of the baseline
	AcceptedFor  []string            // why the checks with the status Accepted were accepted
	// UndecidedPasses is set by the caller if a valid measurement with an unclear result may be merged. It never
	// lets a clear loss through; see isClearLoss.
	UndecidedPasses bool

	judgesCosts bool // see Gate.Counts
	trailers    trailers
	prediction  Prediction
}

// add judges further checks, and updates the verdict.
func (r *Report) add(checks ...Check) {
	for _, c := range judged(&r.trailers, checks...) {
		r.noteTrailers(&c)
		r.Checks = append(r.Checks, c)
	}
	r.Status = worstStatus(r.Checks)
}

// HasDefect reports whether anything but a metric or a threshold has failed the gate.
func (r *Report) HasDefect() bool { return slices.ContainsFunc(r.Checks, isDefect) }

// AllowsMerge reports whether the change may be merged.
func (r *Report) AllowsMerge() bool { return r.Status == Pass || r.passesUndecided() }

func (r *Report) passesUndecided() bool {
	if r.LacksData() || r.MayBeUnsafe() || slices.ContainsFunc(r.Checks, isUnprovenLoss) {
		return false
	}
	return r.Status == Undecided && r.UndecidedPasses
}

// LacksData reports whether the gate is undecided for lack of data, rather than because valid
// measurements are unclear.
func (r *Report) LacksData() bool {
	return r.Status == Undecided && slices.ContainsFunc(r.Checks, func(c Check) bool { return c.Name == checkValidity && c.Status == Undecided })
}

// MayBeUnsafe reports whether the gate is undecided for the behaviour of the change, rather than for a
// time or a cost.
func (r *Report) MayBeUnsafe() bool {
	return r.Status == Undecided && slices.ContainsFunc(r.Checks, func(c Check) bool { return c.isBehaviour() && c.Status == Undecided })
}

// StaysUndecided reports whether the gate is undecided for a reason that more pairs would not change.
func (r *Report) StaysUndecided() bool {
	return r.Status == Undecided && slices.ContainsFunc(r.Checks, func(c Check) bool {
		return c.Status == Undecided && c.isBehaviour() && c.Final
	})
}

// LacksPairs reports whether the gate cannot judge because too few runs, or pairs of them, are
// valid.
func (r *Report) LacksPairs() bool {
	c := r.Comparison
	switch {
	case r.Status != Invalid:
		return false
	case whyIncomparable(c) != "" || isUnreached(c): // more runs would not help
		return false
	case c.CheckUsable() != nil: // a side has no valid run at all
		return true
	case c.Paired:
		return len(c.A.Runs) < minPairsToJudge
	default:
		return c.TooFewRunsText() != ""
	}
}

// TooBusy reports whether the gate lacks valid runs, and a busy machine invalidated some.
func (r *Report) TooBusy() bool {
	lacksValidRuns := r.LacksPairs() || r.LacksData()
	return lacksValidRuns && r.Comparison.Busy().Invalid > 0
}

// LacksQuiet reports whether a quieter machine might have given the gate a verdict.
func (r *Report) LacksQuiet() bool {
	needsMorePairs := r.Status == Undecided && !r.StaysUndecided()
	return needsMorePairs || r.TooBusy()
}

// Comparable reports whether the runs of the sides can be compared. If not, the checks of the metrics mean nothing.
func (r *Report) Comparable() bool {
	return !slices.ContainsFunc(r.Checks, func(c Check) bool { return c.Name == checkComparable && c.Status != Pass })
}

// ExplainCommand returns the command that shows a message affected by what has decided the gate, or "".
func (r *Report) ExplainCommand() string {
	for _, i := range r.worstFirst() {
		if c := &r.Checks[i]; c.Status == r.Status && c.details != "" {
			return c.details
		}
	}
	return ""
}

func (r *Report) checksWith(match func(*Check) bool) (found []*Check) {
	for i := range r.Checks {
		if c := &r.Checks[i]; match(c) {
			found = append(found, c)
		}
	}
	return found
}

// worstMetric returns the matching metric with the largest regression, or nil.
func (r *Report) worstMetric(match func(*Check) bool) *Check {
	found := r.checksWith(func(c *Check) bool { return c.isMetric() && match(c) })
	if len(found) == 0 {
		return nil
	}
	return slices.MaxFunc(found, func(a, b *Check) int { return cmp.Compare(a.Worse, b.Worse) })
}
