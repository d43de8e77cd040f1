package compare

import (
	"cmp"
	"path/filepath"

	"spillway/internal/analysis/series"
	"spillway/internal/result"
)

// Answer is the output of `compare --json` and the content of answer.json.
type Answer struct {
	Command     string    `json:"command"`     // "compare"
	Comparisons []Summary `json:"comparisons"` // the first side compared with each of the others
	Next        string    `json:"next"`        // suggested command; may be empty
	NextWhy     string    `json:"next_why"`    // when or why to run Next

	Reused series.Reused `json:"reused,omitzero"`
}

// Summary is the JSON form of a Comparison.
type Summary struct {
	Headline  string       `json:"headline"`
	Certainty string       `json:"certainty"`
	Paired    bool         `json:"paired"`
	Broken    bool         `json:"guarantee_broken"` // a run of either side broke a guarantee
	A         SideSummary  `json:"a"`
	B         SideSummary  `json:"b"`
	Interval  string       `json:"interval"` // label of the rows' bounds, such as "98 % interval"
	Measures  []RowSummary `json:"measures"` // see MeasureUse; may be null
	Rows      []RowSummary `json:"rows"`
	Settings  []string     `json:"settings"` // differing settings, as text
	Warnings  []string     `json:"warnings"`

	Absent []string `json:"-"` // see Comparison.Absent
}

// SideSummary lists the runs used for one side.
type SideSummary struct {
	Name string   `json:"name"`
	Dirs []string `json:"dirs"` // relative to the answer's directory, if there is one
}

// RowSummary is the JSON form of a Row. Unknown or infinite numbers are null. Changes are
// fractions: 0.1 means that B is 10 % higher.
type RowSummary struct {
	Metric         string    `json:"metric"` // a path into result.json
	HigherIsBetter bool      `json:"higher_is_better"`
	A              *float64  `json:"a"` // medians
	B              *float64  `json:"b"`
	Change         *float64  `json:"change"`
	Low            *float64  `json:"change_low"`
	High           *float64  `json:"change_high"`
	Noise          *float64  `json:"noise"`
	P              *float64  `json:"p"`
	Outcome        string    `json:"outcome"`  // "better", "worse", "more", "less", "undecided", "unknown" or OutcomeInfo; in a gate, the check's status
	Reason         string    `json:"reason"`   // "" if there is nothing to add
	ValuesA        []float64 `json:"values_a"` // per run, in the order of Dirs; empty if a run has no value
	ValuesB        []float64 `json:"values_b"`
}

// Summary returns the JSON form of the comparison. Run directories are made relative to dir, unless
// it is empty.
func (c *Comparison) Summary(dir string) Summary {
	s := Summary{
		Headline:  c.headlineText(),
		Certainty: c.certaintyText(),
		Paired:    c.Paired,
		Broken:    len(c.Broken) > 0,
		A:         c.A.summarise(dir),
		B:         c.B.summarise(dir),
		Interval:  c.IntervalLabel(),
		Rows:      make([]RowSummary, len(c.Rows)),
		Settings:  differenceTexts(c.Settings),
		Warnings:  c.Warnings.TextsWithout(),
		Measures:  c.measureSummaries(),
		Absent:    c.Absent,
	}
	for i := range c.Rows {
		s.Rows[i] = c.Rows[i].Summary()
	}
	return s
}

func (s Side) summarise(dir string) SideSummary {
	out := SideSummary{Name: s.Name, Dirs: make([]string, len(s.Runs))}
	for i, r := range s.Runs {
		out.Dirs[i] = relativeRunDir(dir, r)
	}
	return out
}

func relativeRunDir(dir string, r *result.Result) string {
	from, errFrom := filepath.Abs(dir)
	to, errTo := filepath.Abs(r.Dir)
	path, err := filepath.Rel(from, to)
	if dir == "" || cmp.Or(errFrom, errTo, err) != nil {
		return r.Dir
	}
	return filepath.ToSlash(path)
}

// OutcomeUndecided is Undecided in a RowSummary.
const OutcomeUndecided = "undecided"

// Summary returns the JSON form of the row.
func (r Row) Summary() RowSummary {
	s := RowSummary{
		Metric:         r.Metric.Path,
		HigherIsBetter: r.Metric.HigherIsBetter(),
		Outcome:        "unknown",
		Reason:         r.NoData,
		ValuesA:        []float64{},
		ValuesB:        []float64{},
	}
	if r.NoData != "" {
		return s
	}
	s.A = result.Number(r.A)
	s.B = result.Number(r.B)
	s.Noise = result.Number(r.Noise)
	s.P = result.Number(r.P)
	s.Change = result.Number(r.Ratio.Mid - 1)
	s.Low = result.Number(r.Ratio.Low - 1)
	s.High = result.Number(r.Ratio.High - 1)
	s.Outcome = cmp.Or(string(r.Change()), OutcomeUndecided)
	s.ValuesA = r.ValuesA
	s.ValuesB = r.ValuesB
	return s
}
