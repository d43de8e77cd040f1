package gate

import (
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/series"
	"spillway/internal/result"
)

// Answer is the output of `gate --json` and the content of answer.json.
type Answer struct {
	Command   string              `json:"command"` // "gate"
	Name      string              `json:"name"`    // name of the profile
	Status    Status              `json:"status"`
	Headline  string              `json:"headline"`
	Certainty string              `json:"certainty"` // "" unless the gate passed or failed
	Paired    bool                `json:"paired"`
	Baseline  compare.SideSummary `json:"baseline"`
	Candidate compare.SideSummary `json:"candidate"`
	Interval  string              `json:"interval"` // label of the metrics' bounds
	Metrics   []MetricAnswer      `json:"metrics"`
	Checks    []CheckAnswer       `json:"checks"` // checks other than metrics: guarantees, comparability, thresholds
	Notes     []string            `json:"notes"`
	Parts     Parts               `json:"parts"`
	Next      string              `json:"next"`     // suggested command; may be empty
	NextWhy   string              `json:"next_why"` // when or why to run Next
	Examples  []string            `json:"-"`        // see Report.ChangedRows

	Reused series.Reused `json:"reused,omitzero"`
}

// MetricAnswer is one metric: A is the baseline, B the candidate, and Outcome a Status.
type MetricAnswer struct {
	compare.RowSummary

	WorseBy string   `json:"worse_by"` // as in the table, such as "+4.50 s" or "-0.2 %"
	Allowed string   `json:"allowed"`  // the limit for WorseBy, in the same format
	Limit   *float64 `json:"limit"`    // worst allowed value of B; null if the metric is not judged
	Judged  *float64 `json:"judged"`   // for a metric with an absolute limit, such as a tail, the value of B compared with Limit; otherwise null
}

// CheckAnswer is a check other than a metric.
type CheckAnswer struct {
	Name   string `json:"name"`
	Status Status `json:"status"`
	Reason string `json:"reason"`
}

// Answer returns the JSON form of the report. Run directories are made relative to dir, unless it
// is empty.
func (r *Report) Answer(dir string) *Answer {
	c := r.Comparison.Summary(dir)
	a := &Answer{
		Command:   "gate",
		Name:      r.Name,
		Status:    r.Status,
		Headline:  r.Headline(),
		Paired:    c.Paired,
		Baseline:  c.A,
		Candidate: c.B,
		Interval:  c.Interval,
		Examples:  r.ChangedRows(),
		Metrics:   []MetricAnswer{},
		Notes:     append([]string{}, r.notesOn(func(*Check) bool { return true })...),
		Parts:     r.parts(),
	}
	if certainty := r.Certainty(); certainty != "" {
		a.Certainty = "Confidence: " + certainty
	}
	for _, check := range r.Checks {
		if check.Row == nil {
			a.Checks = append(a.Checks, CheckAnswer{check.Name, check.Status, check.Reason})
			continue
		}
		m := MetricAnswer{RowSummary: check.Row.Summary(), Limit: check.worstAllowedValue()}
		m.Outcome = string(check.Status)
		m.Reason = check.Reason
		m.WorseBy, m.Allowed = check.Margins()
		if check.scale > 0 {
			m.Judged = result.Number(check.Row.A + check.Worse*check.scale)
		}
		a.Metrics = append(a.Metrics, m)
	}
	return a
}

// JudgedMetrics returns the metrics. If the runs cannot be compared, they have their values, but no
// outcomes or limits.
func (a *Answer) JudgedMetrics() []MetricAnswer {
	return a.withdrawOutcomesIfIncomparable(slices.Clone(a.Metrics))
}

func (a *Answer) withdrawOutcomesIfIncomparable(metrics []MetricAnswer) []MetricAnswer {
	if a.isComparable() {
		return metrics
	}
	for i := range metrics {
		m := &metrics[i]
		m.Outcome = "not judged"
		m.Limit = nil
		m.WorseBy = format.NoValue
		m.Allowed = format.NoValue
	}
	return metrics
}

func (a *Answer) isComparable() bool {
	return !slices.ContainsFunc(a.Checks, func(c CheckAnswer) bool { return c.Name == checkComparable && c.Status != Pass })
}

// MetricsToReview returns the metrics that a reviewer must see, and the others that were measured.
// It leaves out spillway's own costs, unless they are judged.
func (a *Answer) MetricsToReview() (open, rest []MetricAnswer) {
	measured := slices.DeleteFunc(slices.Clone(a.Metrics), func(m MetricAnswer) bool {
		isUnmeasured := m.A == nil && m.B == nil
		return isUnmeasured || isUnjudgedOwnCost(m.Metric, Status(m.Outcome))
	})
	for _, m := range a.withdrawOutcomesIfIncomparable(measured) {
		if slices.Contains([]Status{Accepted, Undecided, Fail, Invalid}, Status(m.Outcome)) {
			open = append(open, m)
		} else {
			rest = append(rest, m)
		}
	}
	return open, rest
}

func isUnjudgedOwnCost(path string, status Status) bool {
	return strings.HasPrefix(path, compare.OwnCostPrefix) && status == Info
}

func (c *Check) worstAllowedValue() *float64 {
	switch {
	case c.Row.NoData != "" || c.Status == Info:
		return nil
	case c.scale > 0:
		return result.Number(c.Row.A + c.Allowed*c.scale)
	case c.Row.Metric.HigherIsBetter():
		return result.Number(c.Row.A / (1 + c.Allowed))
	default:
		return result.Number(c.Row.A * (1 + c.Allowed))
	}
}
