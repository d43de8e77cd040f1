package writes

import (
	"slices"
	"testing"

	"spillway/internal/validate/rows"
)

func TestAnonymousCounters_moveInOneDirection(t *testing.T) {
	t.Parallel()
	tally := NewTally(&rows.Rules{Effects: []string{"totals"}, Ignore: []string{"totals.ignored"}}, nil)
	for column, values := range map[string][]string{
		"up": {"1", "2", "5"}, "down": {"9", "8.5", "7"}, "overwritten": {"4", "9", "2", "3"}, "text": {"a", "b"}, "ignored": {"1", "2"},
	} {
		for i := range values[1:] {
			before, after := rows.Row{{Column: column, Text: values[i]}}, rows.Row{{Column: column, Text: values[i+1]}}
			tally.Changes = append(tally.Changes, rows.Change{Table: "totals", Old: before, New: after, Updated: []string{column}})
		}
	}
	if got := tally.anonymousCounters(); !slices.Equal(got, []string{"totals.down", "totals.up"}) {
		t.Errorf("got %v", got)
	}
	tally.Named[0] = &Span{}
	if got := tally.anonymousCounters(); got != nil {
		t.Errorf("although a commit names a message: %v", got)
	}
}
