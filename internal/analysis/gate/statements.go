package gate

import (
	"slices"

	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// This file separates the statements that messages cause from those of timers and batches.

// statementCounter is one of the numbers that a result has for each statement.
type statementCounter struct {
	valueIn func(result.Statement) int64
	// minCalls is the number of calls per message from which a statement can fail the gate. A rarer statement may
	// come from a timer that was too slow to be seen, or run once per batch, whose size follows the machine's load.
	minCalls float64
	unit     string // "" for the calls themselves
}

var (
	callCounter  = statementCounter{valueIn: func(s result.Statement) int64 { return s.Calls }, minCalls: 0.8}
	blockCounter = statementCounter{
		valueIn:  func(s result.Statement) int64 { return s.Blocks },
		minCalls: 0.2,
		unit:     "blocks",
	}
	rowCounter = statementCounter{
		valueIn:  func(s result.Statement) int64 { return s.Rows },
		minCalls: 0.2,
		unit:     "rows",
	}
)

// sawTimers reports whether a run also counted the statements that its service runs while idle,
// which are those of its timers.
func sawTimers(r *result.Result) bool {
	return r.Work != nil && len(r.Work.Statements) > 0 && r.Work.Statements[0].IdleCallsPerSecond != nil
}

// timerShare returns the share of a statement's calls that would have run without messages.
func timerShare(w *result.Work, s result.Statement) float64 {
	if s.IdleCallsPerSecond == nil || s.Calls == 0 {
		return 0
	}
	return min(1, *s.IdleCallsPerSecond*w.Seconds/float64(s.Calls))
}

// timerPartPerMessage returns the part of the counter that timers caused, per message.
func (counter *statementCounter) timerPartPerMessage(w *result.Work) (total float64) {
	for _, s := range w.Statements {
		total += timerShare(w, s) * float64(counter.valueIn(s)) / float64(w.Messages)
	}
	return total
}

// sumPerMessage returns the counter of some statements per message, without the part of timers.
func (counter *statementCounter) sumPerMessage(w *result.Work, texts []string) (total float64) {
	for _, s := range w.Statements {
		if slices.Contains(texts, s.Text) {
			total += (1 - timerShare(w, s)) * float64(counter.valueIn(s)) / float64(w.Messages)
		}
	}
	return total
}

// statementTexts returns the sorted texts of the statements of all runs.
func (p pairedRuns) statementTexts() (texts []string) {
	for _, r := range slices.Concat(p.baseline, p.candidate) {
		for _, s := range r.Work.Statements {
			texts = append(texts, s.Text)
		}
	}
	slices.Sort(texts)
	return slices.Compact(texts)
}

// maxTimerShare is the timerShare from which a statement cannot fail the gate. A poller slows down under load, so
// subtracting its idle rate gives an inexact number of calls.
const maxTimerShare = 0.5

// messageDrivenStatements returns the statements that messages cause. Such a statement has at least
// minCalls per message in some run, and is not dominated by timers in any.
func (counter *statementCounter) messageDrivenStatements(runs pairedRuns) []string {
	frequent := map[string]bool{}
	timed := map[string]bool{}
	for _, r := range slices.Concat(runs.baseline, runs.candidate) {
		for _, s := range r.Work.Statements {
			frequent[s.Text] = frequent[s.Text] || callCounter.sumPerMessage(r.Work, []string{s.Text}) >= counter.minCalls
			timed[s.Text] = timed[s.Text] || timerShare(r.Work, s) >= maxTimerShare
		}
	}
	return slices.DeleteFunc(runs.statementTexts(), func(text string) bool { return !frequent[text] || timed[text] })
}

// mediansPerMessage returns the counter of one statement per message, in the baseline and the
// candidate.
func (counter *statementCounter) mediansPerMessage(runs pairedRuns, text string) (was, now float64) {
	value := measure(func(r *result.Result) (float64, bool) { return counter.sumPerMessage(r.Work, []string{text}), true })
	return stats.Median(value.valuesOf(runs.baseline)), stats.Median(value.valuesOf(runs.candidate))
}

// timersGrew reports whether the candidate's timers run clearly more statements per second than the baseline's:
// more than 25 % plus one.
func timersGrew(runs pairedRuns) bool {
	rate := measure(func(r *result.Result) (total float64, ok bool) {
		if !sawTimers(r) {
			return 0, r.Work != nil && r.Work.Statements != nil
		}
		for _, s := range r.Work.Statements {
			total += timerShare(r.Work, s) * float64(s.Calls) / r.Work.Seconds
		}
		return total, true
	})
	was := rate.valuesOf(runs.baseline)
	now := rate.valuesOf(runs.candidate)
	return len(was) > 0 && len(now) > 0 && stats.Median(now) > 1.25*stats.Median(was)+1
}
