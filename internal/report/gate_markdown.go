package report

import (
	"io"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/gate"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// GateMarkdown writes the report for a CI job summary or a pull request comment. It starts with the
// verdict, its cause and the drills, and folds what passed.
func GateMarkdown(w io.Writer, r *gate.Report) error {
	c := &gateComment{report: r, cause: r.Cause()}
	open, rest := r.Answer("").MetricsToReview()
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
	list := labelledBullets("Cause", c.cause.Why) + labelledBullets("Fix", c.cause.Fix) + labelledBullets("Also", c.cause.Others...) + labelledBullets("Note", r.Remarks()...)
	if busy := r.Comparison.Busy(); busy.Noisy > 0 && r.LacksQuiet() {
		list += labelledBullets("Machine", "timings are "+busy.Text()+"; "+busy.Remedy())
	}
	c.addBlock(list)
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
	list := labelledBullets("Metric", r.MetricReasons()...) + labelledBullets("Confidence", format.Names(r.Certainty())) + labelledBullets("Base", r.Base) +
		labelledBullets("Not checked", r.NotJudgedInFull()...) + labelledBullets("Changed", r.Comparison.ChangedKeys()...) +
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
