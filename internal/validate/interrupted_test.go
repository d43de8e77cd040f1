package validate_test

import (
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/validate"
)

// slowRun returns a run of n messages that took up to 3 s. Two are parked, and one is still queued.
func slowRun(n int64) *result.Result {
	latency := result.Latency{Count: n, Min: 1, Mean: 2, P50: 2, P90: 3, P95: 3, P99: 3, P999: 3, Max: 3}
	return &result.Result{
		Observed:  result.SeeAll,
		Messages:  result.Messages{Offered: n, Confirmed: n, Applied: n - 3, Parked: 2, ParkedValid: new(int64), QueuedAtEnd: 1},
		Rates:     result.Rates{Applied: new(10.0)},
		Latency:   result.Latencies{Confirm: new(latency), Sojourn: new(latency)},
		OldestAge: result.OldestAges{Unsettled: &result.Age{Max: 3}},
	}
}

func TestCheck_interruptedRunFailsOnlyByAFinalMiss(t *testing.T) {
	t.Parallel()
	const open, final = result.ExitInterrupted, result.ExitMissed
	threshold := func(text string) profile.Profile { return profile.Profile{Thresholds: []string{text}} }
	redriven := threshold("messages.parked<1")
	redriven.Redrive.Rate = 10
	for name, row := range map[string]struct {
		profile         profile.Profile
		inLoad, inDrain int
	}{
		"a met threshold":        {threshold("latency_seconds.sojourn.p99<5s"), open, open},
		"a percentile":           {threshold("latency_seconds.sojourn.p99<1s"), open, final},
		"a rate":                 {threshold("rates.applied_per_second>20"), open, final},
		"an age":                 {threshold("oldest_age_seconds.unsettled.max<1s"), final, final},
		"a count above":          {threshold("messages.parked==1"), final, final},
		"a count below":          {threshold("messages.parked==3"), open, final},
		"a lower bound":          {threshold("messages.applied>=400"), open, final},
		"a count that may fall":  {threshold("messages.queued_at_end<1"), open, final},
		"a count to be redriven": {redriven, open, final},
		"no value":               {threshold("latency_seconds.service.max<1s"), open, open},
		"too many parked":        {profile.Profile{Expect: profile.Expect{Parked: new(int64(1))}}, final, final},
		"too few parked":         {profile.Profile{Expect: profile.Expect{Parked: new(int64(3))}}, open, final},
		"a backlog":              {profile.Profile{Expect: profile.Expect{Queued: new(int64)}}, open, final},
	} {
		for cutShort, want := range map[bool]int{true: row.inLoad, false: row.inDrain} {
			res := slowRun(200)
			f := validate.Findings{CutShort: cutShort}
			f.Warn(result.CodeInterrupted, "the run was interrupted")
			f.Check(res, &row.profile)
			f.Decide(res, true)
			if res.Run.ExitCode != want || (res.Verdict == result.Interrupted) != (want == open) || (describe.FirstError(res) == "") != (want == open) || res.Measured() {
				t.Errorf("%s, cut short %t: %s with exit code %d, want %d: %v", name, cutShort, res.Verdict, res.Run.ExitCode, want, res.Findings)
			}
		}
	}
}

func TestConclude_tooFewSamplesVoidOnlyPercentiles(t *testing.T) {
	t.Parallel()
	for threshold, want := range map[string]int{
		"messages.parked<=2":                      result.ExitPass,
		"latency_seconds.confirm.max<5s":          result.ExitPass,
		"latency_seconds.confirm.max<1s":          result.ExitMissed,
		"latency_seconds.confirm.p99<5s":          result.ExitInvalid,
		"latency_seconds.confirm.p50<1s":          result.ExitInvalid,
		"latency_seconds.sojourn.p99<5s":          result.ExitInvalid,
		"latency_seconds.service.p99<5s":          result.ExitPass, // it has enough samples of its own
		"classes.a.latency_seconds.sojourn.p95>0": result.ExitInvalid,
	} {
		res := slowRun(40)
		res.Latency.Service = slowRun(100).Latency.Sojourn
		res.Classes = map[string]*result.Class{"a": {Latency: result.ClassLatencies{Sojourn: slowRun(20).Latency.Sojourn}}}
		p := &profile.Profile{Thresholds: []string{threshold}}
		var f validate.Findings
		f.Samples("confirm", 40, &p.Load)
		f.Conclude(res, p, false, false)
		if res.Run.ExitCode != want || !res.Measured() {
			t.Errorf("%s: exit code %d, want %d: %v", threshold, res.Run.ExitCode, want, res.Findings)
		}
		problem := result.Problem{What: "there were too few samples for a percentile, which leaves 1 threshold undecided", Fix: "raise load.rate or load.duration"}
		if got := describe.Problems(res); want == result.ExitInvalid && (len(got) != 1 || got[0] != problem) {
			t.Errorf("%s: problems %q, want %q", threshold, got, problem)
		}
	}
}

func TestSamples_adviseNothingAfterAnInterrupt(t *testing.T) {
	t.Parallel()
	f := validate.Findings{CutShort: true}
	f.Samples("confirm", 0, &profile.Load{Rate: 1})
	if found := f.All()[0]; found.Severity != result.Warning || found.Fix != "" {
		t.Errorf("got %+v, want a warning without a fix", found)
	}
}
