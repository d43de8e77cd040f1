package gate_test

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
)

func TestTails(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		was, now gatetest.Storm
		want     gate.Status
		says     string
	}{
		"unchanged":                   {gatetest.MildStorm, gatetest.MildStorm, gate.Pass, "no worse than its baseline in 8 metrics"},
		"fivefold p99":                {gatetest.MildStorm, gatetest.Storm{P99: 5.6, Age: 1.2, Size: 50, Recovery: 0.9}, gate.Fail, result.NameOf("latency_seconds.sojourn.p99") + ": 5.60 s, up from 1.10 s (limit +380 ms)"},
		"fivefold age":                {gatetest.MildStorm, gatetest.Storm{P99: 1.1, Age: 6, Size: 50, Recovery: 0.9}, gate.Fail, "Oldest-message age: 6.00 s"},
		"twice the storm":             {gatetest.MildStorm, gatetest.Storm{P99: 1.1, Age: 1.2, Size: 100, Recovery: 0.9}, gate.Fail, "Retry storm size: 100"},
		"slow recovery":               {gatetest.MildStorm, gatetest.Storm{P99: 1.1, Age: 1.2, Size: 50, Recovery: 5.4}, gate.Fail, "Recovery time: 5.40 s"},
		"no recovery":                 {gatetest.MildStorm, gatetest.Storm{P99: 1.1, Age: 1.2, Size: 50, Recovery: -1}, gate.Fail, "7.00 s, up from 900 ms"},
		"no recovery in a short run":  {gatetest.Storm{P99: 1.1, Age: 1.2, Size: 50, Recovery: 7.5}, gatetest.Storm{P99: 1.1, Age: 1.2, Size: 50, Recovery: -1}, gate.Undecided, "no recovery was seen in 10 runs"},
		"recovery where none was":     {gatetest.Storm{P99: 1.1, Age: 1.2, Size: 50, Recovery: -1}, gatetest.MildStorm, gate.Pass, "no worse"},
		"a storm where none was":      {gatetest.Storm{P99: 1.1, Age: 1.2, Size: 0, Recovery: 0.9}, gatetest.MildStorm, gate.Fail, "up from 0 (limit +10)"},
		"below the relative floor":    {gatetest.Storm{P99: 10, Age: 10, Size: 500, Recovery: 10}, gatetest.Storm{P99: 12.5, Age: 12.5, Size: 625, Recovery: 12.5}, gate.Pass, "within the"},
		"below the absolute floors":   {gatetest.Storm{P99: 0.005, Age: 0.01, Size: 0, Recovery: 0}, gatetest.Storm{P99: 0.04, Age: 0.2, Size: 8, Recovery: 0.9}, gate.Pass, "within the"},
		"better in each of the tails": {gatetest.MildStorm, gatetest.Storm{P99: 0.1, Age: 0.1, Size: 0, Recovery: 0}, gate.Pass, "no worse"},
	} {
		r := gatetest.Judged(t, gatetest.StormRuns(10, c.was, 0, 1), gatetest.StormRuns(10, c.now, 0, 2), true)
		if r.Status != c.want || !strings.Contains(headlineOf(r), c.says) {
			t.Errorf("%s: %s\nwant %s: ...%s", name, headlineOf(r), c.want, c.says)
		}
		must.Get(json.Marshal(r.Answer("")))(t) // fails on an infinite number
	}
}

func TestTails_millisecondNoiseIsAPass(t *testing.T) {
	t.Parallel()
	quick := gatetest.Storm{P99: 0.004, Age: 0.01}
	for seed := range uint64(20) {
		if r := gatetest.Judged(t, gatetest.StormRuns(10, quick, 0.7, 2*seed), gatetest.StormRuns(10, quick, 0.7, 2*seed+1), true); r.Status != gate.Pass {
			t.Errorf("seed %d: %s", seed, headlineOf(r))
		}
	}
}

func TestTails_wideBoundsPreventEarlyPass(t *testing.T) {
	t.Parallel()
	for worst, stops := range map[float64]bool{1.15: true, 3: false} {
		was, now := gatetest.StormRuns(7, gatetest.MildStorm, 0.01, 3), gatetest.StormRuns(7, gatetest.MildStorm, 0.01, 5)
		for _, r := range slices.Concat(was, now) {
			r.Inbox.WALBytesPerMessage = result.Number(700)
		}
		now[0].Latency.Sojourn.P99 = worst
		if r := gatetest.Judged(t, was, now, true); r.Status != gate.Pass || r.CanStop() != stops {
			t.Errorf("one p99 of %v s: stops %t, %s", worst, r.CanStop(), headlineOf(r))
		}
	}
}

