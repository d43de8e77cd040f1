package gatedoc

import (
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/gate"
	"spillway/internal/report/document"
	"spillway/internal/result"
)

// maxFailuresKept is the number of failed metrics that a full screen keeps. All 32 classes of a run may fail at once.
const maxFailuresKept = 8

// limitsTable has the metrics that need a look, worst first, then the capacity and the four measures, and then the rest. A
// full screen drops only the rest, and the failures beyond maxFailuresKept.
func (b *builder) limitsTable() document.Table {
	if !b.IsComparable() {
		return document.Table{}
	}

	var open, main, rest [][]document.Cell
	for _, c := range b.checks {
		switch row := b.limitRow(c); {
		case row == nil:
		case slices.Contains([]gate.Status{gate.Fail, gate.Invalid, gate.Undecided, gate.Accepted}, c.Status):
			open = append(open, row)
		case c.metric == nil, isMeasure(c.Name):
			main = append(main, row)
		case c.isRemarkable():
			rest = append(rest, row)
		}
	}

	kept := min(len(open), maxFailuresKept)
	t := document.Table{
		Importance: document.Useful,
		Head:       []string{"metric", "outcome", "baseline", "candidate", "worse by", "allowed"},
		Rows:       slices.Concat(open[:kept], main, open[kept:], rest),
		KeptRows:   kept + len(main),
		Optional:   []int{5, 2, 3, 4},
		Hint:       "Baseline and candidate are the medians of their runs.",
	}
	if b.Paired {
		t.Hint += ` "Worse by" is the median over the pairs of runs, so it can differ from the gap between those two.`
	}
	return t
}

// limitRow returns nil unless the check has the values of both sides.
func (b *builder) limitRow(c *check) []document.Cell {
	var row []document.Cell
	switch m, drain := c.metric, b.Capacity; {
	case m != nil && m.A != nil && m.B != nil:
		row = document.Cells(c.title(), result.ValueText(c.Name, *m.A), result.ValueText(c.Name, *m.B), m.WorseBy, m.Allowed)
	case c.Kind == gate.KindCapacity && drain != nil:
		const path = "backlog.level_per_second"
		row = document.Cells(result.NameOf(path), result.ValueText(path, drain.A), result.ValueText(path, drain.B),
			format.Change(drain.Loss), format.Magnitude(drain.MaxLoss))
	default:
		return nil
	}
	return slices.Insert(row, 1, outcomeCell(string(c.Status)))
}

func isMeasure(path string) bool {
	return path == result.UnsmoothedStormPath || slices.ContainsFunc(result.Measures(), func(m result.Measure) bool { return m.Path == path })
}

// isRemarkable reports whether a metric that needs no look is worth a row: it is not 0 on both sides, and has passed, or
// would have failed if it were judged.
func (c *check) isRemarkable() bool {
	isZero := *c.metric.A == 0 && *c.metric.B == 0
	wouldFail := c.Status == gate.Info && c.Reason != ""
	return !isZero && (c.Status == gate.Pass || wouldFail)
}

// judgedMetrics returns the metrics. If the runs cannot be compared, they have their values, but no outcomes or limits.
func (b *builder) judgedMetrics() (metrics []gate.MetricAnswer) {
	for _, c := range b.where(func(c *check) bool { return c.metric != nil }) {
		m := *c.metric
		m.Reason = c.rowReason()
		m.P = nil // the gate also decides by other tests
		if !b.IsComparable() {
			m.Outcome = "not judged"
			m.Reason = ""
			m.Limit = nil
		}
		metrics = append(metrics, m)
	}
	return metrics
}

// limitsChart draws the change of each metric against its limit.
func (s *sides) limitsChart(metrics []gate.MetricAnswer) document.Changes {
	chart := s.chart(rowsOf(metrics))
	hasLimit := false
	for i, m := range metrics {
		if m.Limit == nil || m.A == nil || *m.A <= 0 {
			continue
		}

		hasLimit = true
		chart.Rows[i].Limit = new(*m.Limit / *m.A)
		if m.Judged != nil { // it is judged by its difference, and its ratio could be on the other side of the limit
			chart.Rows[i].Median = new(*m.Judged / *m.A)
		}
	}

	if hasLimit {
		chart.Legend += " The orange line is the limit: a metric fails if it is in the shaded area and the change is significant."
	}
	chart.Rows = slices.DeleteFunc(chart.Rows, func(row document.Change) bool { return row.Median == nil })
	return chart
}

func rowsOf(metrics []gate.MetricAnswer) (rows []compare.RowSummary) {
	for _, m := range metrics {
		rows = append(rows, m.RowSummary)
	}
	return rows
}
