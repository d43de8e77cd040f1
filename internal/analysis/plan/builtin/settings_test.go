package builtin_test

import (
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
)

// single returns a profile of four consumers that handle one message at a time, in three round
// trips to the database.
func single(t *testing.T, sets ...string) *profile.Profile {
	t.Helper()
	return settings(t, append([]string{"inbox.strategy=transaction", "workers.count=4", "workers.concurrency=1", "workers.prefetch=10", "workers.ack_batch=10"}, sets...)...)
}

// planSingle plans for those consumers from two light runs. sets uses the syntax of --set.
func planSingle(t *testing.T, req plan.Request, sets ...string) *plan.Plan {
	t.Helper()
	for _, set := range sets {
		path, _, _ := strings.Cut(set, "=")
		req.KeysSetByUser = append(req.KeysSetByUser, path)
	}
	return planned(t, req, single(t, sets...), from(t, single(t), "one", "two"))
}

func TestPredict_followsDelaysAndPool(t *testing.T) {
	t.Parallel()
	goodput := func(what string, measuredWith, sets []string, want float64) {
		c := from(t, single(t, measuredWith...), "one")
		f := must.Get(workermodel.Simulate(single(t, append(sets, "load.rate=1000", "load.duration=10s")...), c, 0, model.FinalEvents))(t)
		plantest.Near(t, what, *f.Result.Rates.Applied, want, 0.05)
	}
	goodput("three round trips of 50 ms", nil, []string{"network.database_delay=50ms"}, 4/0.155)
	goodput("a delay that was measured counts once", []string{"network.database_delay=1ms"}, []string{"network.database_delay=1ms"}, 4/0.005)
	goodput("a far broker", nil, []string{"network.broker_delay=20ms", "workers.prefetch=1", "workers.ack_batch=1"}, 4/0.027)
	goodput("one connection", nil, []string{"workers.pool_size=1"}, 1/0.005)
}

func TestCalibrate_takesDatabaseTimeFromStages(t *testing.T) {
	t.Parallel()
	r := plantest.Measured("waited for the pool")
	r.Stages = &result.Stages{Database: result.Number(0.001), Pool: result.Number(0.004)}
	plantest.Near(t, "seconds in the database", calibrated(t, model.Run{Result: r, Profile: single(t)}).Database.Mean().Seconds(), 0.001, 0.001)
}

func TestMake_ignoredKeyIsNeverGood(t *testing.T) {
	t.Parallel()
	if made := planSingle(t, plan.Request{Rate: 20}); made.Certainty.Level != plan.Good {
		t.Errorf("%+v, want good", made.Certainty)
	}
	plantest.WantText(t, planSingle(t, plan.Request{Rate: 20}, "load.sku_draw.hot_share=0.5"), "Confidence poor: ", "the plan ignores load.sku_draw.hot_share=0.5")
}

func TestMake_starvedRunIsADoubt(t *testing.T) {
	t.Parallel()
	r, p := plantest.Measured("starved"), single(t)
	r.Findings = []result.Finding{{Severity: result.Warning, Code: "generator-lagged"}}
	c := calibrated(t, model.Run{Result: plantest.Measured("light"), Profile: p}, model.Run{Result: r, Profile: p})
	plantest.WantText(t, planned(t, plan.Request{Rate: 20}, p, c), "Confidence fair: ", "short of CPU in 1 run")
}

func TestMake_unevenHandlersGetASmallPrefetch(t *testing.T) {
	t.Parallel()
	uneven := []string{"workers.service.distribution=lognormal", "workers.service.sigma=1", "workers.service.mean=400ms", "workers.handler_timeout=1m"}
	req := plan.Request{Rate: 35, SLOs: plantest.SLO(t, "latency_seconds.sojourn.p99<3500ms")}
	small, large := planSingle(t, req, uneven...), planSingle(t, req, append(uneven, "workers.prefetch=10")...)
	if workers := number(t, small, "workers.count"); !small.Met || number(t, small, "workers.prefetch") != 1 || workers > 20 {
		t.Errorf("want prefetch 1 and at most 20 workers:\n%s", plantest.Text(small))
	}
	if number(t, large, "workers.prefetch") != 10 || number(t, large, "workers.count") < 1.5*number(t, small, "workers.count") {
		t.Errorf("want the prefetch that was set, and far more workers for the wait behind slow jobs:\n%s", plantest.Text(large))
	}
}

