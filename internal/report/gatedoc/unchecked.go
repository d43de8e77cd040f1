package gatedoc

import (
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/result"
)

// maxOpenMetrics is the number of metrics with one reason that a failure names. An early one leaves most of them open.
const maxOpenMetrics = 4

// notChecked returns what the verdict does not cover, apart from the checks that the headline names. It gives a reason only
// where the name does not imply one.
func (b *builder) notChecked() []string {
	if !b.IsComparable() && b.Status != gate.Fail && b.Status != gate.Broken {
		return nil // the verdict says that nothing was judged
	}

	var names []string
	var explained []*check
	needsReason := []gate.Kind{gate.KindKey, gate.KindDrill, gate.KindValue, gate.KindCapacity, gate.KindPredicted}
	for _, c := range b.where(func(c *check) bool { return c.isUnmade() && !c.IsOutOfScope }) {
		if slices.Contains(needsReason, c.Kind) || c.Name == result.CheckOtherPaths {
			explained = append(explained, c)
		} else if !b.mayBeMerged() {
			names = append(names, c.title())
		}
	}

	if !b.IsComparable() {
		return slices.Concat(b.byReason(explained), names, []string{"performance"})
	}
	return slices.Concat(b.byReason(explained), names, b.byReason(b.unjudgedMetrics()))
}

// unjudgedMetrics includes those that no run has, except spillway's own costs, which are not judged by default.
func (b *builder) unjudgedMetrics() []*check {
	all := b.where(func(c *check) bool { return c.metric != nil && c.isUnjudged() && !c.DoesNotApply })
	for _, path := range b.Scope.Absent {
		absent := &check{CheckAnswer: gate.CheckAnswer{Name: path, Reason: gate.NotMeasured}}
		absent.Kind = gate.KindMetric
		if !strings.HasPrefix(path, compare.OwnCostPrefix) {
			all = append(all, absent)
		}
	}
	return all
}

// byReason returns a text for each distinct reason of the checks, in the form "name, name (reason)".
func (b *builder) byReason(checks []*check) (texts []string) {
	var reasons []string
	groups := map[string][]*check{}
	for _, c := range checks {
		if groups[c.Reason] == nil {
			reasons = append(reasons, c.Reason)
		}
		groups[c.Reason] = append(groups[c.Reason], c)
	}

	for _, reason := range reasons {
		group := groups[reason]
		if group[0].Kind == gate.KindMetric && len(group) > maxOpenMetrics && !b.mayBeMerged() {
			texts = append(texts, result.Plural(len(group), "metric")+" ("+reason+")")
			continue
		}

		state(group)
		texts = append(texts, list(textsOf(group, (*check).title))+" ("+reason+")")
	}
	return texts
}
