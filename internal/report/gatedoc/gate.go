// Package gatedoc builds the documents of the commands that compare two sides, gate and compare, from their stored answers.
// It also writes the sentences that those answers store. It decides nothing.
package gatedoc

import (
	"cmp"
	"regexp"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/series"
	"spillway/internal/report/document"
	"spillway/internal/result"
)

// maxEssentialText limits a text that no screen cuts, in runes.
const maxEssentialText = 600

// builder has the state of one gate's document.
type builder struct {
	*gate.Answer

	checks []*check // with the metrics, the most severe first
}

// Gate returns the document of a gate: why it decided as it did and what to do, then each metric and each other check.
func Gate(a *gate.Answer, folder document.Folder) *document.Document {
	b := &builder{Answer: a, checks: checksOf(a)}
	d := &document.Document{Tone: toneOf(string(a.Status)), Next: []series.Next{{Why: a.NextWhy, Command: a.Next}}}
	if a.Status == gate.Undecided {
		d.Tone = document.Warn
	}

	if a.Conclusion == gate.Unrecorded {
		b.addStoredOpening(d)
	} else {
		b.addOpening(d)
	}

	s := sides{"baseline", "candidate", a.Baseline, a.Candidate, a.Paired, a.Interval}
	d.Section("Behaviour and other checks").Add(b.checksTable())
	metrics := b.judgedMetrics()
	d.Section("Changes of all metrics").Add(s.limitsChart(metrics), s.table(rowsOf(metrics)))
	s.addRuns(d, "Runs", rowsOf(metrics), folder)

	if c := a.Capacity; c != nil {
		drains := sides{nameA: s.nameA, nameB: s.nameB, a: c.Baseline, b: c.Candidate, isPaired: true}
		drains.addRuns(d, "Runs with a backlog, for the capacity", nil, folder)
	}
	return d
}

// addStoredOpening shows the sentences of a release that stored no records.
func (b *builder) addStoredOpening(d *document.Document) {
	d.Verdict = b.Parts.Verdict
	d.Headline = result.Joined("; ", append([]string{b.Parts.Outcome}, b.Parts.Reasons...)...)
	for _, c := range b.checks {
		c.isStated = c.metric != nil || slices.Contains(b.Parts.Stated, c.Name)
	}

	opening := d.Section("")
	opening.Add(b.limitsTable())
	opening.Note(document.Useful, "Notes", append([]string{b.Certainty}, b.Parts.Notes...)...)
}

func (b *builder) addOpening(d *document.Document) {
	reason, others := b.reasons()
	opening := d.Section("")
	if isTooLong(reason) {
		opening.Note(document.Essential, "Why", document.Clip(reason, maxEssentialText))
		reason = b.shortReason()
	}

	d.Verdict = b.verdict()
	d.Headline = result.Joined("; ", slices.Concat([]string{document.Clip(b.Name, maxName) + ": " + b.outcome(), reason}, b.clauses())...)

	b.addCause(opening, others)
	opening.Add(scenariosTable(b.Scenarios), b.limitsTable())
	b.addFindings(opening)
	b.addTrailers(opening)
	b.addLimitations(opening)
}

// addCause says what has gone wrong besides the headline's reason, what to do, and what was changed.
func (b *builder) addCause(s *document.Section, others []string) {
	advice := b.where(func(c *check) bool { return c.Status == b.Status && c.Why+c.Fix != "" })
	if len(advice) > 0 {
		s.Note(document.Important, "Cause", advice[0].Why)
		s.Note(document.Essential, "Fix", document.Clip(advice[0].Fix, maxEssentialText))
	}

	s.Note(document.Important, "Also", others...)
	s.Note(document.Important, "Changed", textsOf(b.Changed, changeText)...)
}

// longChecksum matches the checksum that stands for a file in a setting. Its start identifies the file.
var longChecksum = regexp.MustCompile(`(sha256:[0-9a-f]{8})[0-9a-f]{56}`)

func changeText(d compare.Difference) string {
	valueText := func(value string) string {
		if value == compare.Absent || value == "" {
			return compare.Absent
		}
		return result.Joined(" ", longChecksum.ReplaceAllString(value, "$1"), d.Unit)
	}
	return d.Path + ": now " + valueText(d.B) + ", was " + valueText(d.A)
}

