package builtin_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/model/workermodel"
	"spillway/internal/observe/latency"
	"spillway/internal/profile"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// TestAPlanSaysWhatARunShows checks each predicted measure, a number or a range, against
// independent runs.
func TestAPlanSaysWhatARunShows(t *testing.T) {
	t.Parallel()
	const stopped = "faults=[{kind: postgres.stop, from: 5s, for: 8s}]"
	for name, sets := range map[string][]string{
		"evenly spaced":    {"load.arrivals=constant"},
		"at random":        {"load.arrivals=poisson"},
		"an outage":        {"load.arrivals=poisson", stopped},
		"behind a breaker": {"load.arrivals=poisson", stopped, "workers.breaker.enabled=true"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := settings(t, append([]string{
				"seed=7", "load.rate=300", "workers.concurrency=8", "workers.service.mean=20ms", "topology.time_scale=0.02", "retry.attempts=100",
			}, sets...)...)
			c := from(t, settings(t), "one")
			c.Stalls = sim.Stalls{Lengths: sim.Times{30 * time.Millisecond, 90 * time.Millisecond}, Between: 8 * time.Second}
			f := must.Get(workermodel.Predict(p, c, model.FinalEvents))(t)
			told := map[string]model.Measure{}
			for _, m := range f.Measures() {
				told[m.Path] = m
			}
			if from, to := told["oldest_age_seconds.unsettled.max"].Range(); len(p.Faults) == 0 && from == to {
				t.Errorf("the oldest message of a light load is told to be %v s old, although chance decides", from)
			}
			others := otherRuns(t, p, c)
			for _, path := range []string{
				"rates.applied_per_second", "oldest_age_seconds.unsettled.max", "retry_storm.recovery_seconds", "retry_storm.peak_returns_per_second",
			} {
				m, known := told[path]
				if wrong := unlike(others, path, m, known); wrong > len(others)/4 {
					t.Errorf("%s is told to be %s, and %d of %d runs show something else", path, m.Text(), wrong, len(others))
				}
			}
		})
	}
}

// otherRuns returns runs that the prediction is not based on.
func otherRuns(t *testing.T, p *profile.Profile, c *workermodel.Calibration) (runs []*result.Result) {
	t.Helper()
	for turn := range 40 {
		run := must.Get(workermodel.Simulate(p, c, 1000+turn, model.FinalEvents))(t)
		runs = append(runs, run.Result)
	}
	return runs
}

// unlike counts the runs that miss the prediction: more than 15 % from a number, or outside a
// range.
func unlike(runs []*result.Result, path string, m model.Measure, known bool) (wrong int) {
	from, to := m.Range()
	if from == to {
		from, to = 0.85*from, 1.15*to
	}
	for _, r := range runs {
		if x, has, err := r.Lookup(path); err != nil || has != known || (has && (x < from || x > to)) {
			wrong++
		}
	}
	return wrong
}

