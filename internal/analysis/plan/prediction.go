package plan

import (
	"slices"

	"spillway/internal/model"
)

// PredictCommand is the Command of a Prediction.
const PredictCommand = "predict"

// Prediction is the answer of plan --predict: what a run of a profile would measure.
type Prediction struct {
	Command        string          `json:"command"`
	Headline       string          `json:"headline"`
	Measures       []model.Measure `json:"measures"`
	ConfirmSeconds float64         `json:"confirm_p50_seconds"` // from the runs; confirms are not simulated
	Ignored        []string        `json:"ignored"`             // settings and faults that are not modelled
	Timeline       []Moment        `json:"timeline"`
}

// Measure returns the metric at a path, and whether it has a value.
func (p *Prediction) Measure(path string) (model.Measure, bool) {
	i := slices.IndexFunc(p.Measures, func(m model.Measure) bool { return m.Path == path })
	if i < 0 {
		return model.Measure{}, false
	}
	return p.Measures[i], true
}
