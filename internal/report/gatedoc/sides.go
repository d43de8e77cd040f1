package gatedoc

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/stats"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// sides are the compared runs, and their names in the document.
type sides struct {
	nameA, nameB string
	a, b         compare.SideSummary
	isPaired     bool
	interval     string // label of the intervals, such as "98 % interval"
}

// toneOf colours the outcome of a metric or a check.
func toneOf(outcome string) document.Tone {
	switch outcome {
	case string(compare.Better), string(gate.Pass):
		return document.Good
	case string(compare.Worse), string(gate.Fail), string(gate.Broken):
		return document.Bad
	case string(gate.Invalid), string(gate.Accepted), string(gate.Known):
		return document.Warn
	default:
		return document.Neutral
	}
}

func outcomeCell(outcome string) document.Cell {
	return document.Cell{Text: outcome, Tone: toneOf(outcome)}
}

// table lists the medians of the rows, and the statistics of their changes.
func (s *sides) table(rows []compare.RowSummary) document.Table {
	t := document.Table{Head: []string{"metric", "outcome", s.nameA, s.nameB, "change", s.interval, "noise", "p", "reason"}}
	for _, r := range rows {
		change := document.NoValue
		noise := document.NoValue
		if r.A != nil && r.B != nil {
			change = format.Change(orInfinite(r.Change))
			noise = format.Magnitude(orInfinite(r.Noise))
		}

		p := words.OrDash(r.P, func(p float64) string { return fmt.Sprintf("%.3f", p) })
		cells := document.Cells(result.NameOf(r.Metric), valueText(r.Metric, r.A), valueText(r.Metric, r.B), change, intervalText(&r), noise, p)
		t.Rows = append(t.Rows, append(slices.Insert(cells, 1, outcomeCell(r.Outcome)), document.Prose(r.Reason)))
	}
	return t.WithoutEmptyColumns()
}

// valueText formats a value of a metric, with the unit of a rate or a CPU time.
func valueText(path string, x *float64) string {
	switch {
	case x == nil:
		return document.NoValue
	case strings.HasSuffix(path, "_per_second"):
		return result.ValueText(path, *x) + "/s"
	case strings.Contains(path, "_microseconds"):
		return result.ValueText(path, *x) + " µs"
	default:
		return result.ValueText(path, *x)
	}
}

func intervalText(r *compare.RowSummary) string {
	if r.Low == nil || *r.Low == orInfinite(r.High) {
		return document.NoValue
	}
	return format.Change(*r.Low) + " to " + format.Change(orInfinite(r.High))
}

// orInfinite returns a relative change. For a metric that has data, nil means an increase from 0.
func orInfinite(change *float64) float64 {
	if change == nil {
		return math.Inf(1)
	}
	return *change
}

// chart draws the change of each row.
func (s *sides) chart(rows []compare.RowSummary) document.Changes {
	chart := document.Changes{Title: "change from " + s.nameA + " to " + s.nameB + " (%, compressed scale)"}
	for _, r := range rows {
		chart.Rows = append(chart.Rows, s.changeOf(&r))
	}

	chart.Legend = "The dot is the median change. No metric has an interval yet."
	if slices.ContainsFunc(chart.Rows, func(c document.Change) bool { return c.Low != nil && *c.Low != *c.High }) {
		chart.Legend = "The dot is the median change, and the bar its " + s.interval + "."
	}
	if s.isPaired {
		chart.Legend += " Each tick is one pair of runs."
	}
	return chart
}

func (s *sides) changeOf(r *compare.RowSummary) document.Change {
	c := document.Change{Name: result.NameOf(r.Metric), Outcome: r.Outcome, Tone: toneOf(r.Outcome)}
	if r.A == nil || r.B == nil {
		return c
	}

	c.Values = valueText(r.Metric, r.A) + " → " + valueText(r.Metric, r.B)
	c.Median = new(1 + orInfinite(r.Change))
	if r.Low != nil {
		c.Low = new(1 + *r.Low)
		c.High = new(1 + orInfinite(r.High))
	}
	if s.isPaired {
		c.Pairs = pairRatios(r)
	}
	return c
}

func pairRatios(r *compare.RowSummary) []float64 {
	ratios := make([]float64, min(len(r.ValuesA), len(r.ValuesB)))
	for i := range ratios {
		ratios[i] = stats.Ratio(r.ValuesA[i], r.ValuesB[i])
	}
	return ratios
}

// addRuns adds an appendix that links to the runs. If they are paired, each pair gets a column, with the change of every metric.
func (s *sides) addRuns(d *document.Document, title string, rows []compare.RowSummary, folder document.Folder) {
	section := d.Section(title)
	section.IsAppendix = true

	pairs := min(len(s.a.Dirs), len(s.b.Dirs))
	if !s.isPaired || pairs == 0 {
		runs := func(name string, side compare.SideSummary) []document.Cell {
			links := folder.Runs(side.Dirs...)
			links.IsProse = true
			return append(document.Cells(name), links)
		}
		section.Add(document.Table{Head: []string{"side", "runs"}, Rows: [][]document.Cell{runs(s.nameA, s.a), runs(s.nameB, s.b)}})
		return
	}

	t := document.Table{Head: []string{"pair"}, Rows: [][]document.Cell{document.Cells("run of " + s.nameA), document.Cells("run of " + s.nameB)}}
	for i := range pairs {
		t.Head = append(t.Head, strconv.Itoa(i+1))
		t.Rows[0] = append(t.Rows[0], folder.Runs(s.a.Dirs[i]))
		t.Rows[1] = append(t.Rows[1], folder.Runs(s.b.Dirs[i]))
	}

	for _, r := range rows {
		if ratios := pairRatios(&r); len(ratios) == pairs {
			changes := textsOf(ratios, func(ratio float64) string { return format.Change(ratio - 1) })
			t.AddRow(append([]string{result.NameOf(r.Metric)}, changes...)...)
			t.Hint = "The percentages are the changes within each pair of runs."
		}
	}
	section.Add(t)
}
