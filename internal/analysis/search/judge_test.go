package search_test

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/analysis/stats"
	"spillway/internal/profile"
	"spillway/internal/report/searchdoc"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestTheLoadGoesOnUntilTheOutcomeIsDecided(t *testing.T) {
	t.Parallel()
	tiers := []time.Duration{5 * time.Second, 30 * time.Second, 5 * time.Minute}
	for name, row := range map[string]struct {
		scale  float64
		outage float64
		load   time.Duration
	}{
		"three times the outage":                          {0.02, 10, (5 + 10 + 2 + 3*12 + 5) * time.Second},
		"until the second tier lets the last message go":  {1, 5, (5 + 5 + 2 + 36 + 5) * time.Second},
		"and the third, after an outage that gets so far": {1, 30, (5 + 30 + 2 + 360 + 5) * time.Second},
	} {
		p := &profile.Profile{Topology: profile.Topology{Tiers: tiers, TimeScale: row.scale}}
		s := search.ForOutage(search.Outage{Profile: p, Fault: profile.Fault{Kind: profile.FaultBrokerKill, For: time.Minute}}, time.Minute)
		got := s.ProfileFor(row.outage)
		if got.Load.Duration != row.load {
			t.Errorf("%s: load for %v, want %v", name, got.Load.Duration, row.load)
		}
		if f := got.Faults[0]; len(got.Faults) != 1 || f.Kind != profile.FaultBrokerKill || f.From != 5*time.Second || f.For.Seconds() != row.outage {
			t.Errorf("%s: faults %+v", name, got.Faults)
		}
		if len(p.Faults) > 0 || p.Load.Duration != 0 {
			t.Errorf("%s: the profile itself was changed", name)
		}
	}
}

func TestASearchForAnOutageBeginsWithTheProfiles(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		own, longest time.Duration
		first        float64
	}{{8 * time.Second, time.Minute, 8}, {0, time.Minute, 5}, {time.Minute, 10 * time.Second, 10}, {10 * time.Millisecond, time.Minute, 1}} {
		if s := search.ForOutage(search.Outage{Profile: &profile.Profile{}, Fault: profile.Fault{For: row.own}}, row.longest); s.First != row.first {
			t.Errorf("with a fault of %v and %v at most it begins at %v s, want %v", row.own, row.longest, s.First, row.first)
		}
	}
}

// after returns a run with an outage from 5 s to 10 s and load until 40 s. It takes the outcome,
// the recovery time, and how many of the 100 arrivals per second were applied after the outage.
func after(outcome string, back float64, applied float64) (*result.Result, *result.Series) {
	r := &result.Result{Verdict: result.Pass, RetryStorm: result.Storm{Outcome: outcome}}
	if back >= 0 {
		r.RetryStorm.RecoverySeconds = &back
	}
	r.Faults = []result.Fault{{StartSeconds: 5, EndSeconds: 10}}
	r.Phases = []result.Phase{{Name: "load", EndSeconds: 40}, {Name: "drain", StartSeconds: 40, EndSeconds: 90}}
	s := &result.Series{Numbers: map[string][]float64{}, Texts: map[string][]string{}}
	for i := range 90 {
		phase, offered := "load", 100.0
		if i >= 40 {
			phase, offered = "drain", 0
		}
		s.Texts["phase"] = append(s.Texts["phase"], phase)
		for name, x := range map[string]float64{result.ElapsedColumn: float64(i + 1), "offered": offered, "applied": applied, "refused": 0} {
			s.Numbers[name] = append(s.Numbers[name], x)
		}
	}
	return r, s
}

