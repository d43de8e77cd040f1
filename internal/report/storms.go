package report

import (
	"cmp"
	"slices"

	"spillway/internal/report/table"
	"spillway/internal/result"
)

// stormTable has a row for each fault, with the retry storm that it caused.
type stormTable struct {
	Head       []row // name and definition of each column after the first
	Rows       []row
	Unmeasured string // names the columns that no fault has
}

// stormColumns are the columns of a stormTable. Each definition is a label in
// docs/reference/measurement.md.
var stormColumns = []struct {
	name, definition string
	text             func(*result.Storm) string
}{
	{"outcome", "stable", func(s *result.Storm) string { return cmp.Or(s.Outcome, result.NotMeasured) }},
	{"recovery", "recovery_seconds", func(s *result.Storm) string { return table.Or(noValue, s.RecoverySeconds, result.DurationText) }},
	{"deliveries per message", "Amplification and retry storms", func(s *result.Storm) string { return optionalNumber(s.Amplification) }},
	{"arrivals/s before", "baseline_per_second", func(s *result.Storm) string { return optionalNumber(s.BaselinePerSecond) }},
	{"retry storm size, returns/s", "smoothed_per_second", func(s *result.Storm) string { return optionalNumber(s.ShownPeak()) }},
	{"peak / mean retry rate", "synchronisation", func(s *result.Storm) string { return optionalNumber(s.Synchronisation) }},
	{"peak in retry tiers", "debt_max", func(s *result.Storm) string { return optionalNumber(s.DebtMax) }},
	{"messages above capacity", "area_messages", func(s *result.Storm) string { return optionalNumber(s.AreaMessages) }},
}

// stormsOf returns the table of a run's faults, or nil if it had none.
func stormsOf(r *result.Result) *stormTable {
	if len(r.Faults) == 0 {
		return nil
	}
	t := &stormTable{Head: []row{{Name: "when"}}}
	for _, f := range r.Faults {
		t.Rows = append(t.Rows, row{Name: f.Name(), Cells: []string{result.DurationText(f.StartSeconds) + " to " + result.DurationText(f.EndSeconds)}})
	}
	var missing []string
	for _, c := range stormColumns {
		var texts []string
		for _, f := range r.Faults {
			texts = append(texts, c.text(cmp.Or(f.Storm, &result.Storm{Outcome: "no retries"})))
		}
		if !slices.ContainsFunc(texts, func(text string) bool { return text != result.NotMeasured }) {
			missing = append(missing, c.name)
			continue
		}
		t.Head = append(t.Head, row{Name: c.name, Anchor: definitionID(c.definition)})
		for i, text := range texts {
			t.Rows[i].Cells = append(t.Rows[i].Cells, text)
		}
	}
	t.Unmeasured = notMeasuredSentence(missing)
	return t
}
