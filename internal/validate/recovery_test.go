package validate_test

import (
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/validate"
)

// unrecovered returns a run whose load ended 3 s after its fault, before the recovery.
func unrecovered() *result.Result {
	storm := result.Storm{Outcome: result.StormUndecided, RecoveryAtLeastSeconds: new(3.0), RecoveryEstimateSeconds: new(60.0)}
	return &result.Result{
		Observed:   result.SeeAll,
		Phases:     []result.Phase{{Name: "load", StartSeconds: 0.5, EndSeconds: 10.5}},
		Faults:     []result.Fault{{Kind: profile.FaultWorkersFail, StartSeconds: 1.5, EndSeconds: 7.5, Storm: &storm}},
		RetryStorm: storm,
	}
}

func TestCheck_recoveryThatOutlastedTheLoad(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		thresholds []string
		exitCode   int
	}{
		{nil, result.ExitPass},
		{[]string{"retry_storm.recovery_seconds>0"}, result.ExitPass},
		{[]string{"retry_storm.recovery_seconds>=3s"}, result.ExitPass},
		{[]string{"retry_storm.outcome==undecided"}, result.ExitPass},
		{[]string{"retry_storm.recovery_seconds<15s"}, result.ExitInvalid},
		{[]string{"retry_storm.recovery_seconds>15s"}, result.ExitInvalid},
		{[]string{"faults.0.storm.recovery_seconds<15s"}, result.ExitInvalid},
		{[]string{"retry_storm.outcome==recovered"}, result.ExitInvalid},
		{[]string{"retry_storm.recovery_seconds<=3s"}, result.ExitMissed},
		{[]string{"retry_storm.outcome==stable"}, result.ExitMissed},
		{[]string{"retry_storm.recovery_seconds<15s", "messages.offered>0"}, result.ExitMissed}, // worse is never better
	} {
		res := unrecovered()
		var f validate.Findings
		f.Check(res, &profile.Profile{Thresholds: c.thresholds})
		f.Decide(res, false)
		if res.Run.ExitCode != c.exitCode || !res.Measured() || res.Unmet() != (c.exitCode != result.ExitPass) {
			t.Errorf("%v: exit code %d, want %d; measured %t, unmet %t", c.thresholds, res.Run.ExitCode, c.exitCode, res.Measured(), res.Unmet())
		}
		if c.exitCode != result.ExitInvalid {
			continue
		}
		want := result.Problem{
			What: "the load ended before the recovery, which leaves 1 threshold undecided",
			Fix:  "set load.duration=102s to measure the recovery",
		}
		if got := describe.Problems(res); len(got) != 1 || got[0] != want {
			t.Errorf("problems %q, want %q", got, want)
		}
		if fix, unchecked := describe.Recovery(res), describe.Unchecked(res); fix != "" || strings.Contains(strings.Join(unchecked, ""), "recovery") {
			t.Errorf("the answer repeats its problem: %q, %q", fix, unchecked)
		}
	}
}

func TestCheck_undecidedThresholdKeepsAnInvalidRunUnusable(t *testing.T) {
	t.Parallel()
	res := unrecovered()
	var f validate.Findings
	f.Samples("confirm", 0, &profile.Load{Rate: 1})
	f.Check(res, &profile.Profile{Thresholds: []string{"retry_storm.recovery_seconds<15s"}})
	f.Decide(res, false)
	if res.Measured() {
		t.Error("a run without samples counts as measured")
	}
}
