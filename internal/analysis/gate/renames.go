package gate

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"spillway/internal/result"
)

// This file finds the tables that a change has dropped or renamed.

// schemaOf returns the columns of each table of a side. Only the runs of --base have them.
func schemaOf(runs []*result.Result) map[string][]string {
	tables := map[string][]string{}
	for _, r := range runs {
		for _, t := range cmp.Or(r.Commits(), &result.Commits{}).Schema {
			tables[t.Name] = t.Columns
		}
	}
	return tables
}

// isMissingFrom reports whether the outcome is a table that the candidate neither writes nor is known to have.
func (s *outcomeSamples) isMissingFrom(schema map[string][]string) bool {
	_, exists := schema[s.name]
	return s.kind == result.OutcomeTable && s.isGone() && !exists
}

// likeness scores how well the columns of a new table (now) match those of a missing table (was). A successor
// needs minLikeness, which a table that keeps all old columns always reaches.
func likeness(was, now []string) float64 {
	if keepsAll := len(was) > 0 && !slices.ContainsFunc(was, func(column string) bool { return !slices.Contains(now, column) }); keepsAll {
		return minLikeness + jaccardIndex(was, now)
	}
	return jaccardIndex(was, now)
}

const minLikeness = 0.5

// joinRenamed matches each table that is gone with the new table that is most like it, its successor. The
// successor inherits the old table's baseline samples, so that the two are compared. If exactly one listed table
// is gone and exactly one is new, they match whatever their columns.
//
// It also marks an old table as dropped if no new table in the schema is like it, even one that no message writes.
func joinRenamed(all []*outcomeSamples, allA, allB []*result.Result) {
	was := schemaOf(allA)
	now := schemaOf(allB)
	gone := slices.DeleteFunc(slices.Clone(all), func(s *outcomeSamples) bool { return !s.isMissingFrom(now) })
	fresh := slices.DeleteFunc(slices.Clone(all), func(s *outcomeSamples) bool { return !s.withSidesSwapped().isMissingFrom(was) })
	replacesOne := countListed(gone) == 1 && countListed(fresh) == 1
	for _, old := range gone {
		score := func(s *outcomeSamples) float64 {
			if replacesOne && old.listed && s.listed {
				return math.Inf(1)
			}
			return likeness(was[old.name], now[s.name])
		}
		slices.SortStableFunc(fresh, func(a, b *outcomeSamples) int { return cmp.Compare(score(b), score(a)) })
		if len(fresh) > 0 && score(fresh[0]) >= minLikeness {
			old.successor = fresh[0].name
			fresh[0].baseline = old.baseline
			fresh = fresh[1:]
		}
		old.isDropped = !slices.ContainsFunc(slices.Collect(maps.Keys(now)), func(name string) bool {
			return was[name] == nil && likeness(was[old.name], now[name]) >= minLikeness
		})
	}
}

func countListed(all []*outcomeSamples) int {
	return len(slices.DeleteFunc(slices.Clone(all), func(s *outcomeSamples) bool { return !s.listed }))
}

// jaccardIndex returns the number of words in both lists, divided by the number of words in either.
func jaccardIndex(a, b []string) float64 {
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
