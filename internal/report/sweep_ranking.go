package report

import (
	"slices"
	"strings"

	"spillway/internal/analysis/sweep"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// maxBars is the number of cells in a ranking. With more, it would not fit the first screen.
const maxBars = 8

// ranking is a bar chart of one figure, for the best cells of a sweep.
type ranking struct {
	Title, Better string // the objective, and which direction is better
	Bars          []bar
}

type bar struct {
	Cell                   int // from 1
	Values, Text, Standing string
	Class                  string // "taken" if the setting is recommended, "ineligible" if it cannot be
	Percent                float64
}

// rankingOf returns nil if no run has measured any objective.
func rankingOf(r *sweep.Report) *ranking {
	if len(r.Objectives) == 0 {
		return nil
	}
	k := distinguishingObjective(r)
	objective := r.Objectives[k]
	out := &ranking{Title: objective.Title(), Better: "lower"}
	if objective.Metric().HigherIsBetter() {
		out.Better = "higher"
	}
	out.addBars(r, func(cell int) *float64 { return r.Shown(cell, k) }, objective.Text)
	return out
}

// stormRankingOf returns nil unless one of the best cells had a retry storm.
func stormRankingOf(r *sweep.Report) *ranking {
	k := slices.IndexFunc(r.Measures, func(m result.Measure) bool { return m.Name == result.RetryStormName })
	if k < 0 {
		return nil
	}
	size := func(cell int) *float64 { return r.Rows[cell].Measures[k] }
	if !slices.ContainsFunc(bestCells(r), func(cell int) bool { return result.OrZero(size(cell)) > 0 }) {
		return nil
	}
	out := &ranking{Title: result.RetryStormName, Better: "lower"}
	out.addBars(r, size, func(x float64) string { return result.NumberText(x) + "/s" })
	return out
}

// addBars adds a bar for each of the best cells. value returns nil for a cell without one.
func (chart *ranking) addBars(r *sweep.Report, value func(cell int) *float64, text func(float64) string) {
	order := bestCells(r)
	settings := table.SweepSettings(r)
	values := make([]float64, len(order))
	for i, cell := range order {
		row := &r.Rows[cell]
		b := bar{Cell: cell + 1, Values: settingsLabel(settings, cell), Text: noValue, Standing: r.Standing(cell)}
		if x := value(cell); x != nil {
			b.Text = text(*x)
			values[i] = *x
		}
		if r.IsRecommended(cell) {
			b.Class = "taken"
		} else if !row.Eligible {
			b.Class = "ineligible"
		}
		chart.Bars = append(chart.Bars, b)
	}
	if highest := slices.Max(values); highest > 0 {
		for i, x := range values {
			chart.Bars[i].Percent = percentOf(x / highest)
		}
	}
}

// distinguishingObjective returns the index of the most important objective in which eligible cells
// differ by more than noise, or else 0.
func distinguishingObjective(r *sweep.Report) int {
	for k, o := range r.Scored() {
		if slices.ContainsFunc(r.Rows, func(row sweep.Row) bool { return row.Eligible && !o.WithinTolerance(row.Regrets[k]) }) {
			return k
		}
	}
	return 0
}

// bestCells returns the cells that the top of the page shows, the best first.
func bestCells(r *sweep.Report) []int { return r.Ranked()[:min(len(r.Rows), maxBars)] }

// settingsLabel formats a cell's values with their keys, such as "prefetch=8 broker_delay=0s".
func settingsLabel(settings []table.SweepColumn, cell int) string {
	words := make([]string, len(settings))
	for i, c := range settings {
		words[i] = c.Short + "=" + c.Texts[cell]
	}
	return strings.Join(words, " ")
}
