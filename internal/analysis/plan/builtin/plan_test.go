package builtin_test

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/profiles"
)

// settings returns the built-in profile steady with overrides. Its handlers wait for a batch.
func settings(t *testing.T, sets ...string) *profile.Profile {
	t.Helper()
	source := must.Get(profiles.Resolve("steady"))(t)
	parsed := make([]profile.Set, len(sets))
	for i, text := range sets {
		parsed[i] = must.Get(profile.ParseSet(text))(t)
	}
	return must.Get(profile.Parse(source, parsed))(t)
}

func calibrated(t *testing.T, runs ...model.Run) *workermodel.Calibration {
	t.Helper()
	return must.Get(workermodel.Calibrate(runs))(t)
}

// from returns a calibration from light runs of a profile.
func from(t *testing.T, p *profile.Profile, ids ...string) *workermodel.Calibration {
	t.Helper()
	runs := make([]model.Run, len(ids))
	for i, id := range ids {
		runs[i] = model.Run{Result: plantest.Measured(id), Profile: p}
	}
	return calibrated(t, runs...)
}

// planned builds a plan, by default for one broker with one queue.
func planned(t *testing.T, req plan.Request, p *profile.Profile, c *workermodel.Calibration) *plan.Plan {
	t.Helper()
	req.Stacks, req.Queues = max(1, req.Stacks), max(1, req.Queues)
	return must.Get(builtin.BuildAtTheAskedRate(req, p, c))(t)
}

func number(t *testing.T, p *plan.Plan, path string) float64 {
	t.Helper()
	for _, s := range p.Settings {
		if s.Path == path {
			var x float64
			must.Do(t, json.Unmarshal([]byte(s.Value), &x))
			return x
		}
	}
	t.Fatalf("no setting of %s in %+v", path, p.Settings)
	return 0
}

func TestADayShowsWhenFewerWorkersDo(t *testing.T) {
	t.Parallel()
	p := settings(t, "workers.concurrency=1", "workers.service.mean=995ms") // so that three messages a second keep three handlers busy
	c := calibrated(t, model.Run{Result: plantest.Measured("one"), Profile: settings(t)})
	made := planned(t, plan.Request{Rate: 3, Day: []float64{0.25, 1, 0.5}}, p, c)
	if len(made.Day) != 3 || made.Day[0].Workers >= made.Day[1].Workers || made.Day[1].FromSeconds != 8*3600 {
		t.Fatalf("the day is %+v", made.Day)
	}
	plantest.Near(t, "utilisation at night", made.Day[0].Utilisation, made.Day[1].Utilisation/4, 0.001)
}

// A simulation ends with its last message, which may be before the requested time.
func TestAQuietEndIsNothingLeft(t *testing.T) {
	t.Parallel()
	p := settings(t, "workers.concurrency=8")
	c := from(t, p, "one")
	made := planned(t, plan.Request{Rate: 1, Day: []float64{1, 0.5, 0}}, p, c)
	if len(made.Day) != 3 || made.Day[2].OldestSeconds != 0 {
		t.Errorf("a day with a quiet evening: %+v", made)
	}
	made = planned(t, plan.Request{Rate: 0.01, Outage: 10 * time.Second}, p, c)
	if *made.Simulated.BacklogMessages != 0 {
		t.Errorf("an outage without a message: %+v", made)
	}
}

func TestBodiesOfAnotherSizeAreADoubt(t *testing.T) {
	t.Parallel()
	p := settings(t)
	c := from(t, p, "one", "two")
	for size, disagreements := range map[int]int{p.Load.Size: 0, 5 * p.Load.Size / 4: 0, 4 * p.Load.Size: 1} {
		made := planned(t, plan.Request{Rate: 100, Size: size}, p, c)
		if got := made.Certainty.Reasons; len(got) != disagreements {
			t.Errorf("%d bytes where %d were measured: %q, want %d doubts", size, p.Load.Size, got, disagreements)
		}
	}
}

