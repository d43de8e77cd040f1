package report

import (
	"cmp"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/result"
	"spillway/internal/upgrade"
)

// gatePage shows why the gate decided as it did and what to do, then each metric's change against
// its limit.
func gatePage(a *gate.Answer, links linker) *answerPage {
	p := &answerPage{Next: nextOf(a.NextWhy, a.Next)}
	parts := a.Parts
	p.Class = cmp.Or(outcomeClasses[string(a.Status)], "warn")
	p.Verdict = parts.Verdict
	p.Headline = parts.Outcome
	p.NextFirst = a.Status != gate.Pass
	for _, clause := range append(parts.Reasons, a.Certainty) {
		if clause != "" {
			p.Details = append(p.Details, asSentence(clause))
		}
	}
	if a.Status == gate.Broken {
		explainBreach(p, a, links)
	}
	s := sides{"baseline", "candidate", a.Baseline, a.Candidate, a.Paired, a.Interval}
	var rows []compare.RowSummary
	for _, m := range a.JudgedMetrics() {
		rows = append(rows, m.RowSummary)
	}
	p.addSections(
		section{Title: "Behaviour and other checks", Table: checksTable(a.ChecksBesideHeadline())},
		limitsSection(a, &s),
		section{Title: "Notes", List: parts.Notes},
		s.runsSection("", rows, links),
	)
	return p
}

// explainBreach gives the cause and the fix from the first run of the candidate that broke a
// guarantee, since the answer has only the violation. Without that run, the page stays as it is.
func explainBreach(p *answerPage, a *gate.Answer, links linker) {
	for _, dir := range a.Candidate.Dirs {
		r, err := upgrade.ReadResult(links.runPath(dir))
		if err != nil || !r.BrokeGuarantee() {
			continue
		}
		lead := LeadOf(r)
		p.Details = []string{"In run " + r.Run.ID + ", " + lead.Headline + "."}
		p.Problems = lead.Problems
		return
	}
}

// limitsSection shows the metrics that were measured, beginning with those that kept the gate from
// passing, and names the others.
func limitsSection(a *gate.Answer, s *sides) section {
	rank := func(m gate.MetricAnswer) int {
		return slices.Index([]gate.Status{gate.Undecided, gate.Invalid, gate.Fail}, gate.Status(m.Outcome))
	}
	table := &grid{Head: append(s.tableHead(), "worse by", "allowed")}
	var changes []change
	var unmeasured []string
	for _, m := range slices.SortedStableFunc(slices.Values(a.JudgedMetrics()), func(a, b gate.MetricAnswer) int { return rank(b) - rank(a) }) {
		if m.A == nil && m.B == nil {
			unmeasured = append(unmeasured, result.NameOf(m.Metric))
			continue
		}
		c := s.changeOf(&m.RowSummary)
		if m.Limit != nil && m.A != nil && *m.A > 0 {
			c.limit = new(*m.Limit / *m.A)
			// A worst-case metric is judged by its difference, so draw that. Its ratio could be on
			// the other side of the limit.
			if m.Judged != nil {
				c.median = new(*m.Judged / *m.A)
			}
		}
		changes = append(changes, c)
		table.Rows = append(table.Rows, append(metricCells(&m.RowSummary), textCells(m.WorseBy, m.Allowed)...))
	}
	title := "Changes"
	legend := s.legendText(changes)
	if slices.ContainsFunc(changes, func(c change) bool { return c.limit != nil }) {
		title += " against their limits"
		legend += " The orange line is the limit: a metric fails if it is in the shaded area and the change is significant."
	}
	return section{
		Title:   title,
		Changes: changesOf(s.axisTitle(), legend, changes),
		Table:   table.withoutColumnsOf(noValue),
		Hint:    notMeasuredSentence(unmeasured),
	}
}

// gateCheckNames has the checks of a gate whose names in answer.json do not explain themselves.
var gateCheckNames = map[string]string{
	"guarantees": "Delivery guarantees",
	"comparable": "Comparable runs",
	"outcomes":   "Outcomes of the messages",
	"valid runs": "Valid runs of the candidate",
}

// checksTable lists the checks other than metrics.
func checksTable(checks []gate.CheckAnswer) *grid {
	g := &grid{Head: []string{"check", "outcome", "reason"}}
	for _, c := range checks {
		name := cell{Text: gateCheckNames[c.Name]}
		if name.Text == "" {
			name = thresholdCell(c.Name)
		}
		g.Rows = append(g.Rows, []cell{name, {Text: string(c.Status), Class: outcomeClasses[string(c.Status)]}, {Text: c.Reason, Class: "prose"}})
	}
	return g.withoutColumnsOf("")
}
