package compare

import (
	"cmp"
	"path/filepath"
	"slices"

	"spillway/internal/analysis/format"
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

// Summary is the JSON form of a Comparison. Package gatedoc writes Headline and Certainty from the other fields.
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
	Absent    []string     `json:"absent,omitempty"` // see Comparison.Absent
	Doubts    Doubts       `json:"doubts,omitzero"`
}

// Doubts are what overrides or qualifies the rows of a comparison. Each is zero if it does not apply.
type Doubts struct {
	BrokenRun    string     `json:"broken_run,omitempty"` // the id of the first run that broke a guarantee
	BrokenSide   string     `json:"broken_side,omitempty"`
	TooFewRuns   string     `json:"too_few_runs,omitempty"` // see Comparison.TooFewRunsText
	TwoGroups    string     `json:"two_groups,omitempty"`   // the first warning about a bimodal metric
	OtherMachine Difference `json:"other_machine,omitzero"`
	OmitsTimes   bool       `json:"omits_times,omitzero"` // see Comparison.OmitsTimes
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
		Paired:   c.Paired,
		Broken:   len(c.Broken) > 0,
		A:        c.A.Summary(dir),
		B:        c.B.Summary(dir),
		Interval: "interval",
		Rows:     make([]RowSummary, len(c.Rows)),
		Settings: []string{},
		Warnings: c.Warnings.TextsWithout(),
		Measures: c.measureSummaries(),
		Absent:   c.Absent,
		Doubts:   c.doubts(),
	}

	if level := c.ConfidenceLevel(); level > 0 {
		s.Interval = format.Percent(level) + " interval"
	}
	for _, d := range c.Settings {
		s.Settings = append(s.Settings, d.String())
	}
	for i := range c.Rows {
		s.Rows[i] = c.Rows[i].Summary()
	}
	return s
}

func (c *Comparison) doubts() Doubts {
	d := Doubts{TooFewRuns: c.TooFewRunsText(), OmitsTimes: c.OmitsTimes()}
	if len(c.Broken) > 0 {
		d.BrokenRun = c.Broken[0].Run.Run.ID
		d.BrokenSide = c.Broken[0].Side
	}
	if warnings := c.bimodalWarnings(); len(warnings) > 0 {
		d.TwoGroups = warnings[0].Text
	}
	if i := slices.IndexFunc(c.Environments, Difference.OtherMachine); i >= 0 {
		d.OtherMachine = c.Environments[i]
	}
	return d
}

// Summary lists the side's runs, relative to dir unless that is empty.
func (s Side) Summary(dir string) SideSummary {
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
