package userservice_test

import (
	"fmt"
	"slices"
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

// serviceRun returns a run of a user's service with the given offered and handled rates.
func serviceRun(t *testing.T, count int, offered, handled float64, sets ...profile.Set) model.Run {
	t.Helper()
	text := fmt.Sprintf(`{name: mine, load: {rate: %v, duration: 10s, arrivals: poisson}, message: {exchange: orders, body: order.json},
  service: {command: [mine], queue: orders, count: %d}}`, offered, count)
	r := plantest.Measured(fmt.Sprint(count, "-", offered))
	r.Rates = result.Rates{Confirmed: &offered, Applied: &handled}
	r.Latency.Sojourn = &result.Latency{Count: 10_000, P99: 0.1}
	return model.Run{Result: r, Profile: must.Get(profile.Parse(profile.Source{Name: "mine", Data: []byte(text)}, sets))(t)}
}

// waitingFor gives a run 15 database sessions in one wait event, and the name of its bottleneck.
func waitingFor(r model.Run, name, kind, event string) model.Run {
	r.Result.Bottleneck = &result.Bottleneck{Name: name}
	r.Result.Utilization = &result.Utilization{DatabaseWaits: []result.DatabaseWait{{Type: kind, Event: event, Sessions: 15}}}
	return r
}

func TestMakeInstances(t *testing.T) {
	t.Parallel()
	one, four := serviceRun(t, 1, 500, 100), serviceRun(t, 4, 500, 400)
	other := serviceRun(t, 4, 500, 400, profile.Set{Path: "service.env", Value: "{PREFETCH: '1'}"})
	drained := serviceRun(t, 1, 50, 50, profile.Set{Path: "load.backlog", Value: "1000"}) // the series of a service has no refusals and no breaker
	drained.Result.Dir = plantest.SeriesDir(t, "1,80,,900,,", "2,70,,800,,", "3,90,,700,,", "4,70,,600,,")
	locked := func(count int, handled float64) model.Run { // an earlier release named an advisory lock "prefetch"
		return waitingFor(serviceRun(t, count, 70, handled), result.BottleneckPrefetch, "Lock", "advisory")
	}
	slow := func(count int, handled float64, kind string) model.Run {
		return waitingFor(serviceRun(t, count, 500, handled), result.BottleneckSlowStatement, kind, "")
	}
	early := func(count int, applied float64) model.Run {
		r := serviceRun(t, count, 500, applied)
		r.Result.Rates.Settled, r.Result.Findings = new(500.0), []result.Finding{{Code: result.CodeAutoAck}}
		return r
	}
	quick := plantest.SLO(t, "latency_seconds.sojourn.p99<1s")
	for name, row := range map[string]struct {
		ask  plan.Request
		runs []model.Run
		says []string
	}{
		"between the counts":                 {plan.Request{Rate: 200}, []model.Run{one, four}, []string{"MET", "service.count=3 ", "Confidence fair: ", "the capacity of 3 instances is interpolated"}},
		"a rate from the series":             {plan.Request{Rate: 60}, []model.Run{drained, four}, []string{"MET", "reached 76.7 msg/s"}},
		"beyond them":                        {plan.Request{Rate: 800}, []model.Run{one, four}, []string{"UNDECIDED", "service.count=10 ", "more than 400 msg/s"}},
		"more than a run can start":          {plan.Request{Rate: 25_000}, []model.Run{one, four}, []string{"UNDECIDED", "290 instances may be enough: the utilization would be 86 %, if each beyond the 4 that ran adds 100 msg/s"}},
		"under auto-ack":                     {plan.Request{Rate: 200}, []model.Run{early(1, 100), early(4, 400)}, []string{"MET", "service.count=3 "}},
		"no gain":                            {plan.Request{Rate: 200}, []model.Run{one, serviceRun(t, 4, 500, 103), serviceRun(t, 4, 600, 101)}, []string{"MISSED", "more instances do not help"}},
		"no gain in one run":                 {plan.Request{Rate: 200}, []model.Run{one, serviceRun(t, 4, 500, 103)}, []string{"UNDECIDED", "the only run of 4 instances was clearly slower"}},
		"a disturbed run and its repetition": {plan.Request{Rate: 200}, []model.Run{one, serviceRun(t, 4, 600, 103), four}, []string{"MET", "service.count=3 "}},
		"a run that kept up":                 {plan.Request{Rate: 200}, []model.Run{one, four, serviceRun(t, 3, 200, 200)}, []string{"MET", "service.count=3 "}},
		"a lock, and a gain by chance":       {plan.Request{Rate: 100}, []model.Run{locked(1, 33), locked(2, 36)}, []string{"MISSED", "service.count=1 ", "the same limit: at 33 msg/s with service.count=1, 15 of 15 busy database sessions wait for an advisory lock"}},
		"a lock at one count":                {plan.Request{Rate: 100}, []model.Run{locked(1, 33)}, []string{"UNDECIDED", "an advisory lock; a single run may have been disturbed"}},
		"a lock at the second count":         {plan.Request{Rate: 100}, []model.Run{serviceRun(t, 1, 70, 20), locked(2, 34), locked(4, 34)}, []string{"MISSED", "service.count=2 ", "an advisory lock"}},
		"a rate below a lock's":              {plan.Request{Rate: 20}, []model.Run{locked(1, 33)}, []string{"MET", "service.count=1 "}},
		"a lock that was no limit":           {plan.Request{Rate: 200}, []model.Run{locked(1, 33), four}, []string{"MET", "service.count=3 "}},
		"a statement that saturates":         {plan.Request{Rate: 200}, []model.Run{slow(1, 100, "CPU"), slow(2, 108, "CPU")}, []string{"MISSED", "a slow statement saturates the database"}},
		"a statement that only waits":        {plan.Request{Rate: 200}, []model.Run{slow(1, 100, "Timeout")}, []string{"UNDECIDED", "all runs have service.count=1"}},
		"one count":                          {plan.Request{Rate: 50}, []model.Run{one}, []string{"UNDECIDED", "all runs have service.count=1"}},
		"another configuration":              {plan.Request{Rate: 50}, []model.Run{one, other}, []string{"UNDECIDED", "differs from the first run in service.env"}},
		"never saturated":                    {plan.Request{Rate: 60}, []model.Run{serviceRun(t, 1, 50, 50), serviceRun(t, 2, 100, 100)}, []string{"MET", "fewer instances may be enough"}},
		"an unmeasured objective":            {plan.Request{Rate: 200, SLOs: quick}, []model.Run{one, four}, []string{"UNDECIDED", "not known < 1 s undecided"}},
		"an objective a run meets":           {plan.Request{Rate: 200, SLOs: quick}, []model.Run{one, four, serviceRun(t, 4, 200, 200)}, []string{"MET", "service.count=4 "}},
		"a backlog":                          {plan.Request{Backlog: 180_000, Within: 15 * time.Minute}, []model.Run{one, four}, []string{"MET", "3 instances are enough: the backlog drain time would be 10 min"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			row.ask.Stacks, row.ask.Queues = 1, 1
			made := must.Get(userservice.Build(row.ask, row.runs[0].Profile, row.runs))(t)
			plantest.WantText(t, made.Plan, row.says...)
			if made.Verdict() != row.says[0] || (name == "one count" && !slices.Contains(made.MissingRunSets, "service.count=2")) {
				t.Errorf("%s, and to measure %q", made.Verdict(), made.MissingRunSets)
			}
		})
	}
}

func TestMakeInstances_ignoredSettingIsUndecided(t *testing.T) {
	t.Parallel()
	runs := []model.Run{serviceRun(t, 1, 500, 100), serviceRun(t, 4, 500, 103)}
	changed := serviceRun(t, 1, 500, 100, profile.Set{Path: "service.env", Value: "{THREADS: '1'}"}).Profile
	for _, rate := range []float64{50, 200} { // met, and missed, as measured
		made := must.Get(userservice.Build(plan.Request{Rate: rate, Stacks: 1, Queues: 1}, changed, runs))(t)
		if made.Verdict() != "UNDECIDED" || len(made.Misses) > 0 {
			t.Errorf("%v msg/s: %s, %q", rate, made.Verdict(), made.Misses)
		}
		plantest.WantText(t, made.Plan, "no run had service.env=")
	}
}