func TestTails_missingValues(t *testing.T) {
	t.Parallel()
	released, current := gatetest.StormRuns(10, gatetest.MildStorm, 0, 1), gatetest.StormRuns(10, gatetest.MildStorm, 0, 2)
	for _, r := range released {
		r.RetryStorm.SizePerSecond, r.RetryStorm.SmoothedPerSecond = nil, nil
	}
	r := gatetest.Judged(t, released, current, false)
	if want := "Retry storm size (not measured in 10 of 10 runs of the baseline"; r.Status != gate.Pass || !strings.Contains(fullTextOf(r), want) {
		t.Errorf("a baseline of an earlier release: want a pass and %q in\n%s", want, fullTextOf(r))
	}
	if r := gatetest.Judged(t, current, released, false); r.Status != gate.Invalid || !strings.Contains(headlineOf(r), "Retry storm size: no samples") {
		t.Errorf("a candidate without it: %s", headlineOf(r))
	}
}

func TestTails_stormSize(t *testing.T) {
	t.Parallel()
	// side returns runs with both sizes. A smoothed size of 0 is that of a release that lacks it.
	side := func(smoothed, unsmoothed float64, seed uint64) compare.Side {
		runs := gatetest.StormRuns(10, gatetest.MildStorm, 0, seed)
		for _, r := range runs {
			r.RetryStorm.SmoothedPerSecond, r.RetryStorm.SizePerSecond = &smoothed, &unsmoothed
			if smoothed == 0 {
				r.RetryStorm.SmoothedPerSecond = nil
			}
		}
		return compare.Side{Runs: runs}
	}
	oneOldRun := side(50, 400, 1)
	oneOldRun.Runs[3].RetryStorm.SmoothedPerSecond = nil
	for name, c := range map[string]struct {
		was, now compare.Side
		metrics  []compare.Metric
		want     gate.Status
		says     string
		sizes    int // rows of storm sizes in the full answer
	}{
		"unchanged":               {side(50, 400, 1), side(50, 400, 2), nil, gate.Pass, "no worse", 1},
		"both sizes grow":         {side(50, 400, 1), side(150, 900, 2), nil, gate.Fail, "Retry storm size: 150, up from 50 (limit +25.0)", 1},
		"only the peak bin":       {side(50, 400, 1), side(50, 900, 2), nil, gate.Pass, "no worse", 1},
		"the peak bin, by name":   {side(50, 400, 1), side(50, 900, 2), []compare.Metric{{Path: result.UnsmoothedStormPath}}, gate.Fail, "Unsmoothed retry storm size: worse by 125.0 %", 2},
		"an older baseline":       {side(0, 400, 1), side(150, 900, 2), nil, gate.Fail, "Unsmoothed retry storm size: 900, up from 400", 1},
		"an older candidate":      {side(50, 400, 1), side(0, 400, 2), nil, gate.Pass, "no worse", 1},
		"one older run of a side": {oneOldRun, side(50, 900, 2), nil, gate.Fail, "Unsmoothed retry storm size: 900, up from 400", 1},
	} {
		r := must.Get(gate.Gate{Policy: gate.Default(), Metrics: c.metrics}.Judge(c.was, c.now, true))(t)
		text := fullTextOf(r)
		_, metricsTable, _ := strings.Cut(text, "\nChanges of all metrics")
		if r.Status != c.want || !strings.Contains(text, c.says) || strings.Count(metricsTable, "storm size  ") != c.sizes {
			t.Errorf("%s: want %s, %q and %d sizes in\n%s", name, c.want, c.says, c.sizes, text)
		}
	}
}

func TestThroughput_isShownAsAShareOfTheBaseline(t *testing.T) {
	t.Parallel()
	for rate, want := range map[float64]struct {
		status        gate.Status
		says, worseBy string
	}{
		50:   {gate.Fail, "50.0 % lower (limit 4.8 %), down from 100 to 50", "+50.0 %"},
		0:    {gate.Fail, "100.0 % lower (limit 4.8 %), down from 100 to 0", "+100.0 %"},
		95.1: {gate.Fail, "4.9 % lower (limit 4.8 %)", "+4.9 %"}, // --min-effect 0.05 allows 100 / 1.05
		95.3: {gate.Pass, "is worse by 4.7 %, within the 4.8 % allowed", "+4.7 %"},
		200:  {gate.Pass, "no worse", "-100.0 %"},
	} {
		was, now := resulttest.Runs(10, 40, 1), resulttest.Runs(10, 40, 2)
		for i := range was {
			was[i].Rates.Applied, now[i].Rates.Applied = new(100.0), &rate
		}
		g := gate.Gate{Policy: gate.Default(), Metrics: []compare.Metric{{Path: "rates.applied_per_second"}}}
		a := answerOf(must.Get(g.Judge(compare.Side{Runs: was}, compare.Side{Runs: now}, true))(t))
		if m := a.Metrics[0]; a.Status != want.status || !strings.Contains(a.Headline, want.says) || m.WorseBy != want.worseBy || m.Allowed != "4.8 %" {
			t.Errorf("%v/s: %s; worse by %s, allowed %s; want %v", rate, a.Headline, m.WorseBy, m.Allowed, want)
		}
	}
}

