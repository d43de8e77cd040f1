package report

import (
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// limitNotes says what limited a run, and has its one piece of advice.
func limitNotes(r *result.Result) (notes []Note) {
	b := r.BottleneckToMend()
	if b.Identified() {
		notes = append(notes, Note{Label: "Bottleneck", Text: asSentence(b.Label()) + " " + b.Evidence})
	}
	if b == nil || b.Advice == "" {
		return notes
	}

	if b.Identified() || len(b.Set) > 0 || r.Advice != nil {
		notes = append(notes, Note{Label: "Advice", Text: b.Advice, Code: table.SetFlags(b.Set)})
	}
	return notes
}

// predictionTable has the predicted figures beside the measured ones. It returns nil without a simulated change.
func predictionTable(a *result.Advice) *grid {
	if a == nil || a.Change == nil {
		return nil
	}

	g := &grid{Head: []string{"change", "figure", "measured", "predicted"}}
	for _, change := range []*result.Change{a.Change, a.Alternative} {
		if change == nil {
			continue
		}
		name := cell{Text: change.Text, Code: table.SetFlags(change.Set)}
		for _, f := range change.Figures {
			measured := table.Or(result.NotMeasured, f.Measured, func(x float64) string { return result.ValueText(f.Path, x) })
			predicted := cell{Text: f.PredictedText()}
			if f.IsWorse {
				predicted = cell{Text: predicted.Text + ", worse", Class: "bad"}
			}
			g.Rows = append(g.Rows, []cell{name, {Text: result.NameOf(f.Path)}, {Text: measured}, predicted})
			name = cell{}
		}
	}
	return g
}
