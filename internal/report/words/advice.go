package words

import (
	"spillway/internal/report/document"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// Bottleneck returns the label of a bottleneck, or document.NoValue for nil.
func Bottleneck(b *result.Bottleneck) string {
	if b == nil {
		return document.NoValue
	}
	return b.Label()
}

// Prediction has the figures that advice predicts, beside the measured ones. It is empty without a simulated change.
func Prediction(a *result.Advice) document.Table {
	table := document.Table{Head: []string{"change", "figure", "measured", "predicted"}}
	if a == nil || a.Change == nil {
		return table
	}

	for _, change := range []*result.Change{a.Change, a.Alternative} {
		if change == nil {
			continue
		}
		name := document.Cell{Text: change.Text, Code: SetFlags(change.Set), IsProse: true}
		for _, f := range change.Figures {
			measured := Or(result.NotMeasured, f.Measured, func(x float64) string { return result.ValueText(f.Path, x) })
			predicted := document.Cell{Text: describe.Predicted(f)}
			if f.IsWorse {
				predicted = document.Cell{Text: predicted.Text + ", worse", Tone: document.Bad}
			}
			table.Rows = append(table.Rows, []document.Cell{name, {Text: result.NameOf(f.Path)}, {Text: measured}, predicted})
			name = document.Cell{}
		}
	}
	return table
}
