package userservice_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// retrying returns a run of a service that calls a dependency, with attempts of 20 ms.
func retrying(t *testing.T, id string, offered, handled float64, sets ...string) model.Run {
	t.Helper()
	parsed := []profile.Set{{Path: "service.env", Value: "{API: '{{dependency}}', DB: '{{postgres}}'}"}}
	for _, set := range sets {
		parsed = append(parsed, must.Get(profile.ParseSet(set))(t))
	}
	r := serviceRun(t, 1, offered, handled, parsed...)
	r.Result.Run.ID, r.Result.Profile = id, must.Get(r.Profile.MarshalJSON())(t)
	r.Result.Service = &result.UserService{
		Consumers: []result.ServiceConsumer{{Queue: "orders", Prefetch: 10}}, Shortened: &result.ShortenedDelays{},
		Path:     &result.MessagePath{Limits: &result.QueueLimits{}},
		Attempts: &result.ServiceAttempts{SuccessSeconds: new(0.02), FailureSeconds: new(0.02), Retries: []result.ServiceRetry{}},
	}
	return r
}

// saturated shows a capacity of 200 msg/s.
func saturated(t *testing.T, sets ...string) model.Run {
	t.Helper()
	return retrying(t, "saturated", 500, 200, sets...)
}

// shortOutage is a run at a tenth of delays of 10 s and 1 min, with 4 attempts: they last 13 s, so the messages of the
// outage's first 7 s are parked. Each wait is a little too long.
func shortOutage(t *testing.T, sets ...string) model.Run {
	t.Helper()
	r := retrying(t, "outage", 20, 20, append(sets, "topology.time_scale=0.1", "load.duration=40s", "faults=[{kind: dependency.down, from: 2s, for: 20s}]")...)
	r.Result.Faults = []result.Fault{{Kind: profile.FaultDependencyDown, StartSeconds: 2, EndSeconds: 22}}
	r.Result.Service.Attempts.Retries = []result.ServiceRetry{
		{Messages: 400, MinWaitSeconds: 1.004, QueueEmpty: true}, {Messages: 380, MinWaitSeconds: 6.003, QueueEmpty: true}, {Messages: 260, MinWaitSeconds: 6.211},
	}
	r.Result.Messages.ParkedValid, r.Result.OldestAge.Unsettled = new(int64(138)), &result.Age{Max: 13.1}
	return r
}

func planOutage(t *testing.T, req plan.Request, runs ...model.Run) *userservice.Answer {
	t.Helper()
	req.Stacks, req.Queues, req.OutageOf = 1, 1, model.OfDependency
	return must.Get(userservice.Build(req, runs[0].Profile, runs))(t)
}

func TestServiceOutage_takesTheRetriesFromAShortenedRun(t *testing.T) {
	t.Parallel()
	made := planOutage(t, plan.Request{Rate: 20, Outage: 200 * time.Second}, saturated(t), shortOutage(t))
	plantest.WantText(t, made.Plan, "MET", "MET  The current instance is enough with 6 attempts: ", "dependency outage of 200 s", "'topology.tiers=[10s, 1m]'", "Confidence good: ")
	current, recommended := made.Retries[0], made.Retries[1]
	if !slices.Equal(current.DelaysSeconds, []float64{10, 60}) || current.Attempts != 4 || current.SurvivesSeconds != 130 || *recommended.Simulated.Parked != 0 {
		t.Errorf("current %+v, recommended %+v", current, recommended)
	}
	plantest.Near(t, "parked, those of the first 70 s", *current.Simulated.Parked, 20*70, 0.05)
	plantest.Near(t, "oldest age, when it is parked", *current.Simulated.OldestAgeMaxSeconds, 130, 0.01)
	plantest.Near(t, "oldest age, at the first attempt after the outage", *recommended.Simulated.OldestAgeMaxSeconds, 250, 0.01)
	plantest.Near(t, "drain, one delay", *recommended.Simulated.DrainSeconds, 60, 0.02)
	plantest.Near(t, "storm, four retries of each message, and chance", *recommended.Simulated.PeakReturnsPerSecond, 4*20+15, 0.12)
	if screen := plantest.Screen(made.Plan, 80); !strings.Contains(screen, "1,420, missed") {
		t.Errorf("the table is cut:\n%s", screen)
	}
}

