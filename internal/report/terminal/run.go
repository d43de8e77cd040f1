package terminal

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Limits of the answer. Summary has the rest.
const (
	maxHeadlinePart = 120 // runes of the name, and of the list of checks, in the headline
	maxListed       = 2   // further problems, unknown checks and warnings, each
)

// RunScreen returns what a run prints: its verdict, and only the figures that apply to it.
func RunScreen(r *result.Result) Screen {
	p := profile.Recorded(r.Profile)
	a := r.Answer()
	s := Screen{Verdict: r.Verdict.Word(), Headline: runHeadline(r, a.Problems)}
	s.Fields = slices.Concat(problemFields(a), caveatFields(r, a),
		figureFields(r, a, p), classFields(r), queueFields(r), limitFields(r), adviceFields(r), warningFields(r, a), []Field{machineField(r)})
	if r.Dir != "" {
		s.Links = []Field{{Label: "Details", Text: "spillway report " + profile.ShellPath(r.Dir)}, {Label: "Report", Text: reportPath(r)}}
	}
	return s
}

// reportPath returns the path of report.html, or "" if the run has none.
func reportPath(r *result.Result) string {
	if r.Dir == "" || !slices.Contains(r.Files, result.FileReport) {
		return ""
	}
	return filepath.Join(r.Dir, result.FileReport)
}

// runHeadline states the first problem or else the account, and then what limits the verdict.
func runHeadline(r *result.Result, problems []result.Problem) string {
	text := r.AccountSentence()
	switch {
	case len(problems) > 0:
		text = leadingClauses(problems[0].What, maxClause)
		if counts, _ := r.CountSentence(); r.Verdict != result.Fail && r.CountsValid() {
			text += "; " + counts
		}
	case r.ConsumersFellBehind() && len(r.Thresholds) == 0:
		text += "; no threshold is set"
	}
	text += r.ProducerBehindSuffix()
	if (r.Verdict == result.Pass || r.Verdict == result.Interrupted) && r.Messages.Parked > 0 {
		text += "; " + r.ParkedSentence()
	}
	text += r.MissingEvidenceSuffix()
	if hasNoisyTimings(r) {
		text += "; timings are noisy"
	}
	unchecked := r.Unchecked()
	if tail := result.NotChecked(unchecked); len(tail) <= maxHeadlinePart {
		text += tail
	} else {
		text += "; " + result.CountText(int64(len(unchecked))) + " checks were not made"
	}
	return clip(cmp.Or(r.Run.Name, "unknown"), maxHeadlinePart) + ": " + text
}

// problemFields explains the problem in the headline, quotes the errors that the service logged,
// and names the other problems. If no message took effect, it advises on the set-up instead.
func problemFields(a *result.Answer) (fields []Field) {
	var first result.Problem
	var others []string
	for i, p := range a.Problems {
		if i == 0 {
			first = p
		} else {
			others = append(others, result.Joined(": ", p.What, p.Why))
		}
	}
	mayEndWithFix := first.Fix == ""
	fields = append(whatFields(first.What, mayEndWithFix), Field{Label: "Why", Text: first.Why, Lines: 3})
	for _, quote := range a.Errors {
		fields = append(fields, Field{Label: "Error", Text: quote, Lines: 3, Whole: true})
	}
	if a.Setup != nil {
		fields = append(fields, Field{Label: "Set-up", Text: a.Setup.Headline(), Lines: 3, Whole: true})
		first.Fix = a.Setup.Remedy()
	}
	return append(append(fields, fixField(first.Fix)), numberedFields("Also", others, 2, false)...)
}

// caveatFields says why valid messages were parked, which policies did not apply, which timers a
// shortened run has left as they are, and how to make the checks that the headline names.
func caveatFields(r *result.Result, a *result.Answer) []Field {
	bypassed, _ := r.FindingMessage(result.CodeRowSecurityBypassed)
	fields := []Field{
		{Label: "Parked", Text: a.Parked, Lines: 3, Whole: true},
		{Label: "Policies", Text: bypassed, Lines: 3, Whole: true},
	}
	return slices.Concat(fields, numberedFields("Time scale", a.Timers, 3, true), numberedFields("Not checked", a.Unchecked, 2, true))
}