func TestTails_decideNothingBesideChosenMetrics(t *testing.T) {
	t.Parallel()
	g := gate.Gate{Policy: gate.Default(), Metrics: []compare.Metric{{Path: "rates.applied_per_second"}}}
	was, now := compare.Side{Runs: gatetest.StormRuns(10, gatetest.MildStorm, 0, 1)}, compare.Side{Runs: gatetest.StormRuns(10, gatetest.Storm{P99: 5.6, Age: 5.7, Size: 50, Recovery: 5.4}, 0, 2)}
	r := must.Get(g.Judge(was, now, true))(t)
	if want := regexp.MustCompile(`Latency p99 +info .* 5\.60 s, up from`); r.Status != gate.Pass || !want.MatchString(fullTextOf(r)) {
		t.Errorf("want a pass and %q in\n%s", want, fullTextOf(r))
	}
}

func TestOwnCost_decidesOnlyIfAskedFor(t *testing.T) {
	t.Parallel()
	was, now := resulttest.Runs(10, 40, 1), resulttest.Runs(10, 40, 2)
	for _, r := range now {
		*r.Process.CPUMicrosecondsPerMessage *= 1.34
	}
	for own, want := range map[bool]gate.Status{false: gate.Pass, true: gate.Fail} {
		policy := gate.Default()
		policy.OwnCost = own
		if r := gatetest.JudgedBy(t, policy, was, now, true); r.Status != want {
			t.Errorf("own cost %v: %s", own, headlineOf(r))
		}
	}
}

// Five misses against none in ten pairs give p = 0.033 or less. That fails a single threshold, but
// is not significant among several.
func TestThresholds_correctedForTheirNumber(t *testing.T) {
	t.Parallel()
	all := []string{"messages.retries_scheduled==0", "messages.parked==0", "messages.shed==0", "messages.nacked==0"}
	for n, want := range map[int]gate.Status{1: gate.Fail, len(all): gate.Pass} {
		was, now := resulttest.Runs(10, 40, 1), resulttest.Runs(10, 40, 2)
		for i, r := range slices.Concat(was, now) {
			r.Thresholds = nil
			for _, expression := range all[:n] {
				r.Thresholds = append(r.Thresholds, result.ThresholdOutcome{Expression: expression, Observed: result.Number(0), OK: i < 15})
			}
		}
		if r := gatetest.Judged(t, was, now, true); r.Status != want {
			t.Errorf("%d thresholds: %s, want %s", n, headlineOf(r), want)
		}
	}
}

func TestTails_onePairIsNoPass(t *testing.T) {
	t.Parallel()
	c := must.Get(compare.Of(compare.Side{Runs: gatetest.StormRuns(1, gatetest.MildStorm, 0, 1)}, compare.Side{Runs: gatetest.StormRuns(1, gatetest.Storm{P99: 5.6, Age: 6, Size: 100, Recovery: 5}, 0, 2)}, compare.Options{Paired: true}))(t)
	for _, got := range gate.CheckTails(gate.Policy{}, c) {
		if got.Status != gate.Unknown {
			t.Errorf("%s is %s, want unknown", got.Name, got.Status)
		}
	}
}

func TestThreshold_unknownPercentileIsNoPass(t *testing.T) {
	t.Parallel()
	now := gatetest.StormRuns(10, gatetest.MildStorm, 0, 2)
	for _, r := range now {
		r.Thresholds = []result.ThresholdOutcome{{Expression: "latency_seconds.sojourn.p99<1s", Undecided: true, UndecidedBy: result.CodeTooFewSamples}}
	}
	r := gatetest.Judged(t, gatetest.StormRuns(10, gatetest.MildStorm, 0, 1), now, true)
	if r.Status != gate.Invalid || !strings.Contains(headlineOf(r), "no samples in 10 of 10 runs") {
		t.Error(headlineOf(r))
	}
}

func TestThreshold_undecidedRecoveryIsNoPass(t *testing.T) {
	t.Parallel()
	const expression = "retry_storm.recovery_seconds<20s"
	was := gatetest.StormRuns(10, gatetest.MildStorm, 0, 1)
	now := gatetest.StormRuns(10, gatetest.MildStorm, 0, 2)
	for _, r := range now {
		r.Thresholds = []result.ThresholdOutcome{{Expression: expression, AtLeast: new(0.5), Undecided: true}}
	}
	if r := gatetest.Judged(t, was, now, true); r.Status != gate.Invalid || !strings.Contains(headlineOf(r), "the load ended before the recovery in 10 of 10 runs") {
		t.Error(headlineOf(r))
	}
}
