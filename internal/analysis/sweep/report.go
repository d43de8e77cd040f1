package sweep

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Schema is the version of the JSON of a Report.
const Schema = "spillway.sweep/1"

// Report is what the runs of a sweep say.
type Report struct {
	Schema     string         `json:"schema"`
	Command    string         `json:"command"`
	Dir        string         `json:"directory"` // of all runs
	Name       string         `json:"name"`      // of the profile
	Axes       []profile.Axis `json:"axes"`
	Repeat     int            `json:"repeat"`
	Objectives []Objective    `json:"objectives"` // those that any run has samples of
	Rows       []Row          `json:"cells"`
	LeftOut    int            `json:"runs_left_out"` // that the budget had no time for
	Choice     *Choice        `json:"choice"`        // null when no cell may be taken
	RealTime   string         `json:"real_time"`     // the retry delays in production, as a sentence; "" unless the profile scales time
	Next       []Next         `json:"next"`
}

// Next is a command to run after this one.
type Next struct {
	Why     string `json:"why"`
	Command string `json:"command"` // quoted for a POSIX shell
}

// Row is one cell.
type Row struct {
	Cell     Cell       `json:"values"`   // for each axis the index of its value
	Runs     int        `json:"runs"`     // whose measurement can be trusted
	Medians  []*float64 `json:"medians"`  // for each objective; null without samples
	Eligible bool       `json:"eligible"` // may be recommended
	Broken   bool       `json:"guarantee_broken"`
	Notes    []string   `json:"notes"` // what was wrong with its runs
	// Unbeaten says that no other cell is as good in everything and better in something, under the same circumstances.
	Unbeaten   bool               `json:"unbeaten"`
	Dir        string             `json:"directory"`  // of its runs, relative to that of the sweep
	Retries    *Retries           `json:"retries"`    // null unless the sweep varies retries, or has a fault
	Bottleneck *result.Bottleneck `json:"bottleneck"` // of the first run that names one; null for runs of an earlier release

	failed  bool      // a run missed what the profile asks for, or broke a guarantee
	regrets []float64 // for each objective how many times worse than the best under the same circumstances
}

// Read makes a report of the runs of each cell. A cell without runs was left out. Behind are the cells that were not run again on purpose, see
// Behind; it may be nil.
func Read(name string, axes []profile.Axis, repeat int, cells []Cell, runs [][]*result.Result, behind []bool) *Report {
	r := &Report{Schema: Schema, Command: "sweep", Next: []Next{}, Name: name, Axes: profile.RedactedAxes(axes), Repeat: repeat}
	for _, o := range Objectives() {
		if slices.ContainsFunc(slices.Concat(runs...), func(run *result.Result) bool { return run.Measured() && has(run, o) }) {
			r.Objectives = append(r.Objectives, o)
		}
	}
	retries := aboutRetries(axes, slices.Concat(runs...))
	for i, cell := range cells {
		row, missing := r.row(cell, runs[i], retries), repeat-len(runs[i])
		row.Dir = CellDir(i)
		switch {
		case missing == 0:
		case len(behind) > 0 && behind[i]:
			row.note("not run again: its setting is far behind the best, or failed")
		default:
			r.LeftOut += missing
			row.note("%d of %d runs left out", missing, repeat)
		}
		r.Rows = append(r.Rows, row)
	}
	for _, group := range r.split(IsGiven) {
		r.regret(group)
	}
	r.choose()
	return r
}

// farBehind is by how much a setting loses against the best, in steps of what runs of one differ by in the first objective, when it is not run
// again: 16 % of the goodput, or all else that weighs as much.
const farBehind = 5

// Behind returns the cells that cannot become the answer any more, whatever further runs of them say: their setting is far behind the best, or one of
// its runs failed.
func (r *Report) Behind() []bool {
	out := make([]bool, len(r.Rows))
	options, least := r.options(), math.Inf(1)
	for _, o := range options {
		least = min(least, o.loss)
	}
	for _, o := range options {
		for _, i := range o.rows {
			out[i] = o.loss > least+farBehind
		}
	}
	for _, setting := range r.split(func(a profile.Axis) bool { return !IsGiven(a) }) {
		if slices.ContainsFunc(setting, func(i int) bool { return r.Rows[i].failed }) {
			for _, i := range setting {
				out[i] = true
			}
		}
	}
	return out
}

func has(r *result.Result, o Objective) bool {
	_, ok, _ := r.Lookup(o.Path)
	return ok
}

// row takes the medians of the runs that can be trusted, and notes what speaks against the cell.
func (r *Report) row(cell Cell, runs []*result.Result, retries bool) Row {
	row := Row{Cell: cell, Medians: make([]*float64, len(r.Objectives)), Notes: []string{}}
	var measured []*result.Result
	for _, run := range runs {
		if run.Measured() {
			measured = append(measured, run)
			if !row.Bottleneck.Named() {
				row.Bottleneck = cmp.Or(run.Bottleneck, row.Bottleneck)
			}
		}
		if run.Verdict != result.Pass {
			row.note("%s: %s", run.Verdict, cmp.Or(run.FirstError(), run.Sentence()))
		}
		row.Broken = row.Broken || run.BrokeGuarantee()
		row.failed = row.failed || run.Verdict == result.Fail
	}
	row.Runs = len(measured)
	if retries {
		row.Retries = retriesOf(measured)
	}
	for i, o := range r.Objectives {
		row.Medians[i] = median(o, measured)
		if row.Medians[i] == nil && row.Runs > 0 {
			row.note("no samples of %s", o.Path)
		}
	}
	row.Eligible = !row.failed && !slices.Contains(row.Medians, nil) && row.Runs > 0
	return row
}

// note adds a reason once: runs of one cell mostly fail alike.
func (r *Row) note(format string, args ...any) {
	if note := fmt.Sprintf(format, args...); !slices.Contains(r.Notes, note) {
		r.Notes = append(r.Notes, note)
	}
}

// median returns nil when no run has samples.
func median(o Objective, runs []*result.Result) *float64 {
	var values []float64
	for _, run := range runs {
		x, ok, _ := run.Lookup(o.Path)
		if offered := run.Rates.Offered; o.Path == goodput && offered != nil {
			x = min(x, *offered) // what was left from the warm-up is no merit
		}
		if ok {
			values = append(values, x)
		}
	}
	return medianOf(values)
}
