package sweep

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"

	"spillway/internal/input/textfile"
)

// ErrNotReport is returned by Read for JSON whose parts do not fit together.
var ErrNotReport = errors.New("not the report of a sweep")

// Read decodes what Report.JSON wrote, as far as its full text needs it. It returns ErrNotReport or
// an error of the decoder.
func Read(data []byte) (*Report, error) {
	r := &Report{lacksGivenUp: !bytes.Contains(data, []byte(`"given_up"`))}
	if err := textfile.JSON(data, r); err != nil {
		return nil, err
	}
	if len(r.Rows) == 0 || len(r.Rows) > MaxCells || slices.ContainsFunc(r.Rows, r.isMalformedRow) {
		return nil, ErrNotReport
	}
	if slices.ContainsFunc(r.Adjusted, func(a Adjusted) bool { return len(a.Values) != len(r.Rows) }) {
		return nil, ErrNotReport
	}
	for _, group := range r.groupRows(IsCondition) {
		r.computeRegrets(group)
	}
	if r.Choice != nil && !r.choiceFits() {
		return nil, ErrNotReport
	}
	return r, nil
}

// isMalformedRow reports whether a row does not match the axes, the objectives or the first row.
func (r *Report) isMalformedRow(row Row) bool {
	wrongLength := len(row.Cell) != len(r.Axes) || len(row.Medians) != len(r.Objectives) || len(row.Measures) != len(r.Measures)
	if wrongLength || row.Eligible && slices.Contains(row.Medians, nil) {
		return true
	}
	for axis, v := range row.Cell {
		if v < 0 || v >= len(r.Axes[axis].Values) {
			return true
		}
	}
	return (row.Retries == nil) != (r.Rows[0].Retries == nil)
}

// choiceFits reports whether the choice refers to eligible settings and to an objective.
func (r *Report) choiceFits() bool {
	choice := r.Choice
	switch {
	case r.optionOf(choice.Best) == nil,
		slices.ContainsFunc(choice.Capacities, func(c Capacity) bool { return r.optionOf(c.Cell) == nil }):
		return false
	case choice.RunnerUp == nil:
		return choice.Final == nil && choice.Capacities == nil
	case choice.Final != nil && choice.Final.Tie != nil && choice.Final.Tie.Cheaper != choice.Best && choice.Final.Tie.Cheaper != *choice.RunnerUp:
		return false
	default:
		return r.optionOf(*choice.RunnerUp) != nil && choice.By >= 0 && choice.By < len(r.Objectives)
	}
}

// answer is the JSON form of a report, with its outcome.
type answer struct {
	*Report
	Outcome     Decision          `json:"outcome"`
	Recommended map[string]string `json:"recommended"` // settings; null when there is nothing to recommend
}

// JSON writes the report as JSON.
func (r *Report) JSON(w io.Writer) error {
	a := answer{Report: r}
	var cell int
	a.Outcome, cell = r.Decision()
	if a.Outcome == Recommended {
		a.Recommended = map[string]string{}
		for _, setting := range r.Settings(cell) {
			key, value, _ := strings.Cut(setting, "=")
			a.Recommended[key] = value
		}
	}
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(a)
}
