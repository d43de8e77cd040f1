package gate

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
)

// This file judges the defects that ordinary runs of a user's service reveal, without a drill.
// Noise does not cause such defects, so invalid runs count too.

// checkWorks names the check that the candidate starts, completes messages, and does not crash.
const checkWorks = "service works"

// unsafeDiagnoses are the defects that would lose a message in a crash, even if the run that showed
// them lost none.
var unsafeDiagnoses = []string{result.CodeAutoAck, result.CodeAckBeforeCommit, result.CodeAckBeforeConfirm}

// newDiagnoses returns a check for each diagnosis that only the candidate has. An unsafe one fails the gate if every
// run of the candidate has it. Any other is only a note.
func newDiagnoses(c *compare.Comparison) (checks []Check) {
	for _, r := range c.AllB {
		for _, f := range r.Findings {
			has := func(r *result.Result) bool { return r.HasFinding(f.Code) }
			isNewDiagnosis := result.IsDiagnosis(f.Code) && !slices.ContainsFunc(c.AllA, has)
			isReported := slices.ContainsFunc(checks, func(check Check) bool { return check.Name == f.Code })
			if !isNewDiagnosis || isReported {
				continue
			}
			runsWithIt := countRuns(c.AllB, has)
			check := Check{
				Name:        f.Code,
				difference:  &difference{harm: harmless},
				Reason:      f.Headline() + onlyInCandidate(runsWithIt, c.AllB),
				isDiagnosis: true,
			}
			check.newFinding = newDiagnosisName(c, f, runsWithIt)
			if runsWithIt == len(c.AllB) && slices.Contains(unsafeDiagnoses, f.Code) && observedAlike(c) {
				check.difference = provenDefect()
				check.Final = runsWithIt >= minPairsToJudge
				check.problem = result.Problem{Fix: f.Remedy()}
			}
			checks = append(checks, check)
		}
	}
	return checks
}

func provenDefect() *difference { return &difference{harm: behaviour, evidence: proven} }

const fixChannelErrors = "settle each delivery once, and use only exchanges and queues that exist; the service's log may have the broker's error"

// checkChannels returns a check if an error has closed a channel only in runs of the candidate.
func checkChannels(c *compare.Comparison) []Check {
	failed := countRuns(c.AllB, func(r *result.Result) bool { return result.OrZero(r.ChannelErrors()) > 0 })
	// A count of nil means that the run could not observe the channels.
	mayHaveFailed := func(r *result.Result) bool { return r.ChannelErrors() == nil || *r.ChannelErrors() > 0 }
	if failed == 0 || slices.ContainsFunc(c.AllA, mayHaveFailed) {
		return nil
	}
	check := Check{Name: "channel errors", difference: &difference{harm: behaviour, evidence: unrepeated}, standsAlone: true}
	check.Reason = "an error closed a channel with unsettled deliveries" + onlyInCandidate(failed, c.AllB)
	check.problem.Fix = fixChannelErrors
	if failed >= roundsToProve { // as often as the failure of a drill must repeat
		check.difference.evidence = proven
		check.Final = true
	}
	return []Check{check}
}

// observedAlike reports whether the baseline was observed as closely as the candidate. A run of
// another release, or one without the wire observer, may lack a diagnosis whatever the service
// does.
func observedAlike(c *compare.Comparison) bool {
	return len(c.AllA) > 0 && !slices.ContainsFunc(c.AllA, func(r *result.Result) bool {
		return r.Observed.Lacks(result.SeeEachDelivery) || maySeeLess(r, c.AllB[0])
	})
}

// maySeeLess reports whether a run of the baseline may have missed what one of the candidate saw.
func maySeeLess(baseline, candidate *result.Result) bool {
	isOtherRelease := baseline.Run.Version != candidate.Run.Version || baseline.Run.Revision != candidate.Run.Revision
	lacksDeliveries := baseline.Observed.Lacks(result.SeeEachDelivery) && !candidate.Observed.Lacks(result.SeeEachDelivery)
	lacksCommits := baseline.Commits() == nil && candidate.Commits() != nil
	return isOtherRelease || lacksDeliveries || lacksCommits
}

func onlyInCandidate(n int, candidate []*result.Result) string {
	return fmt.Sprintf(" (in %d of %d runs, and in none of the baseline)", n, len(candidate))
}

func countRuns(runs []*result.Result, match func(*result.Result) bool) (n int) {
	for _, r := range runs {
		if match(r) {
			n++
		}
	}
	return n
}

// checkServiceWorks returns a check if the candidate completes nothing or crashes, where the
// baseline works.
func (g Gate) checkServiceWorks(c *compare.Comparison) []Check {
	if !IsUserService(c.AllB) || !allWork(c.AllA) {
		return nil
	}
	check := Check{Name: checkWorks, standsAlone: true}
	runs := c.AllB
	var example *result.Result
	switch crashes := countRuns(runs, (*result.Result).Crashed); {
	case countRuns(runs, completedNothing) == len(runs):
		example = runs[0]
		check.difference = provenDefect()
		check.Final = true
		check.Reason = "the candidate completed no message"
	case crashes > 0:
		example = runs[slices.IndexFunc(runs, (*result.Result).Crashed)]
		check.Reason = "the candidate crashed" + onlyInCandidate(crashes, runs)
		if inMostRuns := 2*crashes > len(runs); inMostRuns {
			check.difference = provenDefect()
			check.Final = crashes > 1
		} else {
			check.Status = Pass // but not final, so the gate runs more pairs
		}
	default:
		return nil
	}
	check.Reason = result.Joined(": ", check.Reason, g.errorOf(example))
	return []Check{check}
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
	if problems := r.Problems(); len(problems) > 0 {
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
	return &Report{
		Name: baseline.Run.Name, At: baseline.Run.FinishedAt, Status: Fail,
		Comparison: &compare.Comparison{
			A:      compare.Side{Name: nameBaseline, Runs: runs},
			B:      compare.Side{Name: nameCandidate},
			AllA:   runs,
			Paired: true,
		},
		Checks: []Check{
			{Name: checkComparable, Status: Invalid, Reason: "the candidate has no run"},
			{
				Name:        checkWorks,
				Status:      Fail,
				Reason:      "the candidate does not start: " + cause,
				Final:       true,
				standsAlone: true,
				difference:  provenDefect(),
			},
		},
	}
}
