package effect

import "cmp"

// Verdict is the former name of Outcome.
//
// Deprecated: Use Outcome.
type Verdict = Outcome

// normalised returns a with both Outcome and Verdict set, whichever of them it had.
func (a Answer) normalised() Answer {
	a.Outcome = cmp.Or(a.Outcome, a.Verdict)
	a.Verdict = a.Outcome
	return a
}
