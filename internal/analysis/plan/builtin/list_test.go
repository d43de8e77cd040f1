package builtin_test

import (
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/plantest"
	"spillway/internal/testutil/must"
)

// tens has workers that handle 10 msg/s each, and retries that last 6 s.
func tens(t *testing.T, sets ...string) *profile.Profile {
	t.Helper()
	return onBroker(t, profile.BrokerRabbitMQ, append([]string{"workers.service.mean=100ms", "workers.concurrency=1", "workers.prefetch=2", "workers.count=4", "retry.attempts=3"}, sets...)...)
}

func requests(scenarios ...model.Scenario) (reqs []plan.Request) {
	for _, s := range scenarios {
		s.Stacks, s.Queues = 1, 1
		reqs = append(reqs, plan.Request{Scenario: s})
	}
	return reqs
}

func checked(t *testing.T, p *profile.Profile, scenarios ...model.Scenario) *plan.Plan {
	t.Helper()
	return must.Get(builtin.Check(requests(scenarios...), p, calibrated(t, plantest.FastRun(tens(t))), func(*plan.Plan) {}))(t)
}

func plannedForAll(t *testing.T, p *profile.Profile, scenarios ...model.Scenario) *plan.Plan {
	t.Helper()
	return must.Get(builtin.BuildAll(requests(scenarios...), p, calibrated(t, plantest.FastRun(p))))(t)
}

func day(t *testing.T) model.Scenario {
	t.Helper()
	return model.Scenario{Name: "day", Rate: 20, SLOs: plantest.SLO(t, "p99<2s")}
}

func surge(t *testing.T) model.Scenario {
	t.Helper()
	return model.Scenario{Name: "surge", Rate: 20, Peak: 60, PeakFor: time.Minute, SLOs: plantest.SLO(t, "age<10s")}
}

func outage() model.Scenario {
	return model.Scenario{Name: "outage", Rate: 20, Outage: time.Minute, OutageOf: model.OfDependency}
}

func TestBuildAll_meetsEveryScenario(t *testing.T) {
	t.Parallel()
	p := tens(t)
	all := plannedForAll(t, p, day(t), surge(t), outage())
	if got, want := number(t, all, "workers.count"), number(t, planOn(t, plan.Request{Scenario: surge(t)}, p), "workers.count"); got != want {
		t.Errorf("%v workers, want the %v of the surge:\n%s", got, want, plantest.Text(all))
	}
	wantVerdict(t, all, "MET", "For all 3 scenarios", "workers.count: surge", ": outage")

	saved := must.Get(model.WithSets(p, all.Sets()))(t)
	wantVerdict(t, checked(t, saved, day(t), surge(t), outage()), "MET", "The settings meet all 3 scenarios")
}

func TestCheck_isNeverMetByWhatTheModelLacks(t *testing.T) {
	t.Parallel()
	ignored := tens(t, "topology.max_length=100")
	wantVerdict(t, checked(t, ignored, day(t)), "UNDECIDED", "the plan ignores topology.max_length=100")
	wantVerdict(t, checked(t, ignored, surge(t)), "MISSED")
}

func TestCheck_isUndecidedIfTheSeedsDisagree(t *testing.T) {
	t.Parallel()
	s := day(t)
	s.Rate = 34
	first := checked(t, tens(t), s).Scenarios[0]
	between := (*first.Simulated.SojournP99Seconds + *first.Greatest.SojournP99Seconds) / 2
	s.SLOs = plantest.SLO(t, "p99<"+model.Seconds(between).Round(time.Millisecond).String())
	wantVerdict(t, checked(t, tens(t), s), "UNDECIDED", "some simulated runs miss p99<")
}

func TestPlan_keepsSpareWorkers(t *testing.T) {
	t.Parallel()
	s := day(t)
	needed := number(t, planOn(t, plan.Request{Scenario: s}, tens(t)), "workers.count")
	s.Spare = 2
	made := planOn(t, plan.Request{Scenario: s}, tens(t))
	wantVerdict(t, made, "MET", "with 2 workers lost")

	s.Stacks, s.Queues = 1, 1
	run := must.Get(builtin.NewCheck(made, plan.Request{Scenario: s}, tens(t), calibrated(t, plantest.FastRun(tens(t))), 0))(t)
	if got := number(t, made, "workers.count"); got != needed+2 || float64(run.Profile.Workers.Count) != needed {
		t.Errorf("%v workers, of which %d are verified; want %v and two spare", got, run.Profile.Workers.Count, needed)
	}
}

func TestNewCheck_runsAScenarioWithItsConditions(t *testing.T) {
	t.Parallel()
	p := tens(t, "load.classes=[{name: a}, {name: b}]")
	s := day(t)
	s.Slower, s.SlowerClass, s.Conditions = 1.5, "b", []string{"workers.fail.transient=0.001"}
	run := must.Get(builtin.NewCheck(checked(t, p, s).Scenarios[0], requests(s)[0], p, calibrated(t, plantest.FastRun(p)), 0))(t).Profile

	times := run.WorkersByClass()
	if times[0].Service.Mean != 100*time.Millisecond || times[1].Service.Mean != 150*time.Millisecond || run.Workers.Fail.Transient != 0.001 {
		t.Errorf("the classes take %v and %v, and %v of the calls fail", times[0].Service.Mean, times[1].Service.Mean, run.Workers.Fail.Transient)
	}
}

func TestAccidents_agreeWithArithmetic(t *testing.T) {
	t.Parallel()
	c := calibrated(t, plantest.FastRun(tens(t)))
	capacity, _, err := builtin.Capacity(tens(t), c)
	must.Do(t, err)
	plantest.Near(t, "capacity", capacity, 40, 0.05)

	seconds, _, err := builtin.LongestOutage(tens(t, "retry.attempts=10", "topology.time_scale=0.1"), c, 20)
	must.Do(t, err)
	plantest.Near(t, "a delay of 1 s and eight of 5 s", seconds, 41, 0.05)

	held, _, err := builtin.LongestOutage(tens(t, "retry.attempts=10", "workers.breaker={enabled: true, open_for: 30s}"), c, 20)
	if err != nil || held < 10*seconds {
		t.Errorf("the breaker survives %v s: %v", held, err)
	}
}