// addFindings lists what the gate has seen that does not affect its verdict.
func (b *builder) addFindings(s *document.Section) {
	s.Note(document.Important, "Also missed", state(b.ofKind(gate.KindPredicted, gate.Known))...)
	s.Note(document.Important, "Only shown", state(slices.Concat(b.ofKind(gate.KindPredicted, gate.Info), b.ofKind(gate.KindCapacity, gate.Info)))...)
	s.Note(document.Useful, "Simulated", simulatedTexts(b.Simulated)...)
	s.Note(document.Important, "Outcomes", state(b.ofKind(gate.KindOutcome, gate.Info))...)

	drills := textsOf(b.ofKind(gate.KindDrill, gate.Known), func(c *check) string { return c.DrillName() + ": " + c.stateReason() })
	if passed := b.ofKind(gate.KindDrill, gate.Pass); len(passed) > 0 {
		drills = append(drills, "passed "+list(textsOf(passed, (*check).DrillName)))
	}
	s.Note(document.Important, "Drills", drills...)

	if isCause := slices.ContainsFunc(b.checks, func(c *check) bool { return c.What != "" }); !isCause {
		s.Note(document.Important, "New", state(b.ofKind(gate.KindDiagnosis, gate.Info))...)
	}
}

func (b *builder) addTrailers(s *document.Section) {
	s.Note(document.Important, "Accepted", b.Trailers.Accepted...)
	s.Note(document.Important, "Ignored", b.Trailers.Ignored...)
	if lines := b.Trailers.Suggested; len(lines) > 0 {
		s.Add(document.Note{Importance: document.Essential, Label: "To accept", Texts: []string{"if this is intended, end a commit message with:"}, Code: lines})
	}
}

// addLimitations says how far the verdict can be trusted.
func (b *builder) addLimitations(s *document.Section) {
	switch machine := "timings are " + b.Machine.Text(); {
	case b.Machine.Noisy > 0 && b.LacksQuiet:
		s.Note(document.Essential, "Machine", machine, b.Machine.Remedy())
	case b.Machine.Noisy > 0:
		s.Note(document.Useful, "Machine", machine)
	}
	s.Note(document.Important, "Confidence", b.certainty())

	// The headline does not name what is out of scope.
	s.Note(document.Essential, "Not checked", b.byReason(b.where(func(c *check) bool { return c.isUnmade() && c.IsOutOfScope }))...)
	s.Note(document.Useful, "Not checked", b.notChecked()...)
	s.Note(document.Useful, "Covered", state(slices.Concat(b.ofKind(gate.KindValues, gate.Pass), b.ofKind(gate.KindCapacity, gate.Pass)))...)
	s.Note(document.Useful, "Base", b.Base)

	reservations := b.where(func(c *check) bool {
		return c.Status == gate.Pass && c.Reason != "" && c.Kind != gate.KindDrill && !c.isStated
	})
	s.Note(document.Useful, "Notes", append(state(reservations), b.Warnings.Main()...)...)

	// A check reports too few runs, and the note Machine the noisy ones.
	s.Note(document.Detail, "Warnings", b.Warnings.TextsWithout(compare.OfResults, compare.OfTooFewRuns, compare.OfBusyMachine)...)
}

// checkNames has the checks whose names in answer.json do not explain themselves.
var checkNames = map[string]string{
	"guarantees": "Delivery guarantees",
	"comparable": "Comparable runs",
	"outcomes":   "Outcomes of the messages",
	"valid runs": "Valid runs of the candidate",
}

// checksTable lists the checks other than metrics.
func (b *builder) checksTable() document.Table {
	t := document.Table{Head: []string{"check", "outcome", "reason"}}
	for _, c := range b.where(func(c *check) bool { return c.metric == nil }) {
		name := document.Cell{Text: cmp.Or(checkNames[c.Name], c.title())}
		t.Rows = append(t.Rows, []document.Cell{name, outcomeCell(string(c.Status)), document.Prose(c.rowReason())})
	}
	return t.WithoutEmptyColumns()
}
