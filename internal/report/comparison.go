package report

import (
	"fmt"
	"slices"
	"strconv"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/stats"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// outcomeClasses maps the outcomes of metrics and checks to the CSS classes that colour them. Other
// outcomes are not coloured.
var outcomeClasses = map[string]string{
	string(compare.Better): "good", string(compare.Worse): "bad",
	string(gate.Pass): "good", string(gate.Fail): "bad", string(gate.Broken): "bad",
	string(gate.Invalid): "warn", string(gate.Accepted): "warn", string(gate.Known): "warn",
}

// comparePage shows the first side, which is a set of runs, against each of the others.
func comparePage(a *compare.Answer, links linker) *answerPage {
	p := &answerPage{
		opening: opening{Verdict: "COMPARED", Headline: fmt.Sprintf("%d comparisons with the first side", len(a.Comparisons))},
		Next:    nextOf(a.NextWhy, a.Next),
	}
	for i := range a.Comparisons {
		c := &a.Comparisons[i]
		prefix := ""
		if len(a.Comparisons) == 1 {
			p.Verdict = c.Verdict()
			p.Headline = c.Headline
			p.Details = []string{"A is " + c.A.Name + ", and B is " + c.B.Name + ".", "Confidence: " + c.Certainty}
		} else {
			prefix = c.B.Name + ": "
			p.Details = append(p.Details, fmt.Sprintf("A is %s, and B is %s: %s. Confidence: %s.", c.A.Name, c.B.Name, c.Headline, c.Certainty))
		}
		s := sides{"A", "B", c.A, c.B, c.Paired, c.Interval}
		others := c.OtherRows()
		all := slices.Concat(c.Measures, others)
		othersTitle := "Other metrics"
		if len(c.Measures) == 0 {
			othersTitle = "Changes"
		}
		p.addSections(
			s.changesSection(prefix+"Main measures", c.Measures),
			s.changesSection(prefix+othersTitle, others),
			section{Title: prefix + "Settings that differ", List: c.Settings},
			section{Title: prefix + "Warnings", List: slices.Concat(c.Warnings, metricReasons(all))},
			s.runsSection(prefix, all, links),
		)
	}
	return p
}

// changesSection draws and lists the change of each row, and names the rows that were not measured.
func (s *sides) changesSection(title string, rows []compare.RowSummary) section {
	metrics := &grid{Head: append(s.tableHead(), "noise", "p")}
	var changes []change
	var unmeasured []string
	for _, r := range rows {
		if r.A == nil && r.B == nil {
			unmeasured = append(unmeasured, result.NameOf(r.Metric))
			continue
		}
		changes = append(changes, s.changeOf(&r))
		noise := table.Or(noValue, r.Noise, format.Magnitude)
		p := table.Or(noValue, r.P, table.PValue)
		metrics.Rows = append(metrics.Rows, append(metricCells(&r), textCells(noise, p)...))
	}
	return section{
		Title:   title,
		Changes: changesOf(s.axisTitle(), s.legendText(changes), changes),
		Table:   metrics,
		Hint:    notMeasuredSentence(unmeasured),
	}
}

func metricReasons(rows []compare.RowSummary) (lines []string) {
	for _, r := range rows {
		if r.Reason != "" {
			lines = append(lines, result.NameOf(r.Metric)+": "+r.Reason)
		}
	}
	return lines
}

// sides holds the compared runs and their names on the page.
type sides struct {
	nameA, nameB string
	a, b         compare.SideSummary
	paired       bool
	interval     string // label of the intervals, such as "98 % interval"
}

func (s *sides) tableHead() []string {
	return []string{"metric", "outcome", s.nameA, s.nameB, "change", s.interval}
}

func (s *sides) axisTitle() string {
	return "change from " + s.nameA + " to " + s.nameB + " (%, compressed scale)"
}

func (s *sides) legendText(changes []change) string {
	text := "The dot is the median change. No metric has an interval yet."
	if slices.ContainsFunc(changes, func(c change) bool { return c.low != nil && *c.low != *c.high }) {
		text = "The dot is the median change, and the bar its " + s.interval + "."
	}
	if s.paired {
		text += " Each tick is one pair of runs."
	}
	return text
}

func (s *sides) changeOf(r *compare.RowSummary) change {
	c := change{name: result.NameOf(r.Metric), outcome: r.Outcome, class: outcomeClasses[r.Outcome]}
	if r.A == nil || r.B == nil {
		return c
	}
	c.values = metricValue(r, r.A) + " → " + metricValue(r, r.B)
	c.median = new(1 + table.OrInfinite(r.Change))
	if r.Low != nil {
		c.low = new(1 + *r.Low)
		c.high = new(1 + table.OrInfinite(r.High))
	}
	if s.paired {
		c.pairs = pairRatios(r)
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

// metricCells returns a metric's cells for the columns that sides.tableHead names.
func metricCells(r *compare.RowSummary) []cell {
	change := "–"
	interval := "–"
	if r.A != nil && r.B != nil {
		change = format.Change(table.OrInfinite(r.Change))
	}
	if r.Low != nil && *r.Low != table.OrInfinite(r.High) {
		interval = format.Change(*r.Low) + " to " + format.Change(table.OrInfinite(r.High))
	}
	row := []cell{{Text: result.NameOf(r.Metric)}, {Text: r.Outcome, Class: outcomeClasses[r.Outcome]}}
	return append(row, textCells(metricValue(r, r.A), metricValue(r, r.B), change, interval)...)
}

func metricValue(r *compare.RowSummary, x *float64) string {
	if x == nil {
		return result.NotMeasured
	}
	return table.MetricValue(r.Metric, *x)
}

// runsSection returns the section that links to the runs. If they are paired, each pair gets a column,
// with the change of every metric.
func (s *sides) runsSection(prefix string, rows []compare.RowSummary, links linker) section {
	pairs := min(len(s.a.Dirs), len(s.b.Dirs))
	if !s.paired || pairs == 0 {
		a := links.runLinksCell(s.a.Dirs...)
		b := links.runLinksCell(s.b.Dirs...)
		a.Class = "prose"
		b.Class = "prose"
		return section{Title: prefix + "Runs", Table: &grid{Head: []string{"side", "runs"}, Rows: [][]cell{{{Text: s.nameA}, a}, {{Text: s.nameB}, b}}}}
	}
	g := &grid{Head: []string{"pair"}, Rows: [][]cell{textCells("run of " + s.nameA), textCells("run of " + s.nameB)}}
	for i := range pairs {
		g.Head = append(g.Head, strconv.Itoa(i+1))
		g.Rows[0] = append(g.Rows[0], links.runLinksCell(s.a.Dirs[i]))
		g.Rows[1] = append(g.Rows[1], links.runLinksCell(s.b.Dirs[i]))
	}
	for _, r := range rows {
		if ratios := pairRatios(&r); len(ratios) == pairs {
			row := textCells(result.NameOf(r.Metric))
			for _, ratio := range ratios {
				row = append(row, cell{Text: format.Change(ratio - 1)})
			}
			g.Rows = append(g.Rows, row)
		}
	}
	return section{
		Title: prefix + "Pairs",
		Text:  []string{"The change of each metric within each pair of runs."},
		Table: g,
	}
}
