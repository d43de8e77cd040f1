package gate

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// This file judges whether a user's service works in ordinary runs: it starts, completes messages, does not crash, and keeps
// its channels open. Noise causes no such defect, so invalid runs count too. Each check has one of three forms.

// checkWorks names the check that the candidate starts, completes messages, and does not crash.
const checkWorks = "service works"

// defect fails the gate. Unless it is final, further pairs may take that back.
func defect(name, reason string, isFinal bool) Check {
	return Check{Name: name, Reason: reason, Final: isFinal, difference: provenDefect(), standsAlone: true}
}

// unrepeatedDefect counts as not checked, and makes the gate run more pairs.
func unrepeatedDefect(name, reason string) Check {
	return Check{Name: name, Reason: reason, difference: &difference{harm: behaviour, evidence: unrepeated}, standsAlone: true}
}

// doubt makes the gate run more pairs. If it is still a doubt after those, the gate passes and names it.
func doubt(name, reason string) Check {
	return Check{Name: name, Reason: reason, Status: Pass, standsAlone: true}
}

func provenDefect() *difference { return &difference{harm: behaviour, evidence: proven} }

const fixChannelErrors = "settle each delivery once, and use only exchanges and queues that exist; the service's log may have the broker's error"

// checkChannels returns a check if an error has closed a channel only in runs of the candidate.
func checkChannels(c *compare.Comparison) []Check {
	const name = "channel errors"
	hasFailed := func(r *result.Result) bool { return result.OrZero(r.ChannelErrors()) > 0 }
	mayHaveFailed := func(r *result.Result) bool { return r.ChannelErrors() == nil || hasFailed(r) } // nil if not observed
	failed := countRuns(c.AllB, hasFailed)
	if failed == 0 || slices.ContainsFunc(c.AllA, mayHaveFailed) {
		return nil
	}

	reason := "an error closed a channel with unsettled deliveries" + onlyInCandidate(failed, c.AllB)
	if failed < roundsToProve { // as often as the failure of a drill must repeat
		return []Check{unrepeatedDefect(name, reason)}
	}

	check := defect(name, reason, true)
	check.problem.Fix = fixChannelErrors
	return []Check{check}
}

// checkServiceWorks returns a check if the candidate completes nothing or crashes, where the baseline works.
func (g Gate) checkServiceWorks(c *compare.Comparison) []Check {
	runs := c.AllB
	if !IsUserService(runs) || !allWork(c.AllA) {
		return nil
	}

	if countRuns(runs, completedNothing) == len(runs) {
		return []Check{defect(checkWorks, result.Joined(": ", "the candidate completed no message", g.errorOf(runs[0])), true)}
	}

	crashed := filter(runs, (*result.Result).Crashed)
	if len(crashed) == 0 {
		return nil
	}

	reason := result.Joined(": ", "the candidate crashed"+onlyInCandidate(len(crashed), runs), g.errorOf(crashed[0]))
	if inMostRuns := 2*len(crashed) > len(runs); !inMostRuns {
		return []Check{doubt(checkWorks, reason)}
	}
	return []Check{defect(checkWorks, reason, len(crashed) > 1)}
}

func onlyInCandidate(n int, candidate []*result.Result) string {
	return fmt.Sprintf(" (in %d of %d runs, and in none of the baseline)", n, len(candidate))
}

func countRuns(runs []*result.Result, match func(*result.Result) bool) int {
	return len(filter(runs, match))
}

// errorOf returns the error that the service logged in a run, or else the run's own description of
// the problem.
func (g Gate) errorOf(r *result.Result) string {
	if g.LoggedError != nil {
		if text := g.LoggedError(r); text != "" {
			return text
		}
	}
	firstExit, _ := r.Finding(result.CodeServiceEnded)
	exit := cmp.Or(r.FirstCrash(), firstExit) // its headline is "" if the service never exited
	if problems := describe.Problems(r); len(problems) > 0 {
		return cmp.Or(exit.Headline(), result.Joined(": ", problems[0].What, problems[0].Why))
	}
	return exit.Headline()
}

func allWork(runs []*result.Result) bool {
	isBroken := func(r *result.Result) bool { return r.Messages.Applied == 0 || r.Crashed() }
	return len(runs) > 0 && !slices.ContainsFunc(runs, isBroken)
}

// completedNothing reports whether a service got messages, and is known to have applied none. If the run cannot
// see which messages were applied, that is known only if the service never committed.
func completedNothing(r *result.Result) bool {
	neverCommitted := r.Commits() != nil && r.Commits().Count == 0
	isSure := r.Known("messages.applied") || neverCommitted
	gotMessages := r.Messages.Offered > 0 && r.Messages.Returned == 0
	appliedNone := isSure && r.Messages.Applied == 0
	return gotMessages && appliedNone && !r.Interrupted()
}

// StartError is returned by a run whose service has failed to start, by its own fault.
type StartError struct {
	Cause string // how the service ended, and what it logged
	Err   error  // of the run
}

func (e *StartError) Error() string { return e.Err.Error() }
func (e *StartError) Unwrap() error { return e.Err }

// notStarted returns the report on a candidate that did not start, where the baseline has made one
// working run.
func notStarted(baseline *result.Result, cause string) *Report {
	runs := []*result.Result{baseline}
	c := &compare.Comparison{A: compare.Side{Name: nameBaseline, Runs: runs}, B: compare.Side{Name: nameCandidate}, AllA: runs, Paired: true}

	r := &Report{Name: baseline.Run.Name, Comparison: c}
	r.add(
		Check{Name: checkComparable, Status: Invalid, Reason: "the candidate has no run"},
		defect(checkWorks, "the candidate does not start: "+cause, true),
	)
	return r
}
