package report

import (
	"io"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/gate"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// GateMarkdown writes the report for a CI job summary or a pull request comment. It starts with the
// verdict, its cause and the drills, and folds what passed.
func GateMarkdown(w io.Writer, r *gate.Report) error {
	c := &gateComment{report: r, cause: r.Cause()}
	open, rest := gateMetrics(r)
	c.addVerdict()
	c.addDrills()
	c.addBlock(metricsTable(open))
	c.addAcceptance()
	c.addFolded(rest)
	_, err := io.WriteString(w, strings.Join(c.blocks, "\n"))
	return err
}

type gateComment struct {
	report *gate.Report
	cause  gate.Cause
	blocks []string // each ends with a newline
}

// addBlock appends a block, unless it is empty.
func (c *gateComment) addBlock(block string) {
	if block != "" {
		c.blocks = append(c.blocks, block)
	}
}

// addVerdict adds the first line, and a list of the other findings.
func (c *gateComment) addVerdict() {
	r := c.report
	word, outcome := r.Verdict()
	headline := result.Joined(": ", r.Name, result.Joined("; ", outcome, c.cause.What)) + r.NewFindingsClause() + format.Names(r.Limits())
	c.addBlock("**" + word + "** " + markdownSentence(headline) + "\n")
	notes := slices.DeleteFunc(gateNotes(r), func(note string) bool { return strings.Contains(headline, note) })
	list := labelledBullets("Cause", c.cause.Why) + labelledBullets("Fix", c.cause.Fix) + labelledBullets("Also", c.cause.Others...) + labelledBullets("Note", notes...)
	if busy := r.Comparison.Busy(); busy.Noisy > 0 && r.LacksQuiet() {
		list += labelledBullets("Machine", "timings are "+busy.Text()+"; "+busy.Remedy())
	}
	c.addBlock(list)
}

// gateNotes returns the texts of the checks that did not fail but have something to report, apart
// from metrics and drills.
func gateNotes(r *gate.Report) (notes []string) {
	for _, check := range r.Checks {
		if check.Row == nil && !check.IsDrill() && slices.Contains([]gate.Status{gate.Info, gate.Accepted, gate.Known}, check.Status) {
			notes = append(notes, check.Text())
		}
	}
	return format.AllNames(notes)
}

// addDrills lists each drill with its outcome.
func (c *gateComment) addDrills() {
	var list string
	for _, check := range gate.WorstFirst(c.report.Checks) {
		if check.IsDrill() {
			list += "- " + escapeMarkdown(check.DrillName()) + " **" + string(check.Status) + "**" + c.drillReason(&check) + "\n"
		}
	}
	if list != "" {
		c.addBlock("**Drills**\n")
		c.addBlock(list)
	}
}

// drillReason returns the text that follows a drill's status in the list. It is "" if the verdict
// gives that reason already.
func (c *gateComment) drillReason(check *gate.Check) string {
	if check.Reason == "" || c.cause.Includes(check) {
		return ""
	}
	return " – " + markdownSentence(format.Names(check.Reason))
}

// addAcceptance adds why the change was accepted, the trailers without effect, and those that would
// accept it.
func (c *gateComment) addAcceptance() {
	var list string
	for _, reason := range c.report.AcceptedFor {
		list += "- **Accepted:** " + escapeMarkdown(reason) + "\n"
	}
	for _, why := range c.report.IgnoredTrailers() {
		list += "- **Ignored:** " + escapeMarkdown(why) + "\n"
	}
	c.addBlock(list)
	if introduction, trailers := c.report.HowToAccept(); len(trailers) > 0 {
		c.addBlock(result.Capitalised(introduction) + ":\n")
		c.addBlock(markdownCodeBlock(trailers))
	}
}

// addFolded adds the other metrics, and the circumstances of the comparison.
func (c *gateComment) addFolded(rest []gate.MetricAnswer) {
	r := c.report
	list := labelledBullets("Metric", c.explainMetrics()...) + labelledBullets("Confidence", format.Names(r.Certainty())) + labelledBullets("Base", r.Base) +
		labelledBullets("Not checked", notChecked(r)...) + labelledBullets("Changed", r.Comparison.Summary("").Settings...) +
		labelledBullets("Covered", r.Covered()...) + labelledBullets("Note", r.Reservations()...)
	if busy := r.Comparison.Busy(); busy.Noisy > 0 && !r.LacksQuiet() {
		list += labelledBullets("Machine", "timings are "+busy.Text())
	}
	summary := "Details"
	if passed := slices.DeleteFunc(slices.Clone(rest), func(m gate.MetricAnswer) bool { return m.Outcome != string(gate.Pass) }); len(passed) > 0 {
		summary = result.Plural(len(passed), "metric") + " passed; details"
	}
	if len(rest) > 0 || list != "" {
		c.addBlock("<details><summary>" + summary + "</summary>\n")
		c.addBlock(metricsTable(rest))
		c.addBlock(list)
		c.addBlock("</details>\n")
	}
}

// notChecked returns what the verdict does not cover, and why.
func notChecked(r *gate.Report) (texts []string) {
	for _, check := range r.Checks {
		if check.Row == nil && check.Status == gate.Unknown && !check.IsDrill() {
			texts = append(texts, format.Names(check.Text()))
		}
	}
	if !r.Comparable() {
		return append(texts, "performance")
	}
	unchecked := r.Unchecked()
	return append(texts, slices.DeleteFunc(r.NotJudged(), func(text string) bool {
		name, _, _ := strings.Cut(text, " (")
		return slices.Contains(unchecked, name) && !strings.HasPrefix(name, "drill ")
	})...)
}

// openStatuses are those of the metrics that a reviewer must see.
var openStatuses = []gate.Status{gate.Accepted, gate.Undecided, gate.Fail, gate.Invalid}

// gateMetrics returns the metrics that are open, and the others that were measured. It leaves out
// spillway's own costs, unless they are judged.
func gateMetrics(r *gate.Report) (open, rest []gate.MetricAnswer) {
	answer := r.Answer("")
	answer.Metrics = slices.DeleteFunc(answer.ShownMetrics(), func(m gate.MetricAnswer) bool {
		return m.A == nil && m.B == nil || isUnjudgedOwnCost(m.Metric, gate.Status(m.Outcome))
	})
	if !r.Comparable() {
		withdrawOutcomes(answer)
	}
	for _, m := range answer.Metrics {
		if slices.Contains(openStatuses, gate.Status(m.Outcome)) {
			open = append(open, m)
		} else {
			rest = append(rest, m)
		}
	}
	return open, rest
}

func isUnjudgedOwnCost(path string, status gate.Status) bool {
	return strings.HasPrefix(path, compare.OwnCostPrefix) && status == gate.Info
}

// explainMetrics explains the metrics that failed, were accepted, or would fail if they were judged.
// The verdict has the first reason already.
func (c *gateComment) explainMetrics() (texts []string) {
	r := c.report
	for _, check := range r.Checks {
		text := format.Names(check.Text())
		isExplained := slices.Contains([]gate.Status{gate.Fail, gate.Accepted, gate.Info}, check.Status) && check.Reason != ""
		if r.Comparable() && check.Row != nil && isExplained && !isUnjudgedOwnCost(check.Name, check.Status) && !strings.Contains(c.cause.What, text) {
			texts = append(texts, text)
		}
	}
	return slices.Compact(texts)
}

// labelledBullets returns a list item for each text that is not empty.
func labelledBullets(label string, texts ...string) (list string) {
	for _, text := range texts {
		if text != "" {
			list += "- **" + label + ":** " + markdownSentence(text) + "\n"
		}
	}
	return list
}

// metricsTable returns "" if there are no metrics.
func metricsTable(metrics []gate.MetricAnswer) string {
	if len(metrics) == 0 {
		return ""
	}
	text := "| metric | baseline | candidate | worse by | allowed | outcome |\n|---|--:|--:|--:|--:|---|\n"
	for _, m := range metrics {
		text += markdownRow(append(table.MetricCells(m.RowSummary)[:3], m.WorseBy, m.Allowed, m.Outcome)...)
	}
	return text
}
