//go:build all

package userservice_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/model"
	"spillway/internal/report/plandoc"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestFleet_verdicts(t *testing.T) {
	t.Parallel()
	usual := func(outage ...model.Run) []model.Run {
		return append([]model.Run{fleetRun(t, 1, 100), fleetRun(t, 8, 800)}, outage...)
	}
	with := func(r model.Run, change func(*result.Result)) model.Run {
		change(r.Result)
		return r
	}
	locked := func(count int, handled float64) model.Run {
		return waitingFor(fleetRun(t, count, handled), result.BottleneckLock, "Lock", "advisory")
	}
	republished := with(blocked(t, 21), func(r *result.Result) { r.Service.Attempts.Retries = []result.ServiceRetry{{Messages: 100}} })
	recorded := model.RecordedTraffic([]time.Duration{0, time.Minute, 61 * time.Second, 62 * time.Second, 119 * time.Second}, 100)
	for name, row := range map[string]struct {
		change func(*plan.Request)
		runs   []model.Run
		says   []string
	}{
		"a fleet between the runs": {nil, usual(blocked(t, 20)), []string{"MET", "MET  6 instances are enough: ", "6 instances with the outage (interpolated)", "the longest outage in a run was 20 s"}},
		"a drain time":             {func(r *plan.Request) { r.Within = 30 * time.Minute }, usual(blocked(t, 20)), []string{"MET", "MET  8 instances are enough: "}},
		"a slow recovery":          {nil, usual(blocked(t, 25)), []string{"MET", "would be 10 min 5"}},
		"a recovery that may grow": {nil, usual(blocked(t, 31)), []string{"UNDECIDED", "backs off in its own process"}},
		"waits that grow": {nil, usual(with(blocked(t, 21), func(r *result.Result) {
			r.Service.Attempts.Retries = []result.ServiceRetry{{MinHeldSeconds: 1}, {MinHeldSeconds: 2}, {MinHeldSeconds: 4}, {MinHeldSeconds: 8}}
		})), []string{"UNDECIDED", "backs off in its own process"}},
		"instances that clash": {nil, []model.Run{fleetRun(t, 1, 100), with(fleetRun(t, 2, 90), func(r *result.Result) { r.Service.Exits = []result.ServiceExit{{Status: new(1)}} })},
			[]string{"UNDECIDED", "Excluded at-2: an instance crashed"}},
		"retries at the end of the queue": {nil, usual(republished), []string{"UNDECIDED", "11 instances may", "publishes its messages again at once"}},
		"a day":                           {func(r *plan.Request) { r.Peak, r.PeakFor, r.Outage, r.Day = 0, 0, 0, []float64{1, 6, 2} }, usual(), []string{"MET", "MET  7 instances are enough: ", "a day of up to 600 msg/s"}},
		"a recording":                     {func(r *plan.Request) { r.Peak, r.PeakFor, r.Outage, r.Traffic = 0, 0, 0, recorded }, usual(), []string{"MET", "MET  2 instances are enough: ", "recorded traffic of 2 min"}},
		"too few as given":                {func(r *plan.Request) { r.KeysSetByUser, r.Rate = []string{"service.count"}, 50 }, usual(blocked(t, 20)), []string{"MISSED", "With 1 instance"}},
		"more than a run can start":       {func(r *plan.Request) { r.Instances = 100 }, usual(blocked(t, 20)), []string{"UNDECIDED", "100 instances may", plan.GivenReason}},
		"too many connections":            {func(r *plan.Request) { r.MaxConnections = 17 }, usual(blocked(t, 20)), []string{"MISSED", "open 18 database connections, and the limit is 17"}},
		"no run with an outage":           {nil, usual(), []string{"UNDECIDED", "no run shows what the service does in an outage"}},
		"one count":                       {nil, usual()[:1], []string{"UNDECIDED", "all runs have service.count=1"}},
		"it parks in a short outage": {nil, usual(with(blocked(t, 5), func(r *result.Result) {
			r.Messages.Parked, r.Service.Attempts.Retries = 70, []result.ServiceRetry{{Messages: 70}}
		})), []string{"MISSED", "an outage of only 20 s parked 70"}},
		"it may park in a long one": {func(r *plan.Request) { r.SLOs = append(r.SLOs, plantest.SLO(t, "messages.parked==0")...) }, usual(blocked(t, 20)),
			[]string{"UNDECIDED", "whether the service gives up"}},
		"its delays are unknown": {nil, usual(with(blocked(t, 40), func(r *result.Result) { r.Messages.Queues = []result.QueueAtEnd{{Role: result.RoleRetry}} })),
			[]string{"UNDECIDED", "do not show the service's retry delays"}},
		"too few attempts":      {func(r *plan.Request) { r.StatedRetries = []string{"topology.tiers=[1m]", "retry.attempts=5"} }, usual(), []string{"MISSED", "more instances do not help", "the outage parks"}},
		"a long delay":          {func(r *plan.Request) { r.StatedRetries = []string{"topology.tiers=[5m, 30m]", "retry.attempts=5"} }, usual(), []string{"MISSED", "expected 35 min"}},
		"a lock":                {nil, []model.Run{locked(1, 300), locked(2, 300), blocked(t, 20)}, []string{"MISSED", "would share the same limit"}},
		"a lock above the peak": {nil, []model.Run{locked(1, 700), blocked(t, 20)}, []string{"MET", "MET  1 instance is enough: "}},
		"other programs that take its CPUs": {nil, []model.Run{fleetRun(t, 1, 100), with(fleetRun(t, 2, 112), func(r *result.Result) {
			r.Process.OthersShareOfMachine = new(0.6)
			r.Service.CPUCores = new(0.5)
		}), blocked(t, 20)},
			[]string{"UNDECIDED", "6 instances may", "and the servers keep up", "this machine's CPUs limited the run of 2 instances"}},
		"a repetition with CPUs to spare": {nil, []model.Run{fleetRun(t, 1, 100), with(fleetRun(t, 2, 105), func(r *result.Result) { r.Process.OthersShareOfMachine = new(0.9) }),
			again(fleetRun(t, 2, 104)), blocked(t, 20)}, []string{"MISSED", "more instances do not help"}},
		"a machine without more CPUs": {nil, []model.Run{fleetRun(t, 1, 100), with(fleetRun(t, 2, 105), func(r *result.Result) { r.Service.CPUCores = new(7.0) }), blocked(t, 20)},
			[]string{"UNDECIDED", "6 instances may", " to 6, one per", "if each has CPUs of its own"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			made := planFleet(t, blackFriday(t, row.change), row.runs...)
			if plantest.WantText(t, made.Plan, row.says...); made.Verdict() != row.says[0] {
				t.Errorf("the verdict is %s", made.Verdict())
			}
		})
	}
}

