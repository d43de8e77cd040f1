package gate

import (
	"cmp"
	"slices"

	"spillway/internal/result"
)

// This file finds the tables that a change has dropped or renamed.

// schemaOf returns a table in the schema of a side, or the zero value. Only the runs of --base have a schema.
func schemaOf(runs []*result.Result, table string) (found result.TableSchema) {
	for _, r := range runs {
		for _, t := range cmp.Or(r.Commits(), &result.Commits{}).Schema {
			if t.Name == table && found.Columns == nil {
				found = t
			}
		}
	}
	return found
}

// isDroppedFrom reports whether the outcome is a table that the candidate neither writes nor is known to have.
func (s *outcomeSamples) isDroppedFrom(candidate []*result.Result) bool {
	return s.kind == result.OutcomeTable && s.isGone() && schemaOf(candidate, s.name).Name == ""
}

// joinRenamed gives each dropped table the new one as its successor that has most of its columns, and at least half
// of all. A listed table that is the only one to replace another needs none. The successor gets its baseline.
func joinRenamed(all []*outcomeSamples, allA, allB []*result.Result) {
	gone := slices.DeleteFunc(slices.Clone(all), func(s *outcomeSamples) bool { return !s.isDroppedFrom(allB) })
	fresh := slices.DeleteFunc(slices.Clone(all), func(s *outcomeSamples) bool { return !s.withSidesSwapped().isDroppedFrom(allA) })
	replacesOne := countListed(gone) == 1 && countListed(fresh) == 1
	for _, old := range gone {
		likeness := func(s *outcomeSamples) float64 {
			if replacesOne && old.listed && s.listed {
				return 1
			}
			return sharedShare(schemaOf(allA, old.name).Columns, schemaOf(allB, s.name).Columns)
		}
		slices.SortStableFunc(fresh, func(a, b *outcomeSamples) int { return cmp.Compare(likeness(b), likeness(a)) })
		if len(fresh) > 0 && likeness(fresh[0]) >= 0.5 {
			old.successor = fresh[0].name
			fresh[0].baseline = old.baseline
			fresh = fresh[1:]
		}
	}
}

func countListed(all []*outcomeSamples) int {
	return len(slices.DeleteFunc(slices.Clone(all), func(s *outcomeSamples) bool { return !s.listed }))
}

// sharedShare returns the share of all words that both lists have.
func sharedShare(a, b []string) float64 {
	both := len(slices.DeleteFunc(slices.Clone(a), func(word string) bool { return !slices.Contains(b, word) }))
	return float64(both) / float64(max(1, len(a)+len(b)-both))
}

// successors returns the new name of each renamed table.
func successors(allA, allB []*result.Result) map[string]string {
	names := map[string]string{}
	for _, s := range collectOutcomes(allA, allB) {
		if s.successor != "" {
			names[s.name] = s.successor
		}
	}
	return names
}
