package result

import "slices"

// Shares of the machine's CPU time that other programs used.
const (
	MinOthersShare   = 0.25 // they are named as a cause: half a CPU out of two
	noisyOthersShare = 0.5  // they slow the servers, even if spillway itself was on time
)

// Noise returns how the machine distorted the run's timings and rates, or "" if there is no sign of
// that. With expect.busy_machine, such a run can pass.
func (r *Result) Noise() string {
	issues := slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool { return !f.IsHostIssue() })
	others := r.OthersText(MinOthersShare)
	switch {
	case len(issues) == 0:
		return r.OthersText(noisyOthersShare)
	case others == "":
		return issues[0].Headline() + andMore(len(issues)-1)
	default:
		return others + ", and " + issues[0].Headline() + andMore(len(issues)-1)
	}
}

// NoiseIsProblem reports whether Noise is among the Problems.
func (r *Result) NoiseIsProblem() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.IsHostIssue() && f.Severity == Error })
}

// OthersText describes the CPU time of other programs, if it reached a share.
func (r *Result) OthersText(minShare float64) string {
	if share := r.Process.OthersShareOfMachine; share != nil && *share >= minShare {
		return "other programs used " + PercentText(*share) + " of the CPU time"
	}
	return ""
}

// NoiseFix returns what to do about a run that host issues invalidated, or "" for any other run.
func (r *Result) NoiseFix() string {
	if !r.InvalidOnlyByHost() {
		return ""
	}
	advice := "rerun when the machine is less busy, or at a lower rate"
	if r.OthersText(MinOthersShare) != "" {
		advice = "stop the other programs, and rerun"
	} else if r.InvalidOnlyByCPUSteal() {
		advice = "rerun, or use a machine with dedicated CPUs"
	}
	return advice + "; to accept noisy timings, add --busy-machine"
}
