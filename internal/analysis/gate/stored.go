package gate

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// This file opens the answers of the releases up to 5b187662, which have no Parts. It knows their wording, and need not
// follow that of later ones.

// UnmarshalJSON reads the answer of any release.
func (a *Answer) UnmarshalJSON(data []byte) error {
	type plain Answer // the same fields without this method, to avoid recursion
	if err := json.Unmarshal(data, (*plain)(a)); err != nil {
		return err
	}

	if a.Parts.Verdict == "" {
		a.Parts = a.splitStoredSentences()
	}
	return nil
}

// storedIDClause matches the clauses in which the finding of a violation lists its messages.
var storedIDClause = regexp.MustCompile("^(x-seq |first ids |run `spillway explain)")

func (a *Answer) splitStoredSentences() Parts {
	verdict, rest, found := strings.Cut(a.Headline, "  ")
	if !found {
		verdict = noVerdict
		rest = a.Headline
	}
	clauses := strings.Split(rest, "; ")
	parts := Parts{
		Verdict: verdict,
		Outcome: clauses[0],
		Reasons: slices.DeleteFunc(clauses[1:], storedIDClause.MatchString),
		Notes:   slices.Clone(a.Notes),
	}

	for _, c := range a.Checks {
		if strings.Contains(a.Headline, c.Reason) {
			parts.Stated = append(parts.Stated, c.Name)
		}
		parts.dropStoredNotesOn(c.Name)
	}
	if !a.isComparable() {
		for _, m := range a.Metrics {
			parts.dropStoredNotesOn(m.Metric)
		}
	}
	return parts
}

func (p *Parts) dropStoredNotesOn(check string) {
	p.Notes = slices.DeleteFunc(p.Notes, func(note string) bool { return strings.HasPrefix(note, check+" (") })
}
