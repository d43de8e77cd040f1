package drill

import (
	"cmp"
	"slices"

	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// This file says why a series stopped early, and shows the drills that did not run as one.

const interrupted = "interrupted"

// StopReason returns why the series has left out its later drills, or "".
func (r *Report) StopReason() (reason string) {
	for i := range r.Drills {
		o := &r.Drills[i]
		reason = cmp.Or(reason, o.messageProblem, o.stopReason)
		if o.ExitCode == result.ExitInterrupted {
			reason = cmp.Or(reason, interrupted)
		}
	}
	return reason
}

// Rows returns the rows of the table of drills. If the series stopped early, the drills that did not run share the
// last row, and no row repeats the reason, which is in the headline.
func (r *Report) Rows() (rows []Result) {
	if r.StopReason() == "" {
		return joinAwaiting(r.Drills)
	}

	isSteadyQuoted := slices.ContainsFunc(r.Drills, func(o Result) bool { return o.quotesSteady })
	var left []Result
	for _, o := range r.Drills {
		if isSteadyQuoted && o.Name == trial.SteadyLoad {
			o.Summary = "stopped the series"
		}
		if o.wasLeftOut() {
			left = append(left, o)
		} else {
			rows = append(rows, o)
		}
	}
	if len(left) == 0 {
		return rows
	}
	return append(rows, joinRows(left, "not run"))
}

// wasLeftOut reports whether a drill was not run and has nothing to report. A steady-load whose template was proven
// wrong has no attempt either, but it has a summary.
func (o *Result) wasLeftOut() bool { return o.Attempts == 0 && o.Summary == "" }

// joinRows returns one row for drills that share their advice, so the worst result stands for all.
func joinRows(drills []Result, summary string) Result {
	row := worstResult(drills)
	row.Summary = summary
	if len(drills) > 1 {
		row.Title = result.Plural(len(drills), "drill")
		row.Description = ""
	}
	return row
}

// notRunAfter returns the result of a drill that is not run because steady-load did not pass. If
// steady-load is not reported itself, this result states the cause.
func (s *Suite) notRunAfter(name string, steady *Result) Result {
	o := notRun(name, "not run: steady load did not pass", steady.ExitCode)
	o.stopReason = cmp.Or(steady.messageProblem, steady.Line())
	o.quotesSteady = !steady.hasMessageProblem()
	if !s.reportsSteady {
		o.Reasons = []string{"not run: " + steady.Line()}
		o.Remedies = steady.Remedies
		o.Notes = steady.Notes
	}
	return o
}

// markInterrupted is called for each named drill that ends after an interrupt. It makes the first one that has neither
// passed nor failed inconclusive, so that an interrupted suite does not pass.
func markInterrupted(t *task, tasks []*task) {
	isMarked := func(other *task) bool {
		return other.done && !other.unnamed && other.result.ExitCode == result.ExitInterrupted
	}
	if o := t.result; o.Status != Pass && o.Status != Fail && !slices.ContainsFunc(tasks, isMarked) {
		o.Status = Inconclusive
		o.ExitCode = result.ExitInterrupted
	}
}
