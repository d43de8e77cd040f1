package sample

import (
	"testing"

	"spillway/internal/validate/rows"
)

func TestProbe_CollidesIn(t *testing.T) {
	t.Parallel()
	first := func() *rows.Run {
		return inserted("sku text s1 unique", "ref text r1", "sum integer 1", "at timestamptz now")
	}
	row := rows.Row{{Column: "ref", Text: "r2", Names: true}}
	update := func(columns ...string) rows.Change {
		return rows.Change{Table: "t", Old: row, New: row, Updated: columns}
	}
	insert := rows.Change{Table: "t", New: row}
	other := rows.Change{Table: "log", New: row}
	for name, tt := range map[string]struct {
		second          []rows.Change
		effects         []string
		hasErrors, want bool
	}{
		"an upsert that replaces the key":     {second: []rows.Change{update("ref", "at")}, want: true},
		"and the rows of its items":           {second: []rows.Change{update("ref"), {Table: "t", Old: row}, insert}, want: true},
		"a refused effect that is recorded":   {second: []rows.Change{other}, effects: []string{"t"}, hasErrors: true, want: true},
		"an upsert that adds to a sum":        {second: []rows.Change{update("ref", "sum")}},
		"a last value beside a history":       {second: []rows.Change{update("ref"), other}},
		"an expected error before the effect": {second: []rows.Change{insert}, effects: []string{"t"}, hasErrors: true},
		"an effect that may be late":          {second: []rows.Change{other}, effects: []string{"t"}},
		"a sample whose effect was late":      {effects: []string{"bills"}, hasErrors: true},
	} {
		run := first()
		run.Changes = append(run.Changes, tt.second...)
		probe := NewProbe(keep(`{"sku": "s1", "ref": "r1"}`, `{"sku": "s1", "ref": "r{{seq}}"}`), first(), nil)
		if got := probe.CollidesIn(run, tt.effects, tt.hasErrors); got != tt.want {
			t.Errorf("%s: %t, want %t", name, got, tt.want)
		}
	}
}
