package terminal

import (
	"io"

	"spillway/internal/analysis/plan"
	"spillway/internal/report/table"
)

// PredictionScreen returns the answer of plan --predict that fits a screen.
func PredictionScreen(p *plan.Prediction) Screen {
	s := Screen{Verdict: "PREDICTED", Headline: p.Headline}
	for _, row := range table.Prediction(p) {
		s.Fields = append(s.Fields, Field{Label: row[0], Text: row[1], Lines: 2})
	}
	return s
}

// Prediction writes every predicted metric with its path.
func Prediction(w io.Writer, p *plan.Prediction) error {
	writer := &planWriter{}
	for _, m := range p.Measures {
		unsure := ""
		if m.Unsure != "" && len(p.Ignored) == 0 {
			unsure = "  (uncertain: " + m.Unsure + ")"
		}
		writer.line("%-44s %s%s", m.Path, m.Text(), unsure)
	}
	for _, ignored := range p.Ignored {
		writer.line("the model ignores %s", ignored)
	}
	_, err := io.WriteString(w, writer.String())
	return err
}
