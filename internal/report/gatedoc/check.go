package gatedoc

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/analysis/gate"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// check is a metric or another check of a gate.
type check struct {
	gate.CheckAnswer

	metric   *gate.MetricAnswer // nil for another check
	isStated bool               // the document has its reason already
}

// checksOf returns the checks and the metrics, the most severe first.
func checksOf(a *gate.Answer) (all []*check) {
	for _, c := range a.Checks {
		all = append(all, &check{CheckAnswer: c})
	}
	for _, m := range a.Metrics {
		m.Kind = gate.KindMetric // an old answer has no kinds
		all = append(all, &check{CheckAnswer: gate.CheckAnswer{Name: m.Metric, Status: gate.Status(m.Outcome), Reason: m.Reason, Traits: m.Traits}, metric: &m})
	}

	slices.SortStableFunc(all, func(a, b *check) int { return a.Rank - b.Rank })
	return all
}

func (b *builder) where(match func(*check) bool) []*check {
	return slices.DeleteFunc(slices.Clone(b.checks), func(c *check) bool { return !match(c) })
}

func (b *builder) ofKind(kind gate.Kind, status gate.Status) []*check {
	return b.where(func(c *check) bool { return c.Kind == kind && c.Status == status })
}

func (b *builder) inRole(role gate.Role) []*check {
	return b.where(func(c *check) bool { return c.Role == role })
}

// title returns the name to show.
func (c *check) title() string {
	switch c.Kind {
	case gate.KindMetric:
		return result.NameOf(c.Name)
	case gate.KindKey:
		return "the changed " + c.Name
	case gate.KindPredicted:
		return cmp.Or(map[string]string{"outage": "the longest outage without parking"}[c.Name], c.Name)
	default:
		return words.Threshold(result.CheckWords(c.Name))
	}
}

// text returns the reason, after the title unless it stands by itself.
func (c *check) text() string {
	switch {
	case c.StandsAlone:
		return c.Reason
	case c.Kind == gate.KindValidity:
		return "the candidate is " + c.Reason
	default:
		return c.title() + ": " + c.Reason
	}
}

// state returns the text of each check, and notes that the document has it.
func state(checks []*check) (texts []string) {
	for _, c := range checks {
		c.isStated = true
		texts = append(texts, c.text())
	}
	return texts
}

// stateReason is like state for the reason alone.
func (c *check) stateReason() string {
	c.isStated = true
	return c.Reason
}

// rowReason returns the reason for a table, which repeats only that of a failure.
func (c *check) rowReason() string {
	if c.isStated && c.Status != gate.Fail && c.Status != gate.Broken {
		return ""
	}
	return c.Reason
}

// isUnmade reports whether it is a check other than a metric that the runs of the candidate could not make.
func (c *check) isUnmade() bool { return c.Status == gate.Unknown && c.metric == nil }

// isUnjudged reports whether it lacks data, or is too noisy to judge.
func (c *check) isUnjudged() bool { return c.Status == gate.Unknown || c.Status == gate.Noisy }

func textsOf[T any](items []T, text func(T) string) (texts []string) {
	for _, item := range items {
		texts = append(texts, text(item))
	}
	return texts
}

func list(names []string) string { return strings.Join(names, ", ") }