func TestMake_keepsWhatIsSet(t *testing.T) {
	t.Parallel()
	sets := []string{"workers.count=3", "retry.attempts=3", "retry.max_age=10s", "topology.time_scale=0.5", "topology.tiers=[1s, 1m]"}
	made := planSingle(t, plan.Request{Rate: 5, Outage: 2 * time.Minute, SLOs: plantest.SLO(t, "oldest_age_seconds.unsettled.max<140s")}, sets...)
	for _, set := range made.Sets() {
		path, _, _ := strings.Cut(set, "=")
		if !slices.Contains(sets, set) && slices.ContainsFunc(sets, func(given string) bool { return strings.HasPrefix(given, path+"=") }) {
			t.Errorf("%s overrides --set", set)
		}
	}
	plantest.WantText(t, made, "MISSED", "messages after their last retry")
}

func TestMake_badDaySlowsTheHandlersWork(t *testing.T) {
	t.Parallel()
	made := planSingle(t, plan.Request{Rate: 20}, "workers.service.mean=1s")
	plantest.Near(t, "utilization if 10 % slower", *made.Pessimistic.Utilisation, 1.1**made.Simulated.Utilisation, 0.001)
	plantest.WantText(t, made, "workers.count=24 ", "at no more than 95 % utilization", "Connections 24 per database",
		"with one worker fewer: every objective is met at the measured speed, but if 10 % slower, utilization is 96 %, above 95 %")
}

func TestCheck_theRunDecides(t *testing.T) {
	t.Parallel()
	p := single(t, "workers.service.mean=45ms")
	r := plantest.Measured("slow")
	r.Rates.Applied = result.Number(10)
	c := calibrated(t, model.Run{Result: r, Profile: single(t)})
	req := plan.Request{Rate: 40, SLOs: plantest.SLO(t, "latency_seconds.sojourn.p99<1s"), Stacks: 1, Queues: 1}
	for want, row := range map[string]struct{ goodput, p99 float64 }{
		"MET  3 workers are enough with prefetch 1: ": {42, 0.2},
		"p99<1s is missed: measured 12.0 s":           {42, 12},
		"the run did not keep up":                     {18, 0.2},
	} {
		made := planned(t, req, p, c)
		plantest.WantText(t, made, "UNDECIDED", "these settings have not been run")
		run := &result.Result{Bottleneck: &result.Bottleneck{Name: result.BottleneckConcurrency, Advice: "Try more handlers."}}
		run.Rates.Applied, run.Latency.Sojourn = &row.goodput, &result.Latency{Count: 1200, P50: 0.05, P99: row.p99}
		must.Get(builtin.NewCheck(made, req, p, c, 0))(t).Judge(run, "verify-01")
		plantest.WantText(t, made, want, " by a run of 40 msg/s for 30.0 s", "predicted")
		if said := plantest.Text(made); strings.Contains(said, run.Bottleneck.Advice) == made.Met {
			t.Errorf("want the run's advice only if the plan failed:\n%s", said)
		}
		if row.p99 == 12 {
			plantest.WantText(t, made, "latency p99 was predicted as ", ", but the run measured 12.0 s")
		}
		if made.Undecided != "" || made.Met != strings.HasPrefix(want, "MET") {
			t.Errorf("%s: %s", want, made.Verdict())
		}
		if said := plantest.Text(made); made.Met && strings.Contains(said, "untested") {
			t.Errorf("the rate that was run is called untested:\n%s", said)
		}
	}
}

func TestPredict_saysWhatItCannotKnow(t *testing.T) {
	t.Parallel()
	for rate, unsure := range map[string]bool{"20": false, "39.5": true} { // the capacity is 40/s
		p := single(t, "seed=1", "load.arrivals=constant", "load.duration=30s", "workers.service.mean=95ms", "load.rate="+rate)
		for _, m := range must.Get(workermodel.Predict(p, from(t, single(t), "one"), model.FinalEvents))(t).Measures() {
			if m.Path == "latency_seconds.sojourn.p50" && (m.Unsure != "") != unsure {
				t.Errorf("at %s/s: unsure is %q", rate, m.Unsure)
			}
		}
	}
}

// A run with fewer than 100 confirms is invalid, regardless of --verify-for.
func TestCheck_smallBacklog(t *testing.T) {
	t.Parallel()
	p, drain := single(t), 6000.0
	made := &plan.Plan{Settings: []plan.Setting{{Path: "workers.count", Value: "2"}}}
	made.Asked.Stacks, made.Asked.Queues, made.Asked.Backlog, made.Asked.Arrivals, made.Simulated.DrainSeconds = 1, 1, 180_000, "poisson", &drain
	check := must.Get(builtin.NewCheck(made, plan.Request{Backlog: 180_000, Rate: 2, Stacks: 1, Queues: 1}, p, from(t, p, "one"), 3*time.Second))(t)
	if !slices.Contains(check.Sets, "load.backlog=200") || !slices.Contains(check.Sets, "load.duration=1m40s") {
		t.Errorf("settings %v, want a backlog of 200, and 200 messages on top", check.Sets)
	}
}