func TestAnOutageIsSurvivedWhenTheLoadGoesOnWithoutIt(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		outcome       string
		back, applied float64
		change        func(*result.Result)
		because       string
		err           error
	}{
		"nothing is felt":                        {"stable", 0, 100, nil, "", nil},
		"back under load":                        {"recovered", 12, 100, nil, "", nil},
		"metastable":                             {"metastable", -1, 3, nil, "metastable", nil},
		"back after the load, for a retry delay": {"recovered", 45, 100, nil, "", nil},
		"not back, and the backlog grew":         {"undecided", -1, 95, nil, "did not shrink", nil},
		"not back for longer than the objective": {"undecided", -1, 105, func(r *result.Result) {
			r.RetryStorm.RecoveryAtLeastSeconds = result.Number(30)
		}, "does not hold (observed more than 30.0 s)", nil},
		"not back, and the load ended before the objective": {"undecided", -1, 105, func(r *result.Result) {
			r.RetryStorm.RecoveryAtLeastSeconds = result.Number(19)
		}, "", search.ErrUndecided},
		"not back, and the backlog became smaller": {"undecided", -1, 105, nil, "", nil},
		"not back, and the backlog stayed":         {"undecided", -1, 100, nil, "did not shrink", nil},
		"messages whose attempts were used up":     {"recovered", 12, 100, func(r *result.Result) { r.Messages.Parked = 7 }, "7 messages were parked", nil},
		"messages that were parked for what is in them": {"recovered", 12, 100, func(r *result.Result) {
			r.Messages.Parked, r.Messages.ParkedByReason = 7, map[string]int64{"bad-json": 7}
		}, "", nil},
		"an objective":                                   {"recovered", 12, 100, func(r *result.Result) { r.RetryStorm.RecoverySeconds = result.Number(21) }, "recovery<20s does not hold", nil},
		"messages that were never sent":                  {"recovered", 12, 100, func(r *result.Result) { r.Messages.Shed = 1 }, "never sent", nil},
		"a run in which nothing broke":                   {"", -1, 100, func(r *result.Result) { r.RetryStorm.RecoverySeconds = result.Number(0) }, "", search.ErrUndecided},
		"a fault that nobody felt makes the run invalid": {"stable", 0, 100, func(r *result.Result) { r.Verdict = result.Invalid }, "", search.ErrUndecided},
	} {
		r, s := after(row.outcome, row.back, row.applied)
		var slos []profile.Threshold
		if row.change != nil {
			row.change(r)
			slos = objective(t, "retry_storm.recovery_seconds<20s")
		}
		p, err := search.Outage{}.Judge(r, s, slos, 5)
		if !errors.Is(err, row.err) || (err == nil && (p.Holds != (row.because == "") || !strings.Contains(searchdoc.FailureText(p.Failure), row.because))) {
			t.Errorf("%s: %+v, %v", name, p, err)
		}
	}
}

// TestABacklogIsSmallerWhenItIsByMoreThanChance covers workers that barely exceed the arrival rate,
// and workers that clearly do.
func TestABacklogIsSmallerWhenItIsByMoreThanChance(t *testing.T) {
	t.Parallel()
	r, s := after("undecided", -1, 100)
	s.Numbers["applied"][35]++
	if p, err := (search.Outage{}).Judge(r, s, nil, 5); err != nil || p.Holds {
		t.Errorf("one message of thousands less: %+v, %v", p, err)
	}
	r, s = after("undecided", -1, 110)
	for i := range 10 {
		s.Numbers["applied"][i] = 0
	}
	p, err := search.Outage{}.Judge(r, s, nil, 5)
	if err != nil || !p.Holds || p.RemainingDrainSeconds == nil || *p.RemainingDrainSeconds != 70 { // 1000 messages, minus 10 in each of 30 seconds, draining at 10 per second
		t.Errorf("%+v, %v; want the rest gone in 70 s", p, err)
	}
	if said := searchdoc.Progress(&search.Search{Goal: search.Outage{}}, p); said != "5.00 s: survived, the backlog needs 70.0 s more to drain" {
		t.Error(said)
	}
}

// backlogSeries returns 20 s of load in which the age of the work queue's oldest message grows at the
// given rate. Another message waits in a retry tier throughout.
func backlogSeries(growth float64) *result.Series {
	s := &result.Series{Numbers: map[string][]float64{}, Texts: map[string][]string{}}
	for i := range 20 {
		s.Numbers[result.ElapsedColumn] = append(s.Numbers[result.ElapsedColumn], float64(i+1))
		s.Numbers["oldest_work_seconds"] = append(s.Numbers["oldest_work_seconds"], 0.02+growth*float64(i)+0.005*math.Sin(float64(7*i)))
		s.Numbers["oldest_unsettled_seconds"] = append(s.Numbers["oldest_unsettled_seconds"], float64(i))
		s.Texts["phase"] = append(s.Texts["phase"], "load")
	}
	return s
}

func objective(t *testing.T, text string) []profile.Threshold {
	t.Helper()
	slo := must.Get(profile.ParseThreshold(text))(t)
	return []profile.Threshold{slo}
}

