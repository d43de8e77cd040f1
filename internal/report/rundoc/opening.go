package rundoc

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// maxKeptProblems is the number of problems, after that of the headline, that no screen drops.
const maxKeptProblems = 3

// addOpening adds what the screen shows of a run, other than its tables.
func addOpening(s *document.Section, run *Run) {
	r := run.Result

	addProblems(s, r)
	s.Add(document.Note{Importance: document.Essential, Label: "Damaged", Texts: run.Damage, Tone: document.Warn})
	addCaveats(s, r)
	addFigures(s, r, profile.Recorded(r.Profile))
	addWorstFaults(s, r)
	addThresholdCount(s, r)
	addLimit(s, r)
	addAdvice(s, r)
	addWarnings(s, r)
	addConfidence(s, r)
}

// addRanked adds a note of which no screen drops the first texts, and any may drop the others.
func addRanked(s *document.Section, note document.Note, kept int) {
	kept = min(kept, len(note.Texts))
	first := note
	first.Importance = document.Essential
	first.Texts = note.Texts[:kept]

	others := note
	others.Importance = document.Important
	others.Texts = note.Texts[kept:]
	others.Brief = ""
	s.Add(first, others)
}

// addProblems explains the problem in the headline, quotes the errors that the service logged, and names the other problems.
// If no message took effect, it advises on the set-up instead.
func addProblems(s *document.Section, r *result.Result) {
	var first result.Problem
	var others []string
	tone := document.Neutral
	for i, p := range describe.Problems(r) {
		if i == 0 {
			first = p
			tone = ToneOf(r.Verdict)
		} else {
			others = append(others, result.Joined(": ", p.What, p.Why))
		}
	}

	add := func(importance document.Importance, label string, texts ...string) {
		s.Add(document.Note{Importance: importance, Label: label, Texts: texts, Tone: tone})
	}
	add(document.Important, "Why", first.Why)
	for _, quote := range describe.ErrorsToShow(r) {
		add(document.Essential, "Error", quote)
	}
	if setup, found := r.FirstMessages(); found {
		add(document.Essential, "Set-up", setup.Headline())
		first.Fix = setup.Remedy()
	}
	add(document.Essential, "Fix", first.Fix)
	addRanked(s, document.Note{Label: "Also", Texts: others, Tone: tone}, maxKeptProblems)
}

// addCaveats says what the verdict does not cover.
func addCaveats(s *document.Section, r *result.Result) {
	if command := parentCommand(r); command != "" {
		text := "this is one run of a " + command + ", which judges it by further objectives; only the " + command + "'s answer says whether it met them"
		s.Add(document.Note{Importance: document.Important, Label: "Scope", Texts: []string{text}, Tone: document.Warn})
	}
	if early := r.Run.Shortened; early != nil {
		s.Add(document.Note{Importance: document.Essential, Label: "Ended early", Texts: []string{early.Reason}, Tone: document.Bad})
	}
	if r.Interrupted() {
		s.Note(document.Detail, "Interrupted", "the figures cover only the part of the run before that")
	}

	bypassed, _ := r.FindingMessage(result.CodeRowSecurityBypassed)
	s.Note(document.Essential, "Parked", describe.Parked(r))
	s.Note(document.Essential, "Policies", bypassed)
	s.Note(document.Detail, "Time scale", timeScaleText(r))
	addRanked(s, document.Note{Label: "Time scale", Texts: describe.Findings(r, result.CodeUnscaledTimer)}, 1)
	addRanked(s, document.Note{Label: "Not checked", Texts: describe.Unchecked(r)}, 1)
	if !r.Known("messages.lost") && r.Checks.Named(result.CheckLoss).Name == "" { // a result without checks
		s.Note(document.Essential, "Not checked", "it is unknown whether messages were lost")
	}
}

// addLimit names the bottleneck. If there was none, it says so only for a run that passed.
func addLimit(s *document.Section, r *result.Result) {
	b := r.Bottleneck
	switch {
	case b == nil, r.HasFinding(result.CodeSetupSuspect):
	case b.Name == result.BottleneckNone && r.Verdict != result.Pass:
	case b.Name == result.BottleneckNone:
		s.Note(document.Important, "Limit", result.Joined("; ", "none was reached", spareText(r)))
		s.Note(document.Essential, "Batches", b.Batches)
	case len(b.Faults) > 0: // the evidence names them
		s.Note(document.Important, "Limit", b.Evidence)
	default:
		s.Add(document.Note{Importance: document.Important, Label: "Limit", Texts: []string{b.Name + ". " + b.Evidence}, Brief: b.Name})
	}
}

