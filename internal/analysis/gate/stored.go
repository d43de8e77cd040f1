package gate

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// This file reads the answers that releases up to 5b187662 have stored. Those have no Parts, only a finished Headline
// and Notes, so their Parts are recovered from the text. The wording of those releases cannot change any more, and
// nothing here has to follow that of later ones, which store their Parts.

// UnmarshalJSON reads the answer of any release.
func (a *Answer) UnmarshalJSON(data []byte) error {
	type plain Answer // the same fields without this method, to avoid recursion
	if err := json.Unmarshal(data, (*plain)(a)); err != nil {
		return err
	}

	if isOldAnswer := a.Parts.Verdict == ""; isOldAnswer {
		a.Parts = a.partsOfOldAnswer()
	}
	return nil
}

// partsOfOldAnswer recovers the Parts of an answer that was stored without them.
func (a *Answer) partsOfOldAnswer() Parts {
	parts := splitOldHeadline(a.Headline)
	parts.Notes = slices.DeleteFunc(slices.Clone(a.Notes), a.isRedundantOldNote)

	for _, c := range a.Checks {
		if strings.Contains(a.Headline, c.Reason) {
			parts.Stated = append(parts.Stated, c.Name)
		}
	}
	return parts
}

// oldMessageListClause matches the clauses in which the finding of a violation lists its messages. They are no reasons.
var oldMessageListClause = regexp.MustCompile("^(x-seq |first ids |run `spillway explain)")

// splitOldHeadline splits a headline of the form "VERDICT  outcome; reason; reason". The verdict may be missing.
func splitOldHeadline(headline string) Parts {
	verdict, rest, hasVerdict := strings.Cut(headline, "  ")
	if !hasVerdict {
		verdict = noVerdict
		rest = headline
	}

	clauses := strings.Split(rest, "; ")
	return Parts{
		Verdict: verdict,
		Outcome: clauses[0],
		Reasons: slices.DeleteFunc(clauses[1:], oldMessageListClause.MatchString),
	}
}

// isRedundantOldNote reports whether Parts.Notes leaves out a note: one about a check, or about a metric of sides that
// cannot be compared. Such a note starts with that name and an opening parenthesis.
func (a *Answer) isRedundantOldNote(note string) bool {
	isAbout := func(name string) bool { return strings.HasPrefix(note, name+" (") }
	isAboutCheck := slices.ContainsFunc(a.Checks, func(c CheckAnswer) bool { return isAbout(c.Name) })
	isAboutMetric := slices.ContainsFunc(a.Metrics, func(m MetricAnswer) bool { return isAbout(m.Metric) })
	return isAboutCheck || (isAboutMetric && !a.isComparable())
}