func TestARateHoldsWhileNoMessageGrowsOlder(t *testing.T) {
	t.Parallel()
	good := func() *result.Result {
		return &result.Result{Verdict: result.Pass, OldestAge: result.OldestAges{Work: &result.Age{P99: 0.1}}}
	}
	shed, late, unsure, silent, parked, poisoned, left, brought := good(), good(), good(), good(), good(), good(), good(), good()
	brought.Messages.Parked, brought.Messages.ParkedByReason = 5, map[string]int64{"bad-json": 5}
	brought.Redrive = &result.Redrive{Parked: 12, Moved: 12, Back: 5}
	parked.Messages.Parked, parked.Messages.ParkedByReason = 5, map[string]int64{"attempts-exhausted": 5}
	poisoned.Messages.Parked, poisoned.Messages.ParkedByReason = 5, map[string]int64{"bad-json": 5}
	left.Findings = []result.Finding{{Severity: result.Error, Code: result.CodeExpectation, What: "offered - confirmed is 7, expected at most 0"}}
	shed.Messages.Shed, late.OldestAge.Work.P99, unsure.Verdict, silent.OldestAge.Work = 5, 2, result.Invalid, nil
	slos := objective(t, "oldest_age_seconds.work.p99<1s")
	for name, row := range map[string]struct {
		r       *result.Result
		growth  float64
		because string
		err     error
	}{
		"steady":                         {good(), 0, "", nil},
		"a queue that grows":             {good(), 0.2, "queue wait grows", nil},
		"a late message":                 {late, 0, "does not hold", nil},
		"messages not sent":              {shed, 0, "never sent", nil},
		"messages given up":              {parked, 0, "5 messages were parked", nil},
		"poisoned messages":              {poisoned, 0, "", nil},
		"messages given up and redriven": {brought, 0, "7 messages were parked", nil},
		"messages without a confirm":     {left, 0, "confirmed is 7", nil},
		"an invalid run":                 {unsure, 0, "", search.ErrUndecided},
		"no samples":                     {silent, 0, "", search.ErrUndecided},
	} {
		p, err := plainRate().Judge(row.r, backlogSeries(row.growth), slos, 100)
		if !errors.Is(err, row.err) || (err == nil && (p.Holds != (row.because == "") || !strings.Contains(searchdoc.FailureText(p.Failure), row.because))) {
			t.Errorf("%s: %+v, %v", name, p, err)
		}
	}
	lagged := result.Finding{Severity: result.Error, Code: "generator-lagged", What: "the generator lagged"}
	unsure.Findings = []result.Finding{lagged}
	if p, err := plainRate().Judge(unsure, backlogSeries(0), slos, 100); err != nil || p.Holds || !p.OwnLimit || !strings.Contains(searchdoc.FailureText(p.Failure), "the generator lagged") {
		t.Errorf("spillway's own limit: %+v, %v", p, err)
	}
	unsure.Findings = append(unsure.Findings, result.Finding{Severity: result.Error, Code: "stolen-cpu"})
	if _, err := plainRate().Judge(unsure, backlogSeries(0), slos, 100); !errors.Is(err, search.ErrUndecided) {
		t.Errorf("its limit where a neighbour took the processors: %v, want ErrUndecided", err)
	}
	if _, err := plainRate().Judge(good(), &result.Series{}, nil, 100); !errors.Is(err, search.ErrUndecided) {
		t.Errorf("without a series: %v, want ErrUndecided", err)
	}
}

func TestOnlyAQueueThatGrowsFastIsFailsEarly(t *testing.T) {
	t.Parallel()
	for growth, want := range map[float64]bool{0: false, 0.05: false, 0.3: true} {
		if got := plainRate().FailsEarly(backlogSeries(growth), 100); got != want {
			t.Errorf("work that waits longer by %v s each second fails early: %v, want %v", growth, got, want)
		}
	}
	if plainRate().FailsEarly(&result.Series{}, 100) {
		t.Error("a load of which nothing is known fails early")
	}
}

// TestMessagesThatPileUpBeforeTheBrokerAreNotSustained keeps the work queue empty throughout, since
// workers receive everything that is published.
func TestMessagesThatPileUpBeforeTheBrokerAreNotSustained(t *testing.T) {
	t.Parallel()
	for more, want := range map[float64]string{0: "", 30: "publishers fall behind: confirm wait grows by 0.30 s per second"} {
		s := backlogSeries(0)
		for i := range s.Numbers[result.ElapsedColumn] {
			s.Numbers["in_flight"] = append(s.Numbers["in_flight"], 5+more*float64(i))
		}
		p, err := plainRate().Judge(&result.Result{Verdict: result.Pass}, s, nil, 100)
		if err != nil || p.Holds != (want == "") || searchdoc.FailureText(p.Failure) != want || !p.Decisive {
			t.Errorf("%v more messages each second without a confirm: %+v, %v; want %q", more, p, err, want)
		}
		if plainRate().FailsEarly(s, 100) != (want != "") {
			t.Errorf("%v more messages each second without a confirm: a drain says nothing new, or is left out without reason", more)
		}
	}
}

