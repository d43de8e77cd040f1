package gatedoc

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/gate"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// scenariosTable has the verdict and the headroom of each side, those that the change does not meet first.
func scenariosTable(scenarios []gate.Scenario) document.Table {
	t := document.Table{Importance: document.Important, Head: []string{"scenario", "baseline", "headroom", "candidate", "headroom", "edit"}}
	ranks := []string{gate.Unsure, gate.Missed}
	byRank := func(s gate.Scenario) int { return -slices.Index(ranks, cmp.Or(s.Change.Verdict, s.Base.Verdict)) }
	for _, s := range slices.SortedStableFunc(slices.Values(scenarios), func(a, b gate.Scenario) int { return byRank(a) - byRank(b) }) {
		change := &s.Change
		if s.Edit == gate.Added {
			change = s.Edited
		}
		if change != nil && change.Verdict != "" {
			t.Rows = append(t.Rows, slices.Concat(document.Cells(s.Name), sideCells(&s, &s.Base), sideCells(&s, change), document.Cells(string(s.Edit))))
		}
	}
	return t.WithoutEmptyColumns()
}

func sideCells(s *gate.Scenario, side *gate.ScenarioSide) []document.Cell {
	tone := words.ToneOf(result.ThresholdOutcome{OK: side.Verdict == gate.Met, Undecided: side.Verdict == gate.Unsure})
	headroom := words.Or("", side.Headroom, func(factor float64) string { return words.Headroom(factor, s.OutageSeconds) })
	return []document.Cell{{Text: strings.ToLower(side.Verdict), Tone: tone}, {Text: headroom}}
}

func editClause(scenarios []gate.Scenario, edit gate.Edit, start string) string {
	var names []string
	for _, s := range scenarios {
		if s.Edit == edit {
			names = append(names, "scenario "+s.Name)
		}
	}
	return listAfter(start, format.TruncatedList(names))
}

// simulatedTexts gives the figures that are known for both sides. s may be nil.
func simulatedTexts(s *gate.Simulated) (texts []string) {
	if s == nil {
		return nil
	}

	if s.Base.Capacity != nil && s.Change.Capacity != nil {
		texts = append(texts, "a capacity of "+format.Rate(*s.Change.Capacity)+", and in the baseline "+format.Rate(*s.Base.Capacity))
	}
	if s.Base.OutageSeconds != nil && s.Change.OutageSeconds != nil {
		texts = append(texts, "no parking in an outage of "+outageText(&s.Change)+", and in the baseline "+outageText(&s.Base))
	}
	return texts
}

func outageText(s *gate.SimulatedSide) string {
	if s.IsAtLeast {
		return result.DurationText(*s.OutageSeconds) + " or more"
	}
	return result.DurationText(*s.OutageSeconds)
}