func TestFleet_easierQuestionNeedsNoMoreInstances(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(7, 7))
	runs := []model.Run{fleetRun(t, 1, 20), fleetRun(t, 2, 40), blocked(t, 20)}
	for range 3 {
		hard := blackFriday(t, func(r *plan.Request) {
			r.Peak, r.PeakFor, r.Outage = 200+2000*rng.Float64(), time.Duration(1+rng.IntN(200))*time.Minute, time.Duration(5+rng.IntN(9))*time.Minute
		})
		easy := hard
		easy.Peak, easy.Outage, easy.SLOs = 0.9*hard.Peak, hard.Outage-time.Minute, plantest.SLO(t, model.OldestPath+"<17m")
		a, b := planFleet(t, hard, runs...).Fleet, planFleet(t, easy, runs...).Fleet
		if b.Size().Instances > a.Size().Instances || a.Sizes[0].Instances > a.Sizes[1].Instances || a.Scaler.OldestSeconds >= 900 {
			t.Errorf("%+v needs %+v with %+v, and an easier question %+v", hard, a.Sizes, a.Scaler, b.Sizes)
		}
	}
}

func TestNextProbe_measuresWhatThePlanLacks(t *testing.T) {
	t.Parallel()
	req, p := blackFriday(t, nil), fleetRun(t, 1, 10).Profile
	var runs []model.Run
	var made *userservice.Answer
	var purposes []string
	for probe := userservice.NextProbe(p, runs, made); probe != nil && len(runs) < 9; probe = userservice.NextProbe(p, runs, made) {
		count := must.Get(strconv.Atoi(strings.TrimPrefix(probe.Sets[0], "service.count=")))(t)
		run := fleetRun(t, count, 60*float64(count))
		if probe.Unshortened() != nil {
			run = blocked(t, 20)
		}
		runs, purposes = append(runs, run), append(purposes, probe.Purpose)
		made = planFleet(t, req, runs...)
	}
	if want := "the capacity of 1 instance, the capacity of 2 instances, an outage, the capacity of 9 instances"; strings.Join(purposes, ", ") != want || !made.Met {
		t.Errorf("%s after %q, want MET after %s", made.Verdict(), purposes, want)
	}
}

