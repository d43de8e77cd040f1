package plan

import (
	"cmp"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// This file has the plans that consist of one plan for each scenario.

// IsMissed reports whether the verdict is MISSED.
func (p *Plan) IsMissed() bool { return !p.Met && p.Undecided == "" }

// ScenarioNames returns those of the scenarios for which a condition holds.
func (p *Plan) ScenarioNames(holds func(*Plan) bool) (names []string) {
	for _, s := range p.Scenarios {
		if holds(s) {
			names = append(names, s.Name)
		}
	}
	return names
}

// Combine takes the verdict and the confidence from the scenarios. It is called again once runs have verified them.
func (p *Plan) Combine() {
	p.Certainty = p.Scenarios[0].Certainty
	p.Certainty.Reasons = []string{}
	p.Misses = []string{}
	p.Undecided = ""
	p.UntestedRate = 0

	for _, s := range p.Scenarios {
		for _, miss := range s.Misses {
			p.Misses = append(p.Misses, s.Name+": "+miss)
		}
		if s.Undecided != "" {
			p.Undecided = cmp.Or(p.Undecided, s.Name+": "+s.Undecided)
		}

		p.Unverified = cmp.Or(p.Unverified, s.Unverified)
		p.UntestedRate = max(p.UntestedRate, s.UntestedRate)
		p.Certainty.include(&s.Certainty, s.Undecided)
	}

	if slices.ContainsFunc(p.Scenarios, (*Plan).IsMissed) {
		p.Undecided = ""
	}
	p.Met = len(p.Misses) == 0 && p.Undecided == ""
}

// include adds the caveats of a part, other than the reason why it is undecided, and takes its level if that is lower.
func (c *Certainty) include(part *Certainty, undecided string) {
	levels := []string{Good, Fair, Poor}
	c.Level = levels[max(0, slices.Index(levels, c.Level), slices.Index(levels, part.Level))]
	for _, reason := range part.Reasons {
		if reason != undecided && !slices.Contains(c.Reasons, reason) {
			c.Reasons = append(c.Reasons, reason)
		}
	}
}

// missesFigure reports whether an objective is missed, or the outage parks messages.
func (p *Plan) missesFigure() bool {
	return slices.ContainsFunc(p.Objectives, result.ThresholdOutcome.IsMissed) || result.OrZero(p.Simulated.Parked) > 0
}

// Cause returns the misses that say more than an objective's figure, or else those.
func (p *Plan) Cause() string {
	return cmp.Or(format.Clauses(p.OtherMisses()...), format.Clauses(p.Misses...))
}