// limitFields names the bottleneck. If there was no bottleneck, it says so only for
// a run that passed.
func limitFields(r *result.Result) []Field {
	if r.Bottleneck == nil {
		return nil
	}
	b := *r.Bottleneck
	b.Evidence = strings.TrimSuffix(b.Evidence, " "+b.Batches)
	fields := bottleneckFields(r, &b)
	if b.Batches == "" || fields == nil {
		return fields
	}
	return slices.Insert(fields, 1, Field{Text: b.Batches, Lines: 3, Whole: true})
}

func bottleneckFields(r *result.Result, b *result.Bottleneck) []Field {
	switch {
	case b.Name == result.BottleneckNone && r.Verdict != result.Pass, r.HasFinding(result.CodeSetupSuspect):
		return nil
	case b.Name == result.BottleneckNone:
		text := "none was reached"
		if u := r.Utilization; u != nil && u.Handlers != nil {
			text += "; handlers were busy " + result.PercentText(*u.Handlers) + " of the time"
		} else if u != nil && u.UnackedMean != nil {
			text += ". " + b.MainEvidence()
		}
		return []Field{{Label: "Limit", Text: text, Lines: 1}}
	case len(b.Faults) > 0: // the figures of the fault matter more than this
		return []Field{{Label: "Limit", Text: b.Evidence, Lines: 2}}
	default:
		return []Field{{Label: "Limit", Text: b.NameAndQueue() + ". " + b.EvidenceInQueue(), Lines: 4}}
	}
}

// adviceFields has the run's one piece of advice.
func adviceFields(r *result.Result) []Field {
	b := r.BottleneckToMend()
	if b == nil || r.HasFinding(result.CodeSetupSuspect) {
		return nil
	}

	field := Field{Label: "Advice", Text: b.Advice, Lines: 2, Whole: true}
	if len(b.Faults) > 0 && len(b.Set) == 0 { // the figures of the fault matter more than this
		field.Lines = 0
	}
	return []Field{field}
}

// warningFields lists the warnings that no other field covers.
func warningFields(r *result.Result, a *result.Answer) []Field {
	covered := []string{
		result.CodeFellBehind, result.CodeInterrupted, result.CodeEffectsNotChecked, result.CodeMetastable,
		result.CodeUnscaledTimer, result.CodeLoggedError, result.CodeRowSecurityBypassed,
	}
	var texts []string
	for _, f := range r.Findings {
		isSetup := a.Setup != nil && f == *a.Setup
		isCovered := f.IsHostIssue() || slices.Contains(covered, f.Code) || isSetup
		if f.Severity == result.Warning && !isCovered {
			texts = append(texts, f.Message())
		}
	}
	return numberedFields("Warning", texts, 2, true)
}

// hasNoisyTimings reports whether a verdict stands although the timings are distorted. For an
// invalid run, the noise is among the problems.
func hasNoisyTimings(r *result.Result) bool {
	isProblem := (r.Verdict == result.Invalid && !r.OnlyUndecided()) || (r.Verdict == result.Interrupted && r.NoiseIsProblem())
	return !isProblem && r.Noise() != ""
}

func machineField(r *result.Result) Field {
	switch {
	case hasNoisyTimings(r):
		return Field{Label: "Machine", Text: "* noisy: " + r.Noise(), Lines: 2}
	case r.Noise() != "", r.Process.GOMAXPROCS == 0: // 0 if the run ended before its load
		return Field{}
	case r.Process.OthersShareOfMachine == nil:
		return Field{Label: "Machine", Text: "the load of other programs was " + result.NotMeasured}
	default:
		return Field{Label: "Machine", Text: cmp.Or(r.OthersText(result.MinOthersShare), "no interference was detected")}
	}
}

// numberedFields returns a field for each of the first maxListed texts, under one label. A full
// screen may show only the first, so each is numbered, as in "(1 of 3)". For whole, see
// Field.Whole.
func numberedFields(label string, texts []string, lines int, whole bool) (fields []Field) {
	for i, text := range texts[:min(len(texts), maxListed)] {
		if len(texts) > 1 {
			text = fmt.Sprintf("(%d of %d) %s", i+1, len(texts), text)
		}
		fields = append(fields, Field{Label: label, Text: text, Lines: lines, Whole: whole})
		label = ""
		lines = 0
	}
	return fields
}
