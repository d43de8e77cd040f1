package gate

import (
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/series"
	"spillway/internal/result"
)

// Answer is the output of `gate --json` and the content of answer.json. Package gatedoc writes Headline, Certainty, Notes
// and Parts from the other fields.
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

	Conclusion Conclusion           `json:"conclusion"`
	Confidence Confidence           `json:"confidence,omitzero"`
	Scope      Scope                `json:"scope,omitzero"`
	Capacity   *Capacity            `json:"capacity,omitempty"` // nil unless backlogs were drained and timed
	Scenarios  []Scenario           `json:"scenarios,omitempty"`
	Simulated  *Simulated           `json:"simulated,omitempty"` // nil unless the built-in workers were simulated
	Base       string               `json:"base,omitempty"`      // see Report.Base
	Changed    []compare.Difference `json:"changed,omitempty"`   // the settings
	Trailers   TrailersAnswer       `json:"trailers,omitzero"`
	Machine    compare.Busy         `json:"machine"`
	LacksQuiet bool                 `json:"lacks_quiet,omitzero"` // see Report.LacksQuiet
	Warnings   compare.Warnings     `json:"warnings,omitempty"`
	Reused     series.Reused        `json:"reused,omitzero"`
}

// Parts has the headline of an Answer in parts, and the notes that do not repeat a check.
type Parts struct {
	Verdict string   `json:"verdict"`       // the first word of the headline
	Outcome string   `json:"outcome"`       // the profile's name, and what the verdict means
	Reasons []string `json:"reasons"`       // the rest of the headline
	Stated  []string `json:"stated_checks"` // the names of the checks whose reason is among them
	Notes   []string `json:"notes"`
}

// TrailersAnswer is what the commit trailers have done, or could do.
type TrailersAnswer struct {
	Accepted  []string `json:"accepted,omitempty"`  // see Report.AcceptedFor
	Ignored   []string `json:"ignored,omitempty"`   // why each has no effect
	Suggested []string `json:"suggested,omitempty"` // the lines that would make the gate pass
}

// MetricAnswer is one metric: A is the baseline, B the candidate, and Outcome a Status.
type MetricAnswer struct {
	compare.RowSummary
	Traits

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

	Traits
}

// Answer returns the records of the report. Run directories are made relative to dir, unless it is empty.
func (r *Report) Answer(dir string) *Answer {
	c := r.Comparison.Summary(dir)
	a := &Answer{
		Command:    "gate",
		Name:       r.Name,
		Status:     r.Status,
		Paired:     c.Paired,
		Baseline:   c.A,
		Candidate:  c.B,
		Interval:   c.Interval,
		Metrics:    []MetricAnswer{},
		Conclusion: r.conclusion(),
		Confidence: r.confidence(),
		Scope:      r.scope(),
		Scenarios:  r.prediction.Scenarios,
		Simulated:  r.prediction.Simulated,
		Base:       r.Base,
		Changed:    r.Comparison.ChangedKeys(),
		Trailers:   TrailersAnswer{Accepted: r.AcceptedFor, Ignored: r.IgnoredTrailers(), Suggested: r.SuggestedTrailers()},
		Machine:    r.Comparison.Busy(),
		LacksQuiet: r.LacksQuiet(),
		Warnings:   r.Comparison.Warnings,
	}

	for i, traits := range r.traits() {
		check := &r.Checks[i]
		if check.isMetric() {
			a.Metrics = append(a.Metrics, check.metricAnswer(traits))
		} else {
			a.Checks = append(a.Checks, CheckAnswer{check.Name, check.Status, check.Reason, traits})
		}
		if check.drains != nil {
			a.Capacity = check.drains.capacity(dir)
		}
	}
	return a
}

func (c *Check) metricAnswer(traits Traits) MetricAnswer {
	m := MetricAnswer{RowSummary: c.Row.Summary(), Traits: traits, Limit: c.worstAllowedValue()}
	m.Outcome = string(c.Status)
	m.Reason = c.Reason
	m.WorseBy, m.Allowed = c.Margins()
	if c.scale > 0 {
		m.Judged = result.Number(c.Row.A + c.Worse*c.scale)
	}
	return m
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

// IsComparable reports whether the runs of the sides can be compared. If not, the outcomes of the metrics mean nothing.
func (a *Answer) IsComparable() bool {
	return !slices.ContainsFunc(a.Checks, func(c CheckAnswer) bool { return c.Name == checkComparable && c.Status != Pass })
}

// DrillName returns the name of the drill, for a check of KindDrill.
func (c *CheckAnswer) DrillName() string { return strings.TrimPrefix(c.Name, drillPrefix) }