func TestAMeasureIsToldAsOneNumberOrTwoEnds(t *testing.T) {
	t.Parallel()
	end := func(x float64) *float64 { return &x }
	for want, m := range map[string]model.Measure{
		"20.0 s":           {Value: 20},
		"10.0 s":           {Value: 10, Least: end(9), Greatest: end(11)},
		"8.00 s to 11.0 s": {Value: 10, Least: end(8), Greatest: end(11)},
		"9.00 s or more":   {Value: 10, Least: end(9)}, // some runs never recover
	} {
		m.Path = "retry_storm.recovery_seconds"
		if got := m.Text(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// TestChanceIsNamed sets a limit in the middle of the range over which the oldest age varies by
// chance.
func TestChanceIsNamed(t *testing.T) {
	t.Parallel()
	p := settings(t, "workers.concurrency=8")
	c := from(t, p, "one", "two")
	c.Stalls = sim.Stalls{Lengths: sim.Constant(200 * time.Millisecond), Between: 30 * time.Second}
	for bound, left := range map[string]bool{"170ms": true, "5s": false} {
		made := planned(t, plan.Request{Rate: 200, Size: p.Load.Size, SLOs: plantest.SLO(t, "oldest_age_seconds.unsettled.max<"+bound)}, p, c)
		said := plantest.Text(made)
		if got := strings.Contains(said, "age<"+bound+" holds in some simulated runs"); got != left || left == (made.Certainty.Level == plan.Good) {
			t.Errorf("chance is named: %v, want %v, in\n%s", got, left, said)
		}
		if *made.Least.OldestAgeMaxSeconds > 0.17 || *made.Greatest.OldestAgeMaxSeconds < 0.17 || !strings.Contains(said, " ms to ") {
			t.Errorf("the oldest message is between %v s and %v s old in\n%s", *made.Least.OldestAgeMaxSeconds, *made.Greatest.OldestAgeMaxSeconds, said)
		}
	}
}

// TestStallsAreFoundInTheLogsOfARun uses servers that stalled for 100 ms in one of two intervals.
func TestStallsAreFoundInTheLogsOfARun(t *testing.T) {
	t.Parallel()
	for name, usual := range map[string]time.Duration{"acceptance": 2 * time.Millisecond, "service": 4500 * time.Microsecond} { // see measured
		r := plantest.Measured("one")
		r.Dir = t.TempDir()
		keepTimes(t, r, name, usual)
		c := calibrated(t, model.Run{Result: r, Profile: settings(t)})
		if len(c.Stalls.Lengths) != 2 {
			t.Errorf("%s: stalls of %v, want 2", name, c.Stalls.Lengths)
			continue
		}
		plantest.Near(t, name+": seconds between the two", c.Stalls.Between.Seconds(), 4.95, 0.001)
		plantest.Near(t, name+": the longer one, ms", float64(c.Stalls.Lengths[1].Microseconds())/1000, 100, 0.01)
		if short := c.Stalls.Lengths[0]; short > time.Millisecond {
			t.Errorf("%s: a stall of %s in the light interval", name, short)
		}
		again := *r
		again.Run.ID = "two"
		if both := calibrated(t, model.Run{Result: r, Profile: settings(t)}, model.Run{Result: &again, Profile: settings(t)}); len(both.Stalls.Lengths) != 4 || both.Stalls.Between != c.Stalls.Between {
			t.Errorf("%s: two such runs have stalls of %v, %s apart; want those of each, as far apart", name, both.Stalls.Lengths, both.Stalls.Between)
		}
		broken, full := *r, *r
		broken.Faults = []result.Fault{{Kind: profile.FaultPostgresStop}}
		full.Rates.Offered, full.Rates.Confirmed = result.Number(1000), result.Number(500)
		for why, run := range map[string]*result.Result{"a fault": &broken, "a broker at its limit": &full} {
			if c = calibrated(t, model.Run{Result: run, Profile: settings(t)}); len(c.Stalls.Lengths) > 0 {
				t.Errorf("%s: stalls of %v from a run with %s", name, c.Stalls.Lengths, why)
			}
		}
		varied := settings(t, "workers.service.distribution=exponential", "workers.service.mean=2ms")
		if c = calibrated(t, model.Run{Result: r, Profile: varied}); (len(c.Stalls.Lengths) > 0) != (name == "acceptance") {
			t.Errorf("%s: stalls of %v where the longest handlers may be those that had much to do", name, c.Stalls.Lengths)
		}
	}
}

// TestStallsAreNotCountedTwice uses servers with a measured throughput of 300/s, stalls included.
func TestStallsAreNotCountedTwice(t *testing.T) {
	t.Parallel()
	p := settings(t, "load.rate=400", "workers.concurrency=8")
	c := from(t, p, "one")
	c.Ceiling, c.Stalls = 300, sim.Stalls{Lengths: sim.Constant(200 * time.Millisecond), Between: 800 * time.Millisecond}
	f := must.Get(workermodel.Predict(p, c, model.FinalEvents))(t)
	plantest.Near(t, "effects per second", *f.Result.Rates.Applied, 300, 0.1)
}

// keepTimes writes two intervals of latencies to a run directory. The first has a 100 ms stall.
func keepTimes(t *testing.T, r *result.Result, name string, usual time.Duration) {
	t.Helper()
	dir, start := filepath.Join(r.Dir, result.DirLatency), time.Unix(1_800_000_000, 0)
	must.Do(t, os.Mkdir(dir, 0o755))
	log := must.Get(latency.OpenLog(dir, name, start))(t)
	times := latency.NewRecorder(name)
	for _, stall := range []time.Duration{100 * time.Millisecond, 0} {
		for range 1000 {
			times.Record(usual)
		}
		for left := stall; left > 0; left -= 5 * time.Millisecond {
			times.Record(usual + left)
		}
		must.Do(t, times.WriteInterval(start, start.Add(5*time.Second), log))
		start = start.Add(5 * time.Second)
	}
	must.Do(t, log.Close(times))
}

func TestPredict_givesNoRangeForAScaledDownSystem(t *testing.T) {
	t.Parallel()
	p := settings(t, "load.rate=1000", "load.duration=5s", "workers.count=8")
	c := calibrated(t, plantest.FastRun(p))

	for events, wantsRange := range map[float64]bool{model.FinalEvents: true, 10_000: false} {
		f := must.Get(workermodel.Predict(p, c, events))(t)
		if hasRange := f.Min != nil; hasRange != wantsRange {
			t.Errorf("%v events, in %v slices: has a range: %t, want %t", events, f.FirstRun.Slices, hasRange, wantsRange)
		}
	}
}
