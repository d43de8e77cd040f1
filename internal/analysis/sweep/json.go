package sweep

import (
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"

	"spillway/internal/input/textfile"
)

// ErrNotReport is returned by Read for JSON whose parts do not fit together.
var ErrNotReport = errors.New("not the report of a sweep")

// Read decodes what Report.JSON wrote. The report can be printed again, but has no runs. Read checks the lengths
// and indices that printing relies on, and returns ErrNotReport or an error of the decoder.
func Read(data []byte) (*Report, error) {
	r := &Report{}
	if err := textfile.JSON(data, r); err != nil {
		return nil, err
	}
	if len(r.Axes) == 0 || len(r.Rows) == 0 || len(r.Rows) > MaxCells || slices.ContainsFunc(r.Rows, r.isMalformedRow) {
		return nil, ErrNotReport
	}
	if slices.ContainsFunc(r.Adjusted, func(a Adjusted) bool { return len(a.Values) != len(r.Rows) }) {
		return nil, ErrNotReport
	}
	if slices.ContainsFunc(r.Limited, func(m LimitedMetric) bool {
		return len(m.Medians) != len(r.Rows) || (m.Outcomes != nil && len(m.Outcomes) != len(r.Rows))
	}) {
		return nil, ErrNotReport
	}

	r.markCosts()
	// How far each cell is behind the best is not stored, since it follows from the medians.
	for _, group := range r.grid().groupRows(IsCondition) {
		r.grid().computeRegrets(group)
	}
	if r.Choice != nil && !r.hasValidFinalists() {
		return nil, ErrNotReport
	}
	return r, nil
}

// markCosts restores which objectives are costs, which is not stored.
func (r *Report) markCosts() {
	for k := range r.Objectives {
		o := &r.Objectives[k]
		o.cost = slices.ContainsFunc(Objectives(), func(known Objective) bool { return known.Path == o.Path && known.cost })
	}
}

// isMalformedRow reports whether a row does not match the axes, the objectives or the first row.
func (r *Report) isMalformedRow(row Row) bool {
	wrongLength := len(row.Cell) != len(r.Axes) || len(row.Medians) != len(r.Objectives) || len(row.Measures) != len(r.Measures)
	eligibleWithoutData := row.Eligible && slices.Contains(row.Medians, nil)
	if wrongLength || eligibleWithoutData {
		return true
	}
	for axis, v := range row.Cell {
		if v < 0 || v >= len(r.Axes[axis].Values) {
			return true
		}
	}
	// Either all rows have retry metrics, or none has.
	return (row.Retries == nil) != (r.Rows[0].Retries == nil)
}

// hasValidFinalists reports whether the indices in r.Choice, which holds the two best cells and the
// result of their final, refer to eligible settings and to an objective.
func (r *Report) hasValidFinalists() bool {
	choice := r.Choice
	cells := choice.Finalists()
	for _, capacity := range choice.Capacities {
		cells = append(cells, capacity.Cell)
	}
	isIneligible := func(cell int) bool { return r.grid().optionOf(cell) == nil } // also true for an index out of range
	if slices.ContainsFunc(cells, isIneligible) {
		return false
	}
	if choice.RunnerUp == nil { // a single setting has no final
		return choice.Final == nil && choice.Capacities == nil
	}
	if tie := choice.Tie(); tie != nil && !slices.Contains(choice.Finalists(), tie.Winner) {
		return false
	}
	return choice.By >= 0 && choice.By < len(r.Objectives)
}

// storedReport is the JSON form of a report, with its decision.
type storedReport struct {
	*Report
	Decision    Decision          `json:"outcome"`
	Recommended map[string]string `json:"recommended"` // settings; null when there is nothing to recommend
}

// Stored returns the value of answer.json.
func (r *Report) Stored() any {
	decision, cell := r.Decision()
	stored := storedReport{Report: r, Decision: decision}
	if decision == Recommended {
		stored.Recommended = map[string]string{}
		for _, setting := range r.Settings(cell) {
			key, value, _ := strings.Cut(setting, "=")
			stored.Recommended[key] = value
		}
	}
	return stored
}

// JSON writes the report as JSON.
func (r *Report) JSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(r.Stored())
}
