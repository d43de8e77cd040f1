package compare

import (
	"fmt"
	"slices"

	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// MeasureUse says what a comparison does with the measures, the headline metrics of a run. These are the four
// metrics of result.Measures and, if a run had a fault, the recovery time and the parked messages.
type MeasureUse int8

// Uses of the measures.
const (
	OmitMeasures MeasureUse = iota
	ShowMeasures            // they are shown, and only Options.Metrics are tested
	// TestMeasures also tests them. They form a family of their own, so that the tests of
	// Options.Metrics keep their power.
	TestMeasures
)

// The measures of a fault.
const (
	pathRecovery = "retry_storm.recovery_seconds"
	pathParked   = "messages.parked"
)

// OutcomeInfo is the outcome of a measure that is shown, but not tested.
const OutcomeInfo = "info"

// addMeasures fills in c.Measures. A measure that is also among c.Rows reuses that row, so the p-values of c.Rows
// must have been adjusted already.
func (c *Comparison) addMeasures(use MeasureUse) {
	if use == OmitMeasures {
		return
	}
	paths := measurePaths(slices.Concat(c.A.Runs, c.B.Runs))
	c.Measures = make([]Row, len(paths))
	c.measuresTested = use == TestMeasures
	var family []*Row
	for i, path := range paths {
		if k := c.rowIndex(path); k >= 0 {
			c.Measures[i] = c.Rows[k]
			continue
		}
		c.Measures[i] = c.MeasureRow(Metric{Path: path})
		if c.Measures[i].NoData == "" {
			family = append(family, &c.Measures[i])
		}
	}
	adjustFamily(family)
}

func measurePaths(runs []*result.Result) (paths []string) {
	for _, m := range result.Measures(runs...) {
		paths = append(paths, m.Path)
	}
	if slices.ContainsFunc(runs, (*result.Result).HasDisruption) {
		paths = append(paths, pathRecovery, pathParked)
	}
	return paths
}

// rowIndex returns the index of a metric in c.Rows, or -1.
func (c *Comparison) rowIndex(path string) int {
	return slices.IndexFunc(c.Rows, func(r Row) bool { return r.Metric.Path == path })
}

// MeasureRow is like compareMetric, but says why a side has no recovery time.
func (c *Comparison) MeasureRow(m Metric) Row {
	row, _ := c.compareMetric(m)
	if row.NoData == "" || m.Path != pathRecovery {
		return row
	}
	var reasons []string
	for _, s := range []Side{c.A, c.B} {
		switch _, missing := m.Values(s.Runs); {
		case missing == 0:
		case !slices.ContainsFunc(s.Runs, (*result.Result).HasDisruption):
			reasons = append(reasons, s.Name+" had no fault")
		default:
			reasons = append(reasons, fmt.Sprintf("no recovery was seen in %d of %d runs of %s", missing, len(s.Runs), s.Name))
		}
	}
	row.NoData = result.Joined("; ", reasons...)
	return row
}

// measureSummaries returns the JSON form of the measures. Unlike in a row, a side's median is given
// even if the other side has none.
func (c *Comparison) measureSummaries() []RowSummary {
	summaries := make([]RowSummary, len(c.Measures))
	for i, row := range c.Measures {
		s := row.Summary()
		switch {
		case row.LacksCommonEnd: // two values would invite a comparison
		case row.NoData != "":
			s.A = medianOf(row.Metric, c.A.Runs)
			s.B = medianOf(row.Metric, c.B.Runs)
		case !c.measuresTested && c.rowIndex(row.Metric.Path) < 0:
			s.Outcome = OutcomeInfo
			s.P = nil
		}
		summaries[i] = s
	}
	return summaries
}

// medianOf returns the median of a metric, or nil if a run lacks it.
func medianOf(m Metric, runs []*result.Result) *float64 {
	values, missing := m.Values(runs)
	if missing > 0 {
		return nil
	}
	return result.Number(stats.Median(values))
}

// OtherRows returns the rows that are not among the measures.
func (s *Summary) OtherRows() []RowSummary {
	return slices.DeleteFunc(slices.Clone(s.Rows), func(r RowSummary) bool {
		return slices.ContainsFunc(s.Measures, func(m RowSummary) bool { return m.Metric == r.Metric })
	})
}