func TestOnlyLikeHardwareIsUsed(t *testing.T) {
	t.Parallel()
	p := settings(t)
	other, invalid, empty := plantest.Measured("larger"), plantest.Measured("unsure"), plantest.Measured("empty")
	empty.Latency.Service = nil
	other.Environment.Host.CPUs = 64
	invalid.Verdict = result.Invalid
	c := calibrated(t, model.Run{Result: invalid, Profile: p}, model.Run{Result: plantest.Measured("one"), Profile: p}, model.Run{Result: other, Profile: p},
		model.Run{Result: plantest.Measured("single rows"), Profile: settings(t, "inbox.strategy=transaction")},
		model.Run{Result: plantest.Measured("far"), Profile: settings(t, "network.broker_delay=10ms")}, model.Run{Result: empty, Profile: p})
	if !slices.Equal(c.Used, []string{"one", "far"}) || len(c.Excluded) != 4 {
		t.Errorf("used %v, left out %v", c.Used, c.Excluded)
	}
	if _, err := workermodel.Calibrate([]model.Run{{Result: invalid, Profile: p}}); !errors.Is(err, model.ErrNoRun) {
		t.Errorf("only an invalid result: %v, want ErrNoRun", err)
	}
	if _, err := workermodel.Calibrate([]model.Run{{Result: empty, Profile: p}}); !errors.Is(err, model.ErrNoMetric) {
		t.Errorf("no service times: %v, want ErrNoMetric", err)
	}
}

// Unknown values in a forecast are zero. They must not satisfy an objective.
func TestAnObjectiveOnWhatIsNotPredictedIsNoPlan(t *testing.T) {
	t.Parallel()
	p := settings(t)
	c := from(t, p, "one")
	for _, text := range []string{"messages.lost==0", "signals.reconnects<=3", "latency_seconds.confirm.p99<1s", "retry_storm.recovery_seconds<60s"} {
		if _, err := builtin.Build(plan.Request{Rate: 100, SLOs: plantest.SLO(t, text), Stacks: 1, Queues: 1}, p, c); !errors.Is(err, model.ErrNoMetric) {
			t.Errorf("%s: %v, want ErrNoMetric", text, err)
		}
	}
	for _, path := range []string{"messages.applied", "messages.parked_by_reason.attempts-exhausted", "oldest_age_seconds.work.p99", "retry_storm.outcome"} {
		if !model.Predicts(path) {
			t.Errorf("%s is not predicted", path)
		}
	}
}

func TestAnOutageOfMoreThanADayIsRefused(t *testing.T) {
	t.Parallel()
	p := settings(t)
	_, err := builtin.Build(plan.Request{Rate: 100, Outage: 25 * time.Hour, Stacks: 1, Queues: 1}, p, from(t, p, "one"))
	if !errors.Is(err, model.ErrRequest) || !strings.Contains(err.Error(), "exceeds the maximum of 24h0m0s") {
		t.Errorf("%v, want the longest that is possible", err)
	}
}

func TestAForecastOfTheOutageProfile(t *testing.T) {
	t.Parallel()
	source := must.Get(profiles.Resolve("outage"))(t)
	p := must.Get(profile.Parse(source, nil))(t)
	f := must.Get(workermodel.Predict(p, from(t, p, "one"), model.FinalEvents))(t)
	r := f.Result
	if r.Messages.Offered != 18_000 || r.Messages.Applied != 18_000 || r.RetryStorm.Outcome != result.StormRecovered || len(f.Missing) > 0 {
		t.Errorf("%+v, storm %+v, missing %v", r.Messages, r.RetryStorm, f.Missing)
	}
	// The last message to fail waits in the 6 s tier, or 7.2 s with jitter.
	plantest.Near(t, "recovery, s", *r.RetryStorm.RecoverySeconds, 7.2, 0.05)
	plantest.Near(t, "oldest, s", r.OldestAge.Unsettled.Max, 15+7, 0.05)
}