func TestServiceOutage_verdicts(t *testing.T) {
	t.Parallel()
	stated := []string{"topology.tiers=[10s, 1m]", "retry.attempts=4"}
	with := func(r model.Run, change func(*result.Result)) model.Run {
		change(r.Result)
		return r
	}
	within := func(age string) []profile.Threshold { return plantest.SLO(t, "oldest_age_seconds.unsettled.max<"+age) }
	for name, row := range map[string]struct {
		ask  plan.Request
		runs []model.Run
		says []string
	}{
		"an outage that they survive": {plan.Request{}, []model.Run{saturated(t), shortOutage(t)}, []string{"MET", "The current instance is enough: ", "topology.tiers [10s, 1m] [10s, 1m] unchanged", "retry.attempts 4 4 unchanged"}},
		"a shorter last delay":        {plan.Request{Outage: 95 * time.Second, SLOs: within("115s")}, []model.Run{saturated(t), shortOutage(t)}, []string{"MET", "with delays of 10s, 30s and 5 attempts"}},
		"an age below the outage":     {plan.Request{SLOs: within("90s"), KeysSetByUser: []string{"service.count"}}, []model.Run{saturated(t), shortOutage(t)}, []string{"MISSED", "no delays from 1s to 1h help"}},
		"stated by the user":          {plan.Request{StatedRetries: stated}, []model.Run{saturated(t)}, []string{"MET", "The current instance is enough: ", "topology.tiers [10s, 1m] [10s, 1m] unchanged", "no run had an outage"}},
		"passed by the profile": {plan.Request{}, []model.Run{saturated(t, append(stated, "service.env.R='{{retry_delays_ms}} {{retry_attempts}}'")...)},
			[]string{"MET", "The current instance is enough: ", "topology.tiers [10s, 1m] [10s, 1m] unchanged", "retry.attempts 4 4 unchanged"}},
		"no retry seen":                {plan.Request{}, []model.Run{saturated(t)}, []string{"UNDECIDED", "no run shows the service's retry delays"}},
		"a template that was not read": {plan.Request{}, []model.Run{saturated(t, "service.files={app.yml: app.tmpl}")}, []string{"UNDECIDED", "no run shows the service's retry delays"}},
		"none parked": {plan.Request{}, []model.Run{with(shortOutage(t), func(r *result.Result) { r.Messages.ParkedValid = new(int64(0)) })},
			[]string{"UNDECIDED", "at least 4"}},
		"timers in the process": {plan.Request{}, []model.Run{with(shortOutage(t), func(r *result.Result) { r.Service.Shortened.Incomplete = "in the process" })},
			[]string{"UNDECIDED", "the retries show no delays"}},
		"a wait behind a backlog": {plan.Request{}, []model.Run{with(shortOutage(t), func(r *result.Result) { r.Service.Attempts.Retries[2].MinWaitSeconds = 9 })},
			[]string{"UNDECIDED", "the retries show no delays"}},
		"a service that the model does not fit": {plan.Request{}, []model.Run{saturated(t), with(shortOutage(t), func(r *result.Result) { r.OldestAge.Unsettled.Max = 25 })},
			[]string{"UNDECIDED", "does not explain run outage: its oldest age was 25.0 s"}},
		"no run without a fault":        {plan.Request{Rate: 5}, []model.Run{shortOutage(t)}, []string{"MET", "unknown how often attempts fail"}},
		"a capacity that no run showed": {plan.Request{}, []model.Run{shortOutage(t)}, []string{"UNDECIDED", "no run saturated the service"}},
		"more than one instance handles": {plan.Request{Rate: 250, Outage: 20 * time.Second}, []model.Run{saturated(t), shortOutage(t)},
			[]string{"UNDECIDED", "2 instances may be enough"}},
		"failures by chance": {plan.Request{StatedRetries: []string{stated[0], "retry.attempts=3"}, Outage: 5 * time.Second}, []model.Run{saturated(t, "service.dependency.down=0.01")},
			[]string{"MET", "is enough with 5 attempts", "topology.tiers [10s, 1m] [10s, 1m] unchanged", "parked per day: below 0.01, and currently 1.73"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if row.ask.Rate == 0 {
				row.ask.Rate = 20
			}
			if row.ask.Outage == 0 {
				row.ask.Outage = 100 * time.Second
			}
			made := planOutage(t, row.ask, row.runs...)
			if said := strings.Join(strings.Fields(plantest.Text(made.Plan)), " "); made.Verdict() != row.says[0] || slices.ContainsFunc(row.says, func(want string) bool {
				return !strings.Contains(said, strings.Join(strings.Fields(want), " "))
			}) {
				t.Errorf("want %q in\n%s", row.says, plantest.Text(made.Plan))
			}
		})
	}
}

func TestServiceOutage_refusesWhatItDoesNotPredict(t *testing.T) {
	t.Parallel()
	r, plain := saturated(t), serviceRun(t, 1, 500, 200)
	req := plan.Request{Rate: 20, Outage: time.Minute, Stacks: 1, Queues: 1, OutageOf: model.OfDependency}
	if _, err := userservice.Build(req, plain.Profile, []model.Run{plain}); !errors.Is(err, model.ErrRequest) {
		t.Errorf("without a dependency: %v", err)
	}
	req.SLOs = plantest.SLO(t, "latency_seconds.sojourn.p99<1s")
	if _, err := userservice.Build(req, r.Profile, []model.Run{r}); !errors.Is(err, model.ErrNoMetric) {
		t.Errorf("with an objective on latency: %v", err)
	}
}