func TestFleetCheck_refutesButDoesNotConfirm(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		oldest float64
		why    string
	}{
		"as simulated": {10, "the plan needs more than 20 msg/s"},
		"twice as old": {20, "its oldest age was 20.0 s, not at most 10.0 s"},
	} {
		made := planFleet(t, blackFriday(t, nil), fleetRun(t, 1, 10), fleetRun(t, 2, 20), blocked(t, 20))
		check := must.Get(made.NewCheck(0))(t)
		if sets := check.Sets; sets[0] != "service.count=2" || check.Length() > 160*time.Second {
			t.Errorf("%s: a run of %v with %q", name, check.Length(), sets)
		}
		r := plantest.Measured(name)
		r.Faults, r.OldestAge.Unsettled = []result.Fault{{StartSeconds: 5, EndSeconds: 15}}, &result.Age{Max: row.oldest}
		r.Dir = t.TempDir()
		series := "elapsed_seconds,oldest_unsettled_seconds\n15,10\n113,1\n114,0\n"
		must.Do(t, os.WriteFile(filepath.Join(r.Dir, result.FileSeries), []byte(series), 0o644))
		if check.Judge(r, "verify-01"); made.Verdict() != "UNDECIDED" || !strings.Contains(made.Undecided, row.why) {
			t.Errorf("%s: %s, since %s", name, made.Verdict(), made.Undecided)
		}
	}
}

// A burst of 3,000 messages at once needs 600 msg/s to finish in 5 s, however long the quiet rest
// of the recording is. An outage at the burst adds its length.
func TestFleet_longRecordingKeepsItsBurst(t *testing.T) {
	t.Parallel()
	var arrivals []time.Duration
	for at := time.Duration(0); at < 7*model.Day; at += 10 * time.Second {
		arrivals = append(arrivals, at)
	}
	for i := range 3000 {
		arrivals = append(arrivals, 1821*time.Second+time.Duration(i)*300*time.Microsecond)
	}
	slices.Sort(arrivals)
	traffic := model.RecordedTraffic(arrivals, 0)
	for outage, objective := range map[time.Duration]string{0: "<5s", 20 * time.Second: "<25s"} {
		req := plan.Request{Rate: traffic.Mean(), Traffic: traffic, Outage: outage, SLOs: plantest.SLO(t, model.OldestPath+objective), Stacks: 1, Queues: 1}
		made := planFleet(t, req, fleetRun(t, 1, 100), fleetRun(t, 8, 800), blocked(t, 20))
		if !made.Met || made.Fleet.Size().Instances != 7 || made.Fleet.Scaler.Min != 7 {
			t.Errorf("want 7 instances, since no scaler is that quick: %s, with %+v", plandoc.Headline(made.Plan), made.Fleet.Scaler)
		}
		plantest.Near(t, "oldest age", *made.Simulated.OldestAgeMaxSeconds, outage.Seconds()+3000.0/700, 0.02)
	}
}
