package builtin_test

import (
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
	"spillway/internal/testutil/must"
)

// fourHandlers take 100 ms with their commit, so 40 msg/s in all. Their retries last for 35 s.
var fourHandlers = []string{"workers.service.mean=95ms", "topology.tiers=[5s, 30s]", "topology.jitter=false", "retry.attempts=3"}

// planFour plans for fourHandlers. Only the further settings count as the user's.
func planFour(t *testing.T, req *plan.Request, sets ...string) *plan.Plan {
	t.Helper()
	req.Stacks = 1
	req.Queues = 1
	for _, set := range sets {
		req.KeysSetByUser = append(req.KeysSetByUser, must.Get(profile.ParseSet(set))(t).Path)
	}
	return planned(t, *req, single(t, slices.Concat(fourHandlers, sets)...), from(t, single(t), "one", "two"))
}

// dependencyDown is an outage of two minutes at 10 msg/s. With a delay of 0, nothing says how it behaves.
func dependencyDown(delay time.Duration) *plan.Request {
	req := &plan.Request{Rate: 10, Arrivals: "constant", Outage: 2 * time.Minute, OutageOf: model.OfDependency}
	if delay > 0 {
		req.Dependency = &profile.Fault{Kind: profile.FaultWorkersSlow, Delay: delay}
	}
	return req
}

func TestPlan_refusingDependencyNeedsMoreAttempts(t *testing.T) {
	t.Parallel()
	made := planFour(t, dependencyDown(0))
	plantest.Near(t, "parked today", *made.Retries[0].Simulated.Parked, 10*(120-35), 0.01)
	plantest.Near(t, "parked as planned", *made.Retries[1].Simulated.Parked, 0, 0)
	plantest.WantText(t, made, "MET", "MET  The current 4 workers are enough with 8 attempts and prefetch 1: ", "every call fails at once")
}

func TestPlan_hangingDependencyParksNothing(t *testing.T) {
	t.Parallel()
	made := planFour(t, dependencyDown(time.Minute))
	if last := made.Retries[len(made.Retries)-1]; !made.Met || *made.Retries[0].Simulated.Parked != 0 || last.Attempts != 3 {
		t.Errorf("want the current attempts, and nothing parked:\n%s", plantest.Text(made))
	}
	plantest.Near(t, "backlog", *made.Simulated.BacklogMessages, 10*120, 0.01)
}

// Each of the four workers gets 2.5 msg/s, so 12 calls in a window of 5 s. If those hang for 10 s, it fails 0.1 calls a second.
func TestPlan_fitsTheBreakerToOneWorker(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		delay time.Duration
		sets  []string
		want  []string
	}{
		"fewer samples":        {0, nil, []string{"workers.breaker.min_samples=6", "workers.breaker.open_for=5s", "sees only about 12 calls in 5 s"}},
		"samples of the user":  {0, []string{"workers.breaker.min_samples=20"}, []string{"workers.breaker.window=16s"}},
		"many chance failures": {0, []string{"workers.fail.transient=0.02"}, []string{"workers.breaker.window=16s"}},
		"calls that hang":      {time.Minute, nil, []string{"workers.breaker.min_samples=5", "workers.breaker.window=1m41s"}},
		"nothing to choose":    {time.Minute, []string{"workers.breaker.min_samples=20", "workers.breaker.window=5s"}, []string{"the breaker never opens"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			plantest.WantText(t, planFour(t, dependencyDown(row.delay), append(row.sets, "workers.breaker.enabled=true")...), row.want...)
		})
	}
}

// An open time of 5 min would keep the workers idle for 3 min after the outage.
func TestPlan_shortensAnOpenTimeThatDelaysTheRecovery(t *testing.T) {
	t.Parallel()
	req := dependencyDown(0)
	req.SLOs = plantest.SLO(t, "age<4m")
	p := single(t, append([]string{"workers.breaker.enabled=true", "workers.breaker.open_for=5m"}, fourHandlers...)...)
	made := planned(t, *req, p, from(t, single(t), "one", "two"))
	if got := must.Get(model.WithSets(p, made.Sets()))(t).Workers; !made.Met || got.Breaker.OpenFor > 2*time.Minute || got.Count != 4 {
		t.Errorf("want the four workers with a shorter open time:\n%s", plantest.Text(made))
	}
}

func TestPlan_slowDependencyNeedsMoreHandlers(t *testing.T) {
	t.Parallel()
	req := dependencyDown(7900 * time.Millisecond)
	req.SLOs = plantest.SLO(t, model.OldestPath+"<10s")
	made := planFour(t, req)
	plantest.Near(t, "workers", number(t, made, "workers.count"), 10*8, 0.02) // Little's law
	plantest.Near(t, "backlog today", *made.Retries[0].Simulated.BacklogMessages, (10-4.0/8)*120, 0.01)
}

func TestPlan_recommendsBreakerIfNoRetriesHelp(t *testing.T) {
	t.Parallel()
	made := planFour(t, dependencyDown(0), "retry.attempts=3", "topology.tiers=[5s, 30s]", "workers.breaker.open_for=5s")
	plantest.WantText(t, made, "MET", " enough with the breaker", "--set workers.breaker.enabled=true")
}

