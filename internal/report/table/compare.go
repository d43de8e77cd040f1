package table

import (
	"fmt"
	"math"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// MetricCells returns the table cells of a row: the metric's name, both medians, the change, its
// interval, and the noise.
func MetricCells(r compare.RowSummary) []string {
	name := result.NameOf(r.Metric)
	if r.A == nil || r.B == nil {
		return []string{name, "-", "-", "-", "-", "-"}
	}
	bounds := "-"
	if r.Low != nil {
		bounds = compare.BoundsText(stats.Interval{Low: 1 + *r.Low, High: 1 + OrInfinite(r.High)})
	}
	return []string{
		name, result.ValueText(r.Metric, *r.A), result.ValueText(r.Metric, *r.B),
		format.Change(OrInfinite(r.Change)), bounds, format.Magnitude(OrInfinite(r.Noise)),
	}
}

// MetricValue formats a value of a metric, with the unit of a rate or a CPU time.
func MetricValue(path string, x float64) string {
	text := result.ValueText(path, x)
	switch {
	case strings.HasSuffix(path, "_per_second"):
		return text + "/s"
	case strings.Contains(path, "_microseconds"):
		return text + " µs"
	default:
		return text
	}
}

// PValue formats the p-value of a test.
func PValue(p float64) string { return fmt.Sprintf("%.3f", p) }

// Gate returns the table of metrics, or nil if there are none.
func Gate(a *gate.Answer) [][]string {
	if len(a.Metrics) == 0 {
		return nil
	}
	rows := [][]string{{"metric", "baseline", "candidate", "change", a.Interval, "noise", "worse by", "allowed", "outcome"}}
	for _, m := range a.Metrics {
		rows = append(rows, append(MetricCells(m.RowSummary), m.WorseBy, m.Allowed, m.Outcome))
	}
	return rows
}

// OrInfinite returns a relative change, or +Inf for nil. For a metric that has data, nil means an
// increase from 0.
func OrInfinite(change *float64) float64 {
	if change == nil {
		return math.Inf(1)
	}
	return *change
}
