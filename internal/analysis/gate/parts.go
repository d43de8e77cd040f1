package gate

import (
	"slices"
	"strings"

	"spillway/internal/result"
)

// Parts has the text of an Answer with each fact once. Its Headline and Notes repeat the reasons of the checks.
type Parts struct {
	Verdict string   `json:"verdict"`       // the first word of the headline
	Outcome string   `json:"outcome"`       // the profile's name, and what the verdict means
	Reasons []string `json:"reasons"`       // the rest of the headline
	Stated  []string `json:"stated_checks"` // the names of the checks whose reason is among them
	Notes   []string `json:"notes"`         // except those about Answer.Checks, and about metrics that cannot be compared
}

func (r *Report) parts() Parts {
	word, outcome := r.Verdict()
	isJudgedMetric := func(c *Check) bool { return c.isMetric() && r.Comparable() }
	parts := Parts{
		Verdict: word,
		Outcome: result.Joined(": ", r.Name, outcome),
		Reasons: []string{},
		Stated:  []string{},
		Notes:   append([]string{}, r.notesOn(isJudgedMetric)...),
	}
	if outcome == "" {
		return parts
	}

	reasons, stated := r.headlineReasons()
	parts.Reasons = append(parts.Reasons, reasons...)
	for _, clause := range append([]string{r.NewFindingsClause()}, r.limitClauses()...) {
		if clause != "" {
			parts.Reasons = append(parts.Reasons, strings.TrimPrefix(clause, "; "))
		}
	}

	for _, c := range r.Checks {
		if !c.isMetric() && slices.Contains(stated, c.Text()) {
			parts.Stated = append(parts.Stated, c.Name)
		}
	}
	return parts
}

// ChecksBesideHeadline returns the checks, without the reasons that the headline gives.
func (a *Answer) ChecksBesideHeadline() []CheckAnswer {
	checks := slices.Clone(a.Checks)
	for i := range checks {
		if slices.Contains(a.Parts.Stated, checks[i].Name) {
			checks[i].Reason = ""
		}
	}
	return checks
}