func TestARunThatSaysNothingTellsWhy(t *testing.T) {
	t.Parallel()
	r := &result.Result{Verdict: result.Invalid, Run: result.Run{ID: "a"}, Findings: []result.Finding{
		{Severity: result.Warning, What: "a storm"}, {Severity: result.Error, What: "the clock stepped"},
	}}
	_, err := plainRate().Judge(r, backlogSeries(0), nil, 100)
	if want := "run a is inconclusive: the clock stepped"; err == nil || err.Error() != want {
		t.Errorf("%v, want %s", err, want)
	}
}

// TestATierOfMinutesIsNotWaitedFor leaves one message in 100,000 in the tier when the drain ends.
func TestATierOfMinutesIsNotWaitedFor(t *testing.T) {
	t.Parallel()
	none := int64(0)
	own := &profile.Profile{
		Load: profile.Load{Rate: 100, Duration: 10 * time.Second}, Expect: profile.Expect{Queued: &none},
		Drain: profile.Drain{Timeout: time.Minute}, Redrive: profile.Redrive{Rate: 500},
	}
	try := search.ForRate(own, search.Fixed{}).ProfileFor(200)
	if try.Expect.Queued != nil || own.Expect.Queued == nil {
		t.Errorf("queued: %v is expected of the run, and %v in the profile", try.Expect.Queued, own.Expect.Queued)
	}
	if try.Drain.Timeout != 10*time.Second || try.Redrive.Rate != 0 || own.Drain.Timeout != time.Minute || own.Redrive.Rate != 500 {
		t.Errorf("after the load a run drains for %v and redrives %v/s; want 10s and nothing", try.Drain.Timeout, try.Redrive.Rate)
	}
	own.Drain.Timeout = time.Second
	if got := search.ForRate(own, search.Fixed{}).ProfileFor(200).Drain.Timeout; got != time.Second {
		t.Errorf("a drain of 1s became one of %v", got)
	}
}

// TestOneMessageWithoutAConfirmDecidesNothingAlone uses a run that is calm except for its account,
// which a second run may not reproduce.
func TestOneMessageWithoutAConfirmDecidesNothingAlone(t *testing.T) {
	t.Parallel()
	r := &result.Result{Verdict: result.Pass}
	if p, err := plainRate().Judge(r, backlogSeries(0), nil, 100); err != nil || !p.Holds || !p.Decisive {
		t.Errorf("a calm run: %+v, %v", p, err)
	}
	r.Findings = []result.Finding{{Severity: result.Error, Code: result.CodeExpectation, What: "offered - confirmed is 1, expected at most 0"}}
	if p, err := plainRate().Judge(r, backlogSeries(0), nil, 100); err != nil || p.Holds || p.Decisive {
		t.Errorf("one message without a confirm: %+v, %v; want it tried again", p, err)
	}
}

// TestNoiseIsNotGrowth uses a flat series whose noise is consistent with a slope far above the
// limit. Only significant growth may fail a rate, so the run is inconclusive and is repeated.
func TestNoiseIsNotGrowth(t *testing.T) {
	t.Parallel()
	s := backlogSeries(0)
	ages := s.Numbers["oldest_work_seconds"]
	for i := range ages {
		ages[i] = 4 + 3*math.Sin(2.4*float64(i))
	}
	if slope := stats.Slope(s.Numbers[result.ElapsedColumn], ages); slope.Low > 0 || slope.High < 0.1 {
		t.Fatalf("slope = %+v, want an interval from below 0 to above 0.1", slope)
	}
	p, err := plainRate().Judge(&result.Result{Verdict: result.Pass}, s, nil, 100)
	if err != nil || !p.Holds || p.FellBehind || p.Decisive {
		t.Errorf("Judge = %+v, %v, want a rate that holds and is not clear", p, err)
	}
	if plainRate().FailsEarly(s, 100) {
		t.Error("FailsEarly = true, want false")
	}
}

func TestJudge_needsTheRateToHaveBeenSent(t *testing.T) {
	t.Parallel()
	r := &result.Result{Verdict: result.Pass, Signals: result.Signals{FellBehind: result.BehindProducer}}
	if p, err := plainRate().Judge(r, backlogSeries(0), nil, 100); err != nil || p.Holds || p.OwnLimit || p.Decisive {
		t.Errorf("Judge = %+v, %v, want a rate that failed, to be tried again", p, err)
	}
	r.Findings = []result.Finding{{Severity: result.Warning, Code: result.CodeGeneratorLagged}}
	if p, err := plainRate().Judge(r, backlogSeries(0), nil, 100); err != nil || p.Holds || !p.OwnLimit {
		t.Errorf("Judge = %+v, %v, want spillway's own limit", p, err)
	}
}

