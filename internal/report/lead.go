package report

import (
	"fmt"
	"slices"

	"spillway/internal/result"
)

// Limits that keep a lead short, so that the charts stay near the top of the page. The tables have
// the rest.
const (
	maxLeadProblems = 4
	maxLeadFaults   = 3
)

// Lead is a result.Answer and the main figures, as pages and Markdown show them. Its texts are untrusted.
type Lead struct {
	Headline string `json:"headline"` // the first problem, or else what happened to the messages
	Problems []Note `json:"problems"` // cause and fix of the first problem, then the other problems
	Notes    []Note `json:"notes"`    // what qualifies the verdict
}

// Note is a labelled sentence.
type Note struct {
	Label string `json:"label"`
	Text  string `json:"text"`
	Code  string `json:"code"` // flags to try; may be empty
}

// noteList builds notes.
type noteList []Note

// add appends a clause as a sentence, unless it is empty.
func (l *noteList) add(label, clause string) {
	if clause != "" {
		*l = append(*l, Note{Label: label, Text: asSentence(clause)})
	}
}

// LeadOf returns the lead of a run.
func LeadOf(r *result.Result) Lead {
	a := r.Answer()
	l := problemsLead(r, a.Problems)
	l.Notes = slices.Concat(serviceNotes(a), speedNotes(r), faultNotes(r), retryNotes(r, a), checkNotes(r, a))
	return l
}

// problemsLead returns the lead of a run without its Notes.
func problemsLead(r *result.Result, problems []result.Problem) Lead {
	if len(problems) == 0 {
		return Lead{Headline: r.Sentence()}
	}
	l := leadOfProblems(problems, maxLeadProblems)
	l.Headline += r.ProducerBehindSuffix() + r.MissingEvidenceSuffix()
	return l
}

// leadOfProblems returns a lead without Notes for one or more problems, of which it lists at most
// limit.
func leadOfProblems(problems []result.Problem, limit int) Lead {
	var notes noteList
	for i, p := range problems {
		if i == limit {
			notes.add("Also", fmt.Sprintf("%d more; the report lists all thresholds and errors", len(problems)-i))
			break
		}
		if i > 0 {
			notes.add("Also", thresholdsInWords(p.What))
		}
		notes.add("Why", p.Why)
		notes.add("Fix", p.Fix)
	}
	return Lead{Headline: thresholdsInWords(problems[0].What), Problems: notes}
}

// serviceNotes quotes the logged errors, and says what happened to messages that had no effect.
func serviceNotes(a *result.Answer) []Note {
	var notes noteList
	for _, quote := range a.Errors {
		notes.add("Error", quote)
	}
	if a.Setup != nil {
		notes.add("First messages", a.Setup.Message())
	}
	return notes
}

// speedNotes says whether the system fell behind or pushed back, what limited it, and whether the
// machine was too busy to tell.
func speedNotes(r *result.Result) []Note {
	var notes noteList
	if behind, found := r.Finding(result.CodeFellBehind); found {
		notes.add("Fell behind", behind.Headline())
	} else if r.UnfinishedGrew() {
		notes.add("Fell behind", asSentence(r.UnfinishedGrowthText()))
	}
	notes.add("Memory limit", r.MemoryLimitText())
	notes.add("Backpressure", r.BackpressureText())
	notes.add("Outbox", r.OutboxText())
	notes.add("Subscribers", r.Subscribers.Text())
	notes.add("Size", r.SizeText())
	notes = append(notes, limitNotes(r)...)
	if !r.NoiseIsProblem() {
		notes.add("Noisy timings", r.Noise())
	}
	return notes
}

// faultNotes describes the worst faults.
func faultNotes(r *result.Result) (notes []Note) {
	for i, f := range r.FaultsWorstFirst() {
		if i == maxLeadFaults {
			return append(notes, Note{Label: "Faults", Text: fmt.Sprintf("These are the worst of %d.", len(r.Faults))})
		}
		notes = append(notes, Note{Label: "Fault", Text: faultSentence(r, f)})
	}
	return notes
}

// retryNotes says how to measure the recovery, why valid messages were parked, and what a shortened
// run stands for.
func retryNotes(r *result.Result, a *result.Answer) []Note {
	var notes noteList
	notes.add("Recovery", a.Recovery)
	notes.add("Parked", a.Parked)
	age := ""
	if x := r.Production().OldestAge; x != nil {
		age = "the oldest age stands for " + result.DurationText(*x)
	}
	notes.add("Time scale", result.Joined("; ", r.TimeScaleText(), age))
	for _, text := range a.Timers {
		notes.add("Timer", text)
	}
	return notes
}

// checkNotes says which thresholds the verdict covers, and what was not checked.
func checkNotes(r *result.Result, a *result.Answer) []Note {
	var notes noteList
	if r.Interrupted() {
		notes.add("Interrupted", "the figures cover only the part of the run before that")
	}
	switch n := len(r.Thresholds); {
	case r.Verdict != result.Pass || slices.ContainsFunc(r.Thresholds, func(t result.ThresholdOutcome) bool { return !t.OK }):
	case n == 0:
		notes.add("Thresholds", "none were set, so the verdict says nothing about latency or throughput")
	case n == 1:
		notes.add("Thresholds", ThresholdName(r.Thresholds[0].Expression)+" was met")
	default:
		notes.add("Thresholds", fmt.Sprintf("all %d were met", n))
	}
	if !r.Known("messages.lost") && r.Checks.Named(result.CheckLoss).Name == "" { // a result without checks
		notes.add("Not checked", "it is unknown whether messages were lost")
	}
	for _, text := range a.Unchecked {
		notes.add("Not checked", text)
	}
	return notes
}

// ThresholdName returns a threshold in words. The caller escapes it.
func ThresholdName(expression string) string { return thresholdCell(expression).Text }

// findingsOf splits the findings into the errors, which the lead summarises, and the remarks that
// the lead does not mention.
func findingsOf(r *result.Result) (errs, remarks []result.Finding) {
	for _, f := range r.Findings {
		switch {
		case f.Severity == result.Error:
			errs = append(errs, f)
		case f.Code != result.CodeFellBehind && f.Code != result.CodeUnscaledTimer:
			remarks = append(remarks, f)
		}
	}
	return errs, remarks
}
