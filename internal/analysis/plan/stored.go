package plan

import (
	"slices"
	"strings"

	"spillway/internal/result"
)

// answer.json has a plan's misses and caveats only as sentences, and every format can be
// rendered from that file. This file alone tells those sentences apart.

// OtherMisses returns the misses that Plan.Objectives does not already show.
func (p *Plan) OtherMisses() []string {
	misses := slices.Clone(p.Misses)
	if p.Verification != nil {
		return misses // they have the measured values, whereas the objectives show the predicted ones
	}
	// A miss is only a sentence. That of an objective starts with its expression: "messages.parked<1 is missed: ...".
	return slices.DeleteFunc(misses, func(miss string) bool {
		showsIt := func(o result.ThresholdOutcome) bool { return strings.HasPrefix(miss, o.Expression) }
		return slices.ContainsFunc(p.Objectives, showsIt)
	})
}

// Caveats returns the reasons for the level of confidence, the decisive one first. It leaves out
// Plan.Undecided.
func (p *Plan) Caveats() []string {
	reasons := slices.DeleteFunc(slices.Clone(p.Certainty.Reasons), func(reason string) bool { return reason == p.Undecided })
	// SetLevel appends the caveat about ignored settings last, but that caveat decides the level.
	if len(p.Certainty.Ignored) > 0 {
		slices.SortStableFunc(reasons, func(a, b string) int {
			return strings.Count(b, ignoresPrefix) - strings.Count(a, ignoresPrefix)
		})
	}
	return reasons
}

// EstimatesDisagree reports whether a difference between simulation and formulas has lowered the confidence.
func (p *Plan) EstimatesDisagree() bool {
	return slices.ContainsFunc(p.Differences, func(text string) bool { return slices.Contains(p.Certainty.Reasons, text) })
}
