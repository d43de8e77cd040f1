package gate

import (
	"regexp"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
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
	Next      string              `json:"next"`     // suggested command; may be empty
	NextWhy   string              `json:"next_why"` // when or why to run Next
	Examples  []string            `json:"-"`        // see Report.ChangedRows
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
		Notes:     append([]string{}, r.allNotes()...),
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
			m.Judged = compare.Finite(check.Row.A + check.Worse*check.scale)
		}
		a.Metrics = append(a.Metrics, m)
	}
	return a
}

// ShownMetrics returns the metrics to display. It omits the unsmoothed storm size if the smoothed
// one is there, unless the unsmoothed one is judged or has a remark.
func (a *Answer) ShownMetrics() []MetricAnswer {
	hasSmoothed := slices.ContainsFunc(a.Metrics, func(m MetricAnswer) bool { return m.Metric == result.StormPath })
	return slices.DeleteFunc(slices.Clone(a.Metrics), func(m MetricAnswer) bool {
		return hasSmoothed && m.Metric == result.UnsmoothedStormPath && m.Outcome == string(Info) && m.Reason == ""
	})
}

func (c *Check) worstAllowedValue() *float64 {
	switch {
	case c.Row.NoData != "" || c.Status == Info:
		return nil
	case c.scale > 0:
		return compare.Finite(c.Row.A + c.Allowed*c.scale)
	case c.Row.Metric.HigherIsBetter():
		return compare.Finite(c.Row.A / (1 + c.Allowed))
	default:
		return compare.Finite(c.Row.A * (1 + c.Allowed))
	}
}

// HeadlineParts splits the headline of a stored answer into the parts that Report.Headline joined:
// the verdict, the profile's name with the outcome, and each reason. It leaves out the lists of
// message ids.
func (a *Answer) HeadlineParts() (verdict, outcome string, reasons []string) {
	verdict, rest, ok := strings.Cut(a.Headline, "  ")
	if !ok {
		verdict = noVerdict
		rest = a.Headline
	}
	clauses := strings.Split(rest, "; ")
	return verdict, clauses[0], slices.DeleteFunc(clauses[1:], idClause.MatchString)
}

// idClause matches the clauses in which the finding of a violation lists its messages.
var idClause = regexp.MustCompile("^(x-seq |first ids |run `spillway explain)")

// DropNotesOn removes the notes of a stored answer that give the reason of a check.
func (a *Answer) DropNotesOn(check string) {
	a.Notes = slices.DeleteFunc(a.Notes, func(note string) bool { return strings.HasPrefix(note, check+" (") })
}
