package drill

import (
	"cmp"
	"slices"

	"spillway/internal/result"
)

// This file has the one ranking of results. The worst one gives a series both its verdict and its exit code.

// Verdict is Pass only if a drill passed, and none failed or was inconclusive.
func (r *Report) Verdict() result.Verdict {
	switch worstResult(r.Drills).Status {
	case Fail:
		return result.Fail
	case Pass:
		return result.Pass
	default:
		return result.Invalid
	}
}

// ExitCode returns the exit code of the worst result. It is that of an invalid run if no drill has a verdict.
func ExitCode(results []Result) int {
	switch o := worstResult(results); o.Status {
	case Pass, Fail:
		return o.ExitCode
	case Inconclusive:
		return cmp.Or(o.ExitCode, result.ExitInvalid)
	default:
		return result.ExitInvalid
	}
}

// worstResult returns the result that decides a series, or the zero value if there is none.
func worstResult(results []Result) Result {
	if len(results) == 0 {
		return Result{}
	}
	return slices.MaxFunc(results, func(a, b Result) int {
		return cmp.Or(cmp.Compare(statusRank(a.Status), statusRank(b.Status)), cmp.Compare(exitCodeRank(&a), exitCodeRank(&b)))
	})
}

// statusRank puts a failure above an inconclusive drill, since each drill is a run of its own: the doubts
// about one do not weaken what another has shown.
func statusRank(s Status) int { return slices.Index([]Status{Skipped, Pass, Inconclusive, Fail}, s) }

// exitCodeRank orders the results of one status. A failure has ExitInternal only if the auditor disagrees
// with the run, which discredits every other count.
func exitCodeRank(o *Result) int {
	if o.Status == Fail {
		return slices.Index([]int{result.ExitMissed, result.ExitBroken, result.ExitInternal}, o.ExitCode)
	}
	return slices.Index([]int{result.ExitPass, result.ExitInterrupted, result.ExitInternal, result.ExitEnvironment, result.ExitInvalid}, o.ExitCode)
}