func TestPlan_missedSaysWhy(t *testing.T) {
	t.Parallel()
	fixed := []string{"retry.attempts=3", "topology.tiers=[5s, 30s]", "workers.breaker.enabled=false"}
	plantest.WantText(t, planFour(t, dependencyDown(0), fixed...), "MISSED", "the outage parks 850 messages", "add up to 35.0 s")
	allowed := dependencyDown(0)
	allowed.SLOs = plantest.SLO(t, "messages.parked<900")
	plantest.WantText(t, planFour(t, allowed, fixed...), "MET")
	slow := &plan.Request{Rate: 10, SLOs: plantest.SLO(t, model.OldestPath+"<50ms")}
	plantest.WantText(t, planFour(t, slow), "MISSED", "ms in a single call, which more workers do not shorten")
}

func TestPlan_peak(t *testing.T) {
	t.Parallel()
	req := &plan.Request{Rate: 10, Peak: 100, PeakFor: 2 * time.Minute, Arrivals: "constant", SLOs: plantest.SLO(t, model.OldestPath+"<3m")}
	made := planFour(t, req)
	// The peak's 12,000 messages must be done within 5 minutes, by workers that may handle only 9 a second.
	plantest.Near(t, "workers", number(t, made, "workers.count"), 5, 0)
	oldest := 12_000/made.Scenario.CapacityPerSecond - 120
	plantest.Near(t, "oldest age", *made.Simulated.OldestAgeMaxSeconds, oldest, 0.03)
	charted := 0.0
	for _, moment := range made.Scenario.Timeline {
		charted = max(charted, moment.Fixed.OldestSeconds)
	}
	plantest.Near(t, "oldest age in the chart", charted, oldest, 0.03)
	c := from(t, single(t), "one")
	check := must.Get(builtin.NewCheck(made, *req, single(t, fourHandlers...), c, 0))(t)
	run := must.Get(workermodel.Simulate(check.Profile, c, 0, model.FinalEvents))(t)
	plantest.Near(t, "oldest age in the verification", run.Result.OldestAge.Unsettled.Max/check.TimeScale, oldest, 0.05)
}

// The workers handle 40 msg/s, and the only run had 15. At that rate, the backlog takes 80 s.
func TestPlan_untestedDrainIsUndecidedOnlyIfItMatters(t *testing.T) {
	t.Parallel()
	light := plantest.Measured("light")
	light.Rates.Applied = new(15.0)
	c := calibrated(t, model.Run{Result: light, Profile: single(t)})
	for age, want := range map[string]string{"170s": "UNDECIDED", "5m": "MET"} {
		req := dependencyDown(time.Minute)
		req.SLOs = plantest.SLO(t, model.OldestPath+"<"+age)
		made := planned(t, *req, single(t, fourHandlers...), c)
		if made.Verdict() != want {
			t.Errorf("want %s:\n%s", want, plantest.Text(made))
		}
		plantest.Near(t, "oldest age", *made.Simulated.OldestAgeMaxSeconds, 120+30, 0.1)
	}
}

func TestFirstProbe_leavesOutTheTimeOfFaults(t *testing.T) {
	t.Parallel()
	p := single(t, "load.duration=40m", "faults=[{kind: workers.slow, from: 1m, for: 10m}]")
	if sets := builtin.FirstProbe(&plan.Request{}, p).Sets; !slices.Contains(sets, "load.duration=30s") {
		t.Errorf("got %q, want a load of 30 s", sets)
	}
}

func TestCheckRequest_outageMustBeTransient(t *testing.T) {
	t.Parallel()
	for fail, want := range map[profile.Fail]error{
		{Transient: 0.5, Time: time.Second}: nil,
		{Unknown: 1}:                        model.ErrRequest,
		{Transient: 0.5, Permanent: 0.5}:    model.ErrRequest,
		{Dies: 1}:                           model.ErrRequest,
	} {
		req := dependencyDown(0)
		req.Stacks = 1
		req.Queues = 1
		req.Dependency = &profile.Fault{Kind: profile.FaultWorkersFail, Fail: fail}
		if err := builtin.CheckRequest(req, settings(t)); !errors.Is(err, want) {
			t.Errorf("%+v: got %v, want %v", fail, err, want)
		}
	}
}

func TestCheck_doesNotConfirmWithinOfAnOutage(t *testing.T) {
	t.Parallel()
	req := dependencyDown(0)
	req.Peak = 20
	req.PeakFor = time.Minute
	req.Within = 5 * time.Minute
	made := planFour(t, req)
	made.MarkUndecided("the rate is untested")
	c := from(t, single(t), "one")
	check := must.Get(builtin.NewCheck(made, *req, single(t, fourHandlers...), c, 0))(t)
	check.Judge(must.Get(workermodel.Simulate(check.Profile, c, 0, model.FinalEvents))(t).Result, "verify-01")
	if made.Met || !strings.Contains(made.Undecided, "does not judge --within") {
		t.Errorf("want it undecided:\n%s", plantest.Text(made))
	}
}
