package result

import (
	"cmp"
	"math"

	"spillway/internal/profile"
)

// This file has the one rule by which every command judges an objective, for measured and for predicted figures.

// Figure is what is known of a measure: it is between Low and High. The zero value is no knowledge.
type Figure struct {
	Low, High float64 // High is infinite without an upper bound; so is Low for what never happens
	OpenBy    string  // why the bounds differ; see ThresholdOutcome.UndecidedBy

	isKnown bool
}

// Exactly returns the figure of a value. It is no knowledge for nil.
func Exactly(x *float64) Figure {
	if x == nil {
		return Figure{}
	}
	return Between(*x, *x, "")
}

// Between returns a figure with two bounds.
func Between(low, high float64, openBy string) Figure {
	return Figure{Low: low, High: high, OpenBy: openBy, isKnown: true}
}

// AtLeast returns a figure without an upper bound.
func AtLeast(low float64, openBy string) Figure { return Between(low, math.Inf(1), openBy) }

// The reasons for an unknown outcome, besides CodeTooFewSamples and CodeInterrupted.
const (
	ByRecovery    = ""             // the load ended before the recovery
	ByShortening  = "shortened"    // the full retry delays and faults might give either outcome
	ByNotMeasured = "not-measured" // there is no value
	ByUnfinished  = "unfinished"   // messages were unfinished when the run ended
)

// Judge decides an objective. It is met if every value within the figure's bounds meets it, missed if none does, and
// otherwise unknown.
func Judge(t profile.Threshold, f Figure) ThresholdOutcome {
	out := ThresholdOutcome{Expression: t.Text}
	if !f.isKnown {
		return out.leftOpen(cmp.Or(f.OpenBy, ByNotMeasured))
	}

	out.OK = t.Holds(f.Low) && t.Holds(f.High)
	if isBounded := !math.IsInf(f.High, 1); isBounded && (f.Low == f.High || out.OK) {
		out.Observed = &f.High
	} else {
		out.AtLeast = Number(f.Low)
		out.Never = out.AtLeast == nil
	}

	limitIsWithin := f.Low < t.Value && t.Value < f.High
	if mayHold := t.Holds(f.Low) || t.Holds(f.High) || limitIsWithin; mayHold && !out.OK {
		return out.leftOpen(f.OpenBy)
	}
	return out
}

// ThresholdOutcome is one threshold and what was observed.
type ThresholdOutcome struct {
	Expression string   `json:"expression"`
	Observed   *float64 `json:"observed"` // the value, or the upper bound by which it is met; null otherwise
	OK         bool     `json:"ok"`
	Word       string   `json:"observed_word"` // for a threshold on a retry storm's outcome, that outcome; "" without one

	AtLeast     *float64 `json:"at_least,omitempty"`     // the lower bound, if Observed is null
	Never       bool     `json:"never,omitempty"`        // messages that were parked, shed or lost reach it; both values are then null
	LeftOut     int64    `json:"left_out,omitempty"`     // see Unhandled.Allowed
	Undecided   bool     `json:"undecided,omitempty"`    // unknown: neither met nor missed; OK is then false
	UndecidedBy string   `json:"undecided_by,omitempty"` // CodeTooFewSamples, CodeInterrupted or a By* constant
}

func (t ThresholdOutcome) leftOpen(by string) ThresholdOutcome {
	t.OK = false
	t.Undecided = true
	t.UndecidedBy = by
	return t
}

// IsMissed reports whether the threshold is known to be missed.
func (t ThresholdOutcome) IsMissed() bool { return !t.OK && !t.Undecided }

// Status returns "met", "missed" or "undecided".
func (t ThresholdOutcome) Status() string {
	switch {
	case t.OK:
		return "met"
	case t.Undecided:
		return "undecided"
	default:
		return "missed"
	}
}

const beyondAnyLimit = "beyond any limit"

// Text returns what was observed, in the unit of the threshold; "" when there were no samples.
func (t ThresholdOutcome) Text() string {
	switch {
	case t.Never:
		return beyondAnyLimit
	case t.AtLeast != nil:
		return "more than " + DurationText(*t.AtLeast)
	case t.Observed != nil:
		return ValueText(t.Expression, *t.Observed)
	default:
		return t.Word
	}
}

// WhyUndecided returns the reason for an unknown outcome.
func (t ThresholdOutcome) WhyUndecided() string {
	return map[string]string{
		ByRecovery:        "the load ended before the recovery",
		ByNotMeasured:     "a value was " + NotMeasured,
		ByShortening:      "the shortened run does not show the time in production",
		ByUnfinished:      "messages were still unfinished",
		CodeTooFewSamples: "there were too few samples for a percentile",
		CodeInterrupted:   "the run was interrupted",
	}[t.UndecidedBy]
}

// UndecidedText says which threshold is undecided, and why.
func (t ThresholdOutcome) UndecidedText() string {
	return "threshold " + t.Expression + " is undecided: " + t.WhyUndecided()
}