// spareText says how far the consumers were from a limit, or returns "" if that is unknown.
func spareText(r *result.Result) string {
	switch u := r.Utilization; {
	case u != nil && u.Handlers != nil:
		return "handlers were busy " + result.PercentText(*u.Handlers) + " of the time"
	case u != nil && u.UnackedMean != nil:
		return "the service held a mean of " + result.NumberText(*u.UnackedMean) + " unacked deliveries"
	default:
		return ""
	}
}

// addAdvice adds the run's one piece of advice.
func addAdvice(s *document.Section, r *result.Result) {
	b := describe.BottleneckToMend(r)
	if b == nil || r.HasFinding(result.CodeSetupSuspect) {
		return
	}

	importance := document.Essential
	if len(b.Faults) > 0 && len(b.Set) == 0 { // the figures of the fault matter more than this
		importance = document.Useful
	}
	s.Note(importance, "Advice", b.Advice)
	s.Add(document.Note{Label: "Try", Code: []string{words.SetFlags(b.Set)}}) // the screen has them in the next command
}

// addWarnings adds the warnings that no other note covers. A full screen keeps at least the subject and the remedy of the first.
func addWarnings(s *document.Section, r *result.Result) {
	note := document.Note{Label: "Warning"}
	covered := []string{
		result.CodeFellBehind, result.CodeInterrupted, result.CodeEffectsNotChecked, result.CodeMetastable,
		result.CodeUnscaledTimer, result.CodeLoggedError, result.CodeRowSecurityBypassed,
	}
	setup, hasSetup := r.FirstMessages()
	for _, f := range r.Findings {
		isCovered := f.IsHostIssue() || slices.Contains(covered, f.Code) || (hasSetup && f == setup)
		if f.Severity == result.Warning && !isCovered {
			note.Texts = append(note.Texts, f.Message())
			note.Brief = cmp.Or(note.Brief, result.Joined("; ", document.Clip(f.What, maxHeadlinePart), f.Remedy()))
		}
	}
	addRanked(s, note, 1)
}

// hasNoisyTimings reports whether a verdict stands although the timings are distorted. For an
// invalid run, the noise is among the problems.
func hasNoisyTimings(r *result.Result) bool {
	isProblem := (r.Verdict == result.Invalid && !r.OnlyUndecided()) || (r.Verdict == result.Interrupted && describe.NoiseIsProblem(r))
	return !isProblem && describe.Noise(r) != ""
}

// addConfidence says what the timings rest on, and whether other programs have disturbed them.
func addConfidence(s *document.Section, r *result.Result) {
	basis := "timings of one run"
	if l := cmp.Or(r.Latency.Response, r.Latency.Sojourn, r.Latency.Confirm); l != nil {
		basis += ": " + result.Plural(int(l.Count), "sample")
	}
	if profile.Recorded(r.Profile).Load.BacklogOnly() {
		basis += " of a backlog"
	} else if seconds := loadSeconds(r); seconds > 0 {
		basis += " in " + result.DurationText(seconds)
	}

	switch {
	case hasNoisyTimings(r):
		s.Note(document.Important, "Confidence", basis+"; * noisy: "+describe.Noise(r))
	case describe.Noise(r) != "", r.Process.GOMAXPROCS == 0: // the noise is a problem, or the run ended before its load
	case r.Process.OthersShareOfMachine == nil:
		s.Note(document.Useful, "Confidence", basis+"; noise "+result.NotMeasured)
	default:
		s.Note(document.Useful, "Confidence", basis+"; "+cmp.Or(describe.OtherPrograms(r, describe.MinOthersShare), "quiet machine"))
	}
}

// timeScaleText says what a shortened run stands for. It is "" for other runs, and for one without
// a fault or a retry.
func timeScaleText(r *result.Result) string {
	scale, shortened := r.TimeScale()
	if !shortened || (len(r.Faults) == 0 && r.Messages.RetriesScheduled == 0) {
		return ""
	}
	return fmt.Sprintf("%g: retry delays and faults stand for %.4g times their length", scale, 1/scale)
}
