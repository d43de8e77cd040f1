package gate

import (
	"regexp"
	"slices"
	"strings"
)

// Parts is the text of a stored Answer, with each fact once. The released format of answer.json has
// only joined sentences, which repeat the reasons of the checks. This file alone takes them apart.
type Parts struct {
	Verdict string        // the first word of the headline
	Outcome string        // the profile's name, and what the verdict means
	Reasons []string      // the other clauses of the headline, without lists of message ids
	Checks  []CheckAnswer // Reason is cleared where the headline gives it
	Notes   []string      // except the notes about Checks, and about metrics that cannot be compared
}

// idClause matches the clauses in which the finding of a violation lists its messages.
var idClause = regexp.MustCompile("^(x-seq |first ids |run `spillway explain)")

// Parts splits the sentences that Report.Headline and Report.allNotes have joined.
func (a *Answer) Parts() Parts {
	verdict, rest, found := strings.Cut(a.Headline, "  ")
	if !found {
		verdict = noVerdict
		rest = a.Headline
	}
	clauses := strings.Split(rest, "; ")
	parts := Parts{
		Verdict: verdict,
		Outcome: clauses[0],
		Reasons: slices.DeleteFunc(clauses[1:], idClause.MatchString),
		Notes:   slices.Clone(a.Notes),
	}
	for _, c := range a.Checks {
		if strings.Contains(a.Headline, c.Reason) {
			c.Reason = ""
		}
		parts.Checks = append(parts.Checks, c)
		parts.dropNotesOn(c.Name)
	}
	if !a.isComparable() {
		for _, m := range a.Metrics {
			parts.dropNotesOn(m.Metric)
		}
	}
	return parts
}

func (p *Parts) dropNotesOn(check string) {
	p.Notes = slices.DeleteFunc(p.Notes, func(note string) bool { return strings.HasPrefix(note, check+" (") })
}