// TestMessagesArriveAtRandomUnlessToldOtherwise uses a load that one worker sustains only if
// arrivals are evenly spaced.
func TestMessagesArriveAtRandomUnlessToldOtherwise(t *testing.T) {
	t.Parallel()
	p := settings(t, "workers.concurrency=1", "workers.service.mean=45ms", "workers.service.distribution=fixed")
	c := calibrated(t, model.Run{Result: plantest.Measured("one"), Profile: settings(t)}, model.Run{Result: plantest.Measured("two"), Profile: settings(t)})
	for arrivals, workers := range map[string]float64{"": 2, "constant": 1} {
		made := planned(t, plan.Request{Rate: 12, SLOs: plantest.SLO(t, "latency_seconds.sojourn.p99<250ms"), Arrivals: arrivals}, p, c)
		if got := number(t, made, "workers.count"); !made.Met || got != workers {
			t.Errorf("arrivals %q: met %v with %v workers, want %v", made.Asked.Arrivals, made.Met, got, workers)
		}
	}
}

// TestRunsThatAreFarApartAreADoubt includes a run whose handlers spent three times as long in the
// database.
func TestRunsThatAreFarApartAreADoubt(t *testing.T) {
	t.Parallel()
	p, slow := settings(t), plantest.Measured("slow")
	slow.Latency.Service = &result.Latency{Count: 36000, Min: 0.006, Mean: 0.015, P50: 0.0135, P90: 0.024, P95: 0.027, P99: 0.036, P999: 0.06, Max: 0.12}
	alone := planned(t, plan.Request{Rate: 100, Size: p.Load.Size}, p, from(t, p, "one"))
	if said := plantest.Text(alone); alone.Certainty.Margin != 0.2 || !strings.Contains(said, "there is only one run") {
		t.Errorf("one run: planned for %v more, in\n%s", alone.Certainty.Margin, said)
	}
	made := planned(t, plan.Request{Rate: 100, Size: p.Load.Size}, p, calibrated(t, model.Run{Result: plantest.Measured("one"), Profile: p}, model.Run{Result: slow, Profile: p}))
	if said := plantest.Text(made); made.Certainty.Margin != 0.5 || !strings.Contains(said, "database time differs by 200 %") {
		t.Errorf("planned for %v more, in\n%s", made.Certainty.Margin, said)
	}
}

func TestABatchIsNeverMadeSmaller(t *testing.T) {
	t.Parallel()
	p := settings(t, "workers.concurrency=8") // the maximum batch size is 256
	made := planned(t, plan.Request{Rate: 400}, p, from(t, p, "one"))
	for _, s := range made.Settings {
		if s.Path == "inbox.batch.size" {
			t.Errorf("%+v", s)
		}
	}
}

func TestARunCountsOnce(t *testing.T) {
	t.Parallel()
	p := settings(t)
	one := model.Run{Result: plantest.Measured("one"), Profile: p}
	if c := calibrated(t, one, one); len(c.Used) != 1 || len(c.Excluded) != 1 || !strings.Contains(c.Excluded[0], "it is a duplicate") {
		t.Errorf("used %v, left out %v", c.Used, c.Excluded)
	}
}

// TestABacklogOnDiskHasTheLogBesideIt uses a measured case: 26,000 messages of 16,000 bytes took
// 1.01 GB.
func TestABacklogOnDiskHasTheLogBesideIt(t *testing.T) {
	t.Parallel()
	p := settings(t)
	c := from(t, p, "one")
	made := planned(t, plan.Request{Rate: 26_000. / 60, Size: 16_000, Outage: time.Minute, Disk: 1.01e9}, p, c)
	plantest.Near(t, "bytes on disk", *made.Simulated.DiskBytes, 1.01e9, 0.1)
	plantest.Near(t, "seconds until the disk is full", *made.Alarms.DiskSeconds, 60, 0.15)
}

// A plan checks its request before it makes a run.

func TestCalibrate_takesNoWaitOfABacklogForTheBrokersTime(t *testing.T) {
	t.Parallel()
	for rate, want := range map[string]time.Duration{"0": 4 * time.Millisecond, "20": 300 * time.Millisecond} {
		run := plantest.FastRun(oneHandler(t, "load.backlog=100", "load.rate="+rate))
		run.Result.Latency.Confirm = &result.Latency{Count: 400, Min: 0.004, P50: 0.3}
		if got := calibrated(t, run).Confirm; got != want {
			t.Errorf("at %s msg/s, a confirm takes %v, want %v", rate, got, want)
		}
	}
}
