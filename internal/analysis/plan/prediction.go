package plan

import (
	"slices"

	"spillway/internal/result"
)

// PredictCommand is the Command of a Prediction.
const PredictCommand = "predict"

// Prediction is the answer of plan --predict: what a run of a profile would measure.
type Prediction struct {
	Command        string    `json:"command"`
	Headline       string    `json:"headline"`
	Measures       []Measure `json:"measures"`
	ConfirmSeconds float64   `json:"confirm_p50_seconds"` // from the runs; confirms are not simulated
	Ignored        []string  `json:"ignored"`             // settings and faults that are not modelled
	Timeline       []Moment  `json:"timeline"`
}

// Measure returns the metric at a path, and whether it has a value.
func (p *Prediction) Measure(path string) (Measure, bool) {
	i := slices.IndexFunc(p.Measures, func(m Measure) bool { return m.Path == path })
	if i < 0 {
		return Measure{}, false
	}
	return p.Measures[i], true
}

// Measure is one predicted metric. Least and Greatest are its range over the simulated runs. Both
// are null if only one run was simulated, and Greatest is null if the metric is the time to an
// event that may never happen, such as a recovery.
type Measure struct {
	Path     string   `json:"path"` // path in result.json
	Value    float64  `json:"value"`
	Least    *float64 `json:"least"`
	Greatest *float64 `json:"greatest"`
	Unsure   string   `json:"unsure"` // why a run may differ from Value by more than 15 %; "" if no reason is known
}

// Range returns the range to report. Both ends equal Value unless the runs vary by more than 15 %.
// The upper end is infinite for an event that may never happen.
func (m Measure) Range() (from, to float64) { return ReportedRange(m.Value, m.Least, m.Greatest) }

// Text formats the range with its unit.
func (m Measure) Text() string {
	from, to := m.Range()
	return RangeText(from, to, func(x float64) string { return result.ValueText(m.Path, x) })
}