// The rows are from a real run at 77 msg/s with four workers that process 70 msg/s. The first depth
// was still unknown.
func TestGrowthInPrefetchBuffers(t *testing.T) {
	t.Parallel()
	s := &result.Series{Texts: map[string][]string{"phase": slices.Repeat([]string{"load"}, 10)}, Numbers: map[string][]float64{
		result.ElapsedColumn:  {1, 2, 3, 4, 5, 6, 7, 8, 9, 10},
		"ready":               {math.NaN(), 0, 0, 0, 0, 0, 4, 8, 14, 21},
		"unacked":             {6, 13, 22, 27, 33, 40, 39, 39, 40, 40},
		"oldest_work_seconds": {0.006, 0, 0, 0, 0, 0.013, 0.077, 0.159, 0.238, 0.387},
	}}
	workers := &profile.Profile{Workers: profile.Workers{Count: 4, Concurrency: 1}}
	p, err := search.Rate{Profile: workers}.Judge(&result.Result{Verdict: result.Pass}, s, nil, 77.1)
	if err != nil || p.Holds || !p.FellBehind {
		t.Errorf("Judge = %+v, %v, want a rate at which the consumers fall behind", p, err)
	}
}

func TestOverload_needsGrowthThatLasts(t *testing.T) {
	t.Parallel()
	growing := []float64{0.3, 0.6, 0.9, 1.2, 1.5}
	for name, tt := range map[string]struct {
		ages    []float64
		applied float64
		change  func(*profile.Profile)
		want    string
	}{
		"certain":            {growing, 70, func(*profile.Profile) {}, "consumers fall behind: queue wait grows by 0.30 s per second"},
		"four samples":       {growing[:4], 70, func(*profile.Profile) {}, ""},
		"too few messages":   {growing, 39, func(*profile.Profile) {}, ""},
		"early in the load":  {growing, 70, func(p *profile.Profile) { p.Load.Duration = 16 * time.Second }, ""},
		"under a fault":      {growing, 70, func(p *profile.Profile) { p.Faults = []profile.Fault{{}} }, ""},
		"in a burst":         {growing, 70, func(p *profile.Profile) { p.Load.Shape = []profile.ShapePart{{}} }, ""},
		"after a slow start": {[]float64{1, 2, 3, 4, 5, 6, 7, 6.9}, 70, func(*profile.Profile) {}, ""},
		"a recent stall":     {[]float64{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 2, 3, 4}, 70, func(*profile.Profile) {}, ""},
	} {
		p, s := consumers(100, 10*time.Second, 0), &result.Series{Numbers: map[string][]float64{"oldest_work_seconds": tt.ages}, Texts: map[string][]string{}}
		for i := range tt.ages {
			s.Numbers[result.ElapsedColumn], s.Numbers["applied"] = append(s.Numbers[result.ElapsedColumn], float64(i)), append(s.Numbers["applied"], tt.applied)
			s.Texts["phase"] = append(s.Texts["phase"], "load")
		}
		if tt.change(p); search.Overload(p, s) != tt.want {
			t.Errorf("%s: %q, want %q", name, search.Overload(p, s), tt.want)
		}
	}
}

func TestShortenedRunFailsItsRate(t *testing.T) {
	t.Parallel()
	r := &result.Result{Verdict: result.Pass}
	r.Run.Shortened = &result.Shortened{Reason: "why"}
	if p, err := plainRate().Judge(r, &result.Series{}, nil, 100); err != nil || p.Holds || !p.Decisive || searchdoc.FailureText(p.Failure) != "why" {
		t.Errorf("%+v, %v; want a decisive failure", p, err)
	}
}

func TestOutage_loadOutlastsRecoveryObjective(t *testing.T) {
	t.Parallel()
	goal := search.Outage{Profile: &profile.Profile{}, SLOs: objective(t, "retry_storm.recovery_seconds<60s")}
	p := goal.ProfileFor(1)
	if after := p.Load.Duration - p.Faults[0].From - p.Faults[0].For; after.Seconds() <= 60 {
		t.Errorf("%v of load follow the outage, which cannot decide the objective", after)
	}
}

// plainRate is the goal for a profile without workers or classes.
func plainRate() search.Rate { return search.Rate{Profile: &profile.Profile{}} }
