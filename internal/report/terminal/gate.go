package terminal

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/gate"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// maxName limits the profile's name in the headline of a screen.
const maxName = 40

// minMetricsShown is the table's share of a full screen.
const minMetricsShown = 4

// maxFailuresKept is the number of failed metrics that a full screen keeps. All 32 classes of a run may fail at once.
const maxFailuresKept = 8

// longChecksum matches the checksum that stands for a file in a setting. A screen shows its start.
var longChecksum = regexp.MustCompile(`(sha256:[0-9a-f]{8})[0-9a-f]{56}`)

func shortenChecksums(text string) string { return longChecksum.ReplaceAllString(text, "$1") }

// GateScreen returns the answer that fits a screen, without its links. columns is the width of the
// terminal, or 0.
func GateScreen(r *gate.Report, columns int) Screen {
	verdict, outcome := r.Verdict()
	reason, fields := gateCause(r)
	if reason != "" {
		outcome += "; " + reason
	}
	s := Screen{Verdict: verdict, Headline: clip(r.Name, maxName) + ": " + outcome + r.NewFindingsClause() + leadingClauses(r.Limits(), 2*maxClause)}
	unjudged := r.NotJudged()
	var metrics []Field
	switch {
	case r.Comparable():
		metrics = metricFields(r, columns)
	case r.Status == gate.Broken, r.Status == gate.Fail:
		unjudged = append(r.Unchecked(), "performance")
	default:
		unjudged = nil // the verdict says that nothing was judged
	}
	fields = append(fields, listField("Drills", 3, r.DrillsText()...), listField("New", 3, r.NewDiagnoses()...))
	revisions := []Field{
		listField("Accepted", 2, r.AcceptedFor...),
		listField("Ignored", 3, r.IgnoredTrailers()...),
		trailerField(r),
		wholeField("Covered", 3, r.Covered()...),
		listField("Base", 2, r.Base),
	}
	var outcomes []Field
	if notes := r.OutcomeNotes(); len(notes) > 0 {
		outcomes = []Field{wholeField("Outcomes", 3, notes...)}
	}
	if r.HasDefect() || r.MayBeUnsafe() { // behaviour comes first
		s.Fields = slices.Concat(fields, outcomes, metrics)
	} else {
		s.Fields = slices.Concat(outcomes, metrics, fields)
	}
	s.Fields = slices.Concat(s.Fields, revisions, busyFields(r.Comparison.Busy(), r.LacksQuiet()), []Field{
		listField("Confidence", 2, format.Names(r.Certainty())),
	}, notCheckedFields(r.OutOfScope(), unjudged), []Field{
		wholeField("Changed", 2, r.Comparison.ChangedKeys()...).mapTexts(shortenChecksums),
		listField("Notes", 1, r.Reservations()...),
	})
	return s
}

// notCheckedFields keeps what is out of scope on a full screen, since the headline does not name it.
func notCheckedFields(outOfScope, unjudged []string) []Field {
	if len(outOfScope) == 0 {
		return []Field{wholeField("Not checked", 2, unjudged...)}
	}
	return []Field{{Label: "Not checked", Text: format.Clauses(outOfScope...), Lines: 2, Whole: true}, listField("", 2, unjudged...)}
}

// trailerField has each trailer on a line of its own, so that it can be copied.
func trailerField(r *gate.Report) Field {
	introduction, trailers := r.HowToAccept()
	field := Field{Label: "To accept", Text: introduction, Lines: 1 + len(trailers), Whole: true}
	for _, trailer := range trailers {
		field.Table = append(field.Table, "    "+result.Plain(trailer))
	}
	return field
}

// gateCause returns the reason for the headline, and fields with the rest of the cause. A long reason that is no defect
// gets a field instead.
func gateCause(r *gate.Report) (reason string, fields []Field) {
	cause := r.Cause()
	fields = []Field{listField("Example", 3, r.ChangedRows()...), listField("Cause", 3, cause.Why), fixField(cause.Fix)}
	isCertain := r.Status == gate.Pass || r.Status == gate.Broken || r.HasDefect()
	if !isCertain && utf8.RuneCountInString(result.Plain(cause.What)) > maxClause {
		return "", append(fields, listField("Why", 3, append([]string{cause.What}, cause.Others...)...))
	}
	reason = leadingClauses(cause.What, maxClause)
	if cause.Regressions > 0 && !isCertain {
		reason += fmt.Sprintf(" (and %d more)", cause.Regressions)
	}
	return reason, slices.Concat(whatFields(cause.What, false), fields, []Field{listField("Also", 3, cause.Others...)})
}

// metricFields returns the table of a gate: the metrics that need a look, worst first, the four measures, and then the
// rest. A full screen keeps the first two groups. The rest leaves out metrics that are 0 on both sides, and spillway's
// own cost unless that is judged or would have failed.
func metricFields(r *gate.Report, columns int) []Field {
	var open, measures, rest []gate.Check
	for _, c := range gate.WorstFirst(r.Checks) {
		switch {
		case c.Row == nil || c.Row.NoData != "":
		case slices.Contains([]gate.Status{gate.Fail, gate.Invalid, gate.Undecided, gate.Accepted}, c.Status):
			open = append(open, c)
		case isMeasure(c.Name):
			measures = append(measures, c)
		case !isOmittedFromGateTable(c):
			rest = append(rest, c)
		}
	}
	rows := [][]string{{"metric", "baseline", "candidate", "worse by", "allowed", "outcome"}}
	shown := min(len(open), maxFailuresKept)
	for _, c := range slices.Concat(open[:shown], measures, open[shown:], rest) {
		by, allowed := c.Margins()
		rows = append(rows, append(table.MetricCells(c.Row.Summary())[:3], by, allowed, string(c.Status)))
	}
	fields := tableFields(rows, minMetricsShown, columns, 4, 1, 2, 3)
	if len(fields) > 0 {
		fields[0].keptRows = 1 + shown + len(measures)
	}
	return fields
}

func isMeasure(path string) bool {
	return path == result.UnsmoothedStormPath || slices.ContainsFunc(result.Measures(), func(m result.Measure) bool { return m.Path == path })
}

func isOmittedFromGateTable(c gate.Check) bool {
	isUnjudged := c.Status == gate.Noisy || c.Status == gate.Unknown
	isHarmless := c.Status == gate.Pass || c.Status == gate.Info
	isZero := c.Row.A == 0 && c.Row.B == 0
	isUnremarkable := c.Status == gate.Info && !c.IsTailMetric && c.Reason == ""
	return isUnjudged || (isHarmless && isZero) || isUnremarkable
}

// Gate writes the whole answer as text, without the next command.
func Gate(w io.Writer, a *gate.Answer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n", result.Plain(format.Names(a.Headline)))
	if a.Certainty != "" {
		fmt.Fprintf(&b, "%s\n", result.Plain(format.Names(a.Certainty)))
	}
	writeList(&b, "Examples", a.Examples)
	if rows := table.Gate(a); rows != nil {
		fmt.Fprintf(&b, "\n%s\n", strings.Join(alignTable(rows), "\n"))
	}
	writeList(&b, "Notes", format.AllNames(a.Notes))
	_, err := io.WriteString(w, b.String())
	return err
}
