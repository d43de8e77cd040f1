package gate

import (
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
)

// This file judges the diagnoses that only the candidate has. Noise causes none, so invalid runs count too.

// unsafeDiagnoses are the defects that would lose a message in a crash, even if the run that showed
// them lost none.
var unsafeDiagnoses = []string{result.CodeAutoAck, result.CodeAckBeforeCommit, result.CodeAckBeforeConfirm}

// newDiagnoses returns a check for each diagnosis that only the candidate has.
func newDiagnoses(c *compare.Comparison) (checks []Check) {
	for _, r := range c.AllB {
		for _, f := range r.Findings {
			isNew := result.IsDiagnosis(f.Code) && countWithFinding(c.AllA, f.Code) == 0
			isReported := slices.ContainsFunc(checks, func(check Check) bool { return check.Name == f.Code })
			if isNew && !isReported {
				checks = append(checks, checkDiagnosis(c, f))
			}
		}
	}
	return checks
}

// checkDiagnosis fails an unsafe diagnosis that every run of the candidate has. Any other is only a note.
func checkDiagnosis(c *compare.Comparison, f result.Finding) Check {
	runs := countWithFinding(c.AllB, f.Code)
	check := Check{Name: f.Code, Reason: f.Headline() + onlyInCandidate(runs, c.AllB), difference: &difference{harm: harmless}, isDiagnosis: true}
	if isClearlyNew(c, f, runs) {
		check.newFinding = f.Code
	}

	if slices.Contains(unsafeDiagnoses, f.Code) && runs == len(c.AllB) && observedAlike(c) {
		check.difference = provenDefect()
		check.Final = runs >= minPairsToJudge
		check.problem.Fix = f.Remedy()
	}
	return check
}

// isClearlyNew reports whether most runs of the candidate have a diagnosis that a run of the baseline would have shown. The
// cause of a broken guarantee does not count, since the answer leads with it.
func isClearlyNew(c *compare.Comparison, f result.Finding, runs int) bool {
	wouldShowIt := func(r *result.Result) bool { return !maySeeLess(r, c.AllB[0]) }
	isCause := f.Severity == result.Error && c.BrokeGuarantee(c.B)
	return 2*runs > len(c.AllB) && !isCause && slices.ContainsFunc(c.AllA, wouldShowIt)
}

func countWithFinding(runs []*result.Result, code string) int {
	return countRuns(runs, func(r *result.Result) bool { return r.HasFinding(code) })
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
