package builtin_test

import (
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

// This file compares predictions and plans with arithmetic, and with what real runs have shown. A commit takes 5 ms.

func plain(t *testing.T, sets ...string) *profile.Profile {
	t.Helper()
	return must.Get(model.WithSets(model.DefaultProfile(), sets))(t)
}

func predicted(t *testing.T, c *workermodel.Calibration, sets ...string) *plan.Prediction {
	t.Helper()
	p := plain(t, sets...)
	return builtin.Prediction(must.Get(workermodel.Predict(p, c, model.SearchEvents/4))(t), p)
}

func figure(t *testing.T, p *plan.Prediction, path string) model.Measure {
	t.Helper()
	m, ok := p.Measure(path)
	if !ok {
		t.Fatalf("%s is not predicted", path)
	}
	return m
}

const throughput = "rates.applied_per_second"

func TestPredict_keepsAHotRowForADay(t *testing.T) {
	t.Parallel()
	day := predicted(t, fastServers(t), "load={rate: 1000, duration: 24h, sku_draw: {hot_share: 0.2}}",
		"workers={count: 8, handler_timeout: 1h, service: {mean: 15ms, in_transaction: true}}")
	plantest.Near(t, "throughput", figure(t, day, throughput).Value, 250, 0.05)
	if len(day.Ignored) > 0 {
		t.Errorf("it ignores %v", day.Ignored)
	}
}

func TestPredict_keepsBatchesAtAnyLength(t *testing.T) {
	t.Parallel()
	at := func(duration string) *plan.Prediction {
		return predicted(t, fastServers(t), "load={rate: 1000, arrivals: poisson, duration: "+duration+"}",
			"workers={count: 1, prefetch: 800, batch: {size: 100}, service: {mean: 100ms, quota: 25}}")
	}
	minute, hour := at("1m"), at("1h")
	plantest.Near(t, "p99", figure(t, hour, model.P99Path).Value, figure(t, minute, model.P99Path).Value, 0.05)
	if parked := figure(t, hour, model.ParkedPath).Value; parked != 0 {
		t.Errorf("%v messages are parked", parked)
	}
}

func TestPredict_hasThePoolCapOfARun(t *testing.T) {
	t.Parallel()
	run := mailRun(t, "one", 1)
	run.Result.Environment.Postgres.Settings = map[string]string{"max_connections": "400"}
	capped := predicted(t, calibrated(t, run), "load={rate: 400, duration: 1m, skus: 1000000}",
		"workers.service={mean: 1s, in_transaction: true}", "topology.queues=[{name: q, count: 50}]")
	plantest.Near(t, "throughput", figure(t, capped, throughput).Value, 200, 0.05)
}

// Arrivals 1/6 s apart must not stay in step with tokens that are 1/30 s apart. Runs had a p99 of 7 to 10 s.
func TestPredict_aQuotaRefusesAQuietQueueToo(t *testing.T) {
	t.Parallel()
	p := predicted(t, fastServers(t), "load={rate: 6, duration: 20s, classes: [{name: single}, {name: campaign, share: 0, backlog: 400}]}",
		"workers={count: 1, service: {mean: 50ms, quota: 30}}", "retry.attempts=5",
		"topology={tiers: [1s, 3s], queues: [{name: single, classes: [single]}, {name: campaign}]}")
	if m := figure(t, p, result.ClassPath("single", model.P99Path)); m.Value < 3 || m.Unsure == "" {
		t.Errorf("the p99 of single is %+v, want several seconds and uncertain", m)
	}
}

func TestPredict_withAScalerIsUncertain(t *testing.T) {
	t.Parallel()
	for _, m := range predicted(t, fastServers(t), "load={rate: 10, duration: 15s}", "workers.scale.most=6").Measures {
		if !strings.Contains(m.Unsure, "workers.scale.most=6") {
			t.Errorf("%s is uncertain because %q", m.Path, m.Unsure)
		}
	}
}

func TestPlan_drainsOneRowInProportionToTheOutage(t *testing.T) {
	t.Parallel()
	p := plain(t, "load.skus=1", "workers.service={mean: 15ms, in_transaction: true}", "workers.breaker.enabled=true")
	made := planned(t, plan.Request{Rate: 35, Outage: 12 * time.Hour}, p, fastServers(t))
	plantest.Near(t, "hours to drain", result.OrZero(made.Simulated.DrainSeconds)/3600, 12*35.0/(50-35), 0.1)
}

func TestPlan_formulas(t *testing.T) {
	t.Parallel()
	const batches = "workers={concurrency: 1, batch: {size: 50, per_message: 1ms}, service: {mean: 200ms}}"
	dead := func(mean string) string {
		return "load.classes=[{name: healthy, share: 19, service: {mean: 15ms}}, {name: dead, service: {mean: " + mean + "}}]"
	}
	for name, row := range map[string]struct {
		rate        float64
		sets        []string
		utilisation float64
		verdict     string
		says        string
	}{
		// 19 calls of 20 ms, and 3 that end at the timeout, keep 3.4 of 8 handlers busy.
		"a call ends at its timeout": {20, []string{dead("30s"), "workers.handler_timeout=1s", "retry.attempts=3"}, 3.4 / 8, "MISSED", "handler_timeout=1s"},
		"however long it would take": {20, []string{dead("300s"), "workers.handler_timeout=1s", "retry.attempts=3"}, 3.4 / 8, "MISSED", "handler_timeout=1s"},
		// The retries take 35 minutes to build up, and then add three quarters to the load.
		"a failed batch is repeated": {145, []string{batches, "workers.fail.permanent=0.002"}, 1.75 * 145 / 196, "MISSED", "grows without bound"},
		"poison is rightly parked":   {30, []string{batches, "workers.fail.permanent=0.001"}, 1.43 * 30 / 196, "MET", ""},
		"its neighbours are not":     {100, []string{batches, "workers.fail.permanent=0.002"}, 1.75 * 100 / 196, "MISSED", "on_failure=each"},
		"a sleep holds its handler": {
			10, []string{"topology={strategy: sleep, tiers: [1s]}", "workers.fail.transient=0.2"}, (12.5*0.005 + 2.5) / 8, "MET", "",
		},
		"a window limits the publisher": {
			150, []string{"load.confirm_window=1", "network.broker_delay=10ms"}, 0, "MISSED", "load.confirm_window=1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			req := plan.Request{Rate: row.rate, KeysSetByUser: []string{"workers.count", "retry.attempts"}}
			made := planned(t, req, plain(t, append(row.sets, "workers.count=1")...), fastServers(t))
			says(t, made, row.verdict, row.says)
			if row.utilisation > 0 {
				plantest.Near(t, "utilization", *made.Simulated.Utilisation, row.utilisation, 0.05)
			}
		})
	}
}

// A long simulation with the real delays is the steady state that the plan must show.
func TestPlan_showsTheSteadyStateOfSlowRetries(t *testing.T) {
	t.Parallel()
	sets := []string{"workers={count: 1, concurrency: 1, service: {mean: 15ms}, fail: {transient: 0.4}}", "topology.tiers=[10m]", "retry.attempts=30", "retry.max_age=24h"}
	made := planned(t, plan.Request{Rate: 27, KeysSetByUser: []string{"workers.count"}, SLOs: plantest.SLO(t, "latency_seconds.sojourn.p50<1h")},
		plain(t, sets...), fastServers(t))
	long := predicted(t, fastServers(t), append(sets, "load={rate: 27, arrivals: poisson, warmup: 1h, duration: 1h}", "drain.timeout=12h")...)
	plantest.Near(t, "p50", result.OrZero(made.Objectives[0].Observed), figure(t, long, "latency_seconds.sojourn.p50").Value, 0.3)
}
