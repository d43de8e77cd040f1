package builtin_test

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestAdvise_findsTheSmallestChange(t *testing.T) {
	t.Parallel()
	const (
		longAndShort = "load.classes=[{name: short, share: 49, service: {mean: 40ms}}, {name: long, share: 1, service: {mean: 3s}}]"
		tenants      = "load.classes=[{name: noisy, share: 0, backlog: 1000}, {name: a}, {name: b}]"
		underQuota   = "load.classes=[{name: single}, {name: campaign, share: 0, backlog: 400}]"
	)
	for want, sets := range map[string][]string{
		"Use 3 workers":           {"load.rate=25", "workers.service.mean=95ms", `thresholds=["p99<1s"]`},
		"Use 15 connections each": {"load.rate=25", "workers.concurrency=20", "workers.prefetch=20", "workers.pool_size=8", "workers.service={mean: 495ms, in_transaction: true}", "load.skus=100000", `thresholds=["p99<2s"]`},
		"Use a prefetch of":       {"load.rate=0", "load.backlog=120", "workers.count=4", "workers.prefetch=250", "workers.service.mean=150ms"},

		"Use a prefetch of 2": {
			"load.rate=20", "workers.count=3", "workers.concurrency=2", "workers.prefetch=50", "workers.service.mean=95ms",
			"faults=[{kind: workers.slow, from: 0s, for: 20s, workers: 1, factor: 10}]", `thresholds=["p99<2s"]`,
		},
		"Give export a queue of its own": {
			"load.rate=5", "workers.concurrency=2", "workers.prefetch=4", "workers.service.mean=20ms", `thresholds=["urgent.p99<1s"]`,
			"load.classes=[{name: urgent}, {name: export, share: 0, backlog: 60, rate_limit: 4}]",
		},
		"Give short a queue of its own":            {"load.rate=7", "load.duration=60s", longAndShort, `thresholds=["short.age<500ms"]`},
		"Give a a priority, and give b a priority": {"load.rate=6", tenants, "workers.service.mean=15ms", `thresholds=["a.p99<1s", "b.p99<1s"]`},
		"Use a rate limit of 22 for campaign": {
			"load.rate=6", underQuota, "workers.concurrency=8", "workers.prefetch=8", "workers.service={mean: 50ms, quota: 30}",
			"topology.queues=[{name: single, classes: [single]}, {name: campaign}]", `thresholds=["single.p99<500ms"]`,
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			run := plantest.SimulatedRun(t, oneHandler(t, sets...))
			if run.Result.Backlog != nil {
				run.Result.Bottleneck.Name = result.BottleneckPrefetch
			}

			advice := builtin.Advise(run)
			if advice == nil || advice.Change == nil || !strings.HasPrefix(advice.Change.Text, want) {
				t.Fatalf("got %+v, with the change %+v", advice, advice.Change)
			}

			after := plantest.SimulatedRun(t, must.Get(model.WithSets(run.Profile, advice.Change.Set))(t)).Result
			first := advice.Change.Figures[0]
			plantest.Near(t, first.Path, *model.NumberAt(after, first.Path), *first.Predicted, 0.1)
			if after.Verdict != result.Pass || *first.Predicted >= *first.Measured {
				t.Errorf("%v gives %+v", advice.Change.Set, after.Thresholds)
			}
		})
	}
}

func oneHandler(t *testing.T, sets ...string) *profile.Profile {
	t.Helper()
	return single(t, slices.Concat([]string{
		"seed=3", "workers.count=1", "workers.prefetch=1", "workers.ack_batch=1", "load.warmup=0s", "load.duration=20s", "thresholds=[]", "topology.tiers=[1s, 3s]",
	}, sets)...)
}

func TestAdvise_saysWhenItDoesNotSimulate(t *testing.T) {
	t.Parallel()
	overloaded := []string{"load.rate=25", "workers.service.mean=95ms", `thresholds=["p99<1s"]`}
	for want, row := range map[string]struct {
		sets   []string
		change func(*result.Result)
	}{
		"ignores workers.scale":                       {sets: []string{"workers.scale.most=4"}},
		"ignores the fault":                           {sets: []string{"faults=[{kind: broker.kill, from: 1s, for: 1s}]"}},
		"limit of workers.service.quota=5 is 5 msg/s": {sets: []string{"workers.service.quota=5"}},
		"too large":                                   {sets: []string{"load.rate=200000", "load.duration=5s", "workers.count=8", "workers.concurrency=1000", "workers.prefetch=1000"}},
		"does not have the limit":                     {change: func(r *result.Result) { r.Bottleneck.Name = result.BottleneckDatabase }},
		"p99, and the run 2 min 0 s":                  {change: func(r *result.Result) { r.Latency.Sojourn.P99 = 120 }},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			run := plantest.SimulatedRun(t, oneHandler(t, slices.Concat(overloaded, row.sets)...))
			if row.change != nil {
				row.change(run.Result)
			}
			if advice := builtin.Advise(run); advice.Change != nil || !strings.Contains(advice.NotSimulated, want) {
				t.Errorf("got %+v, with the change %+v", advice, advice.Change)
			}
		})
	}
}

func TestAdvise_leavesOtherRunsAlone(t *testing.T) {
	t.Parallel()
	calm := plantest.SimulatedRun(t, oneHandler(t, "load.rate=5", `thresholds=["p99<1s"]`))
	invalid := plantest.SimulatedRun(t, oneHandler(t, "load.rate=25", "workers.service.mean=95ms", `thresholds=["p99<1s"]`))
	invalid.Result.Verdict = result.Invalid
	invalid.Result.Findings = []result.Finding{{Severity: result.Error, Code: "generator-lagged"}}
	for _, run := range []model.Run{calm, invalid} {
		if advice := builtin.Advise(run); advice != nil {
			t.Errorf("a run that is %s gets %+v", run.Result.Verdict, advice)
		}
	}
}

func TestAdvise_namesAThresholdThatItCannotPredict(t *testing.T) {
	t.Parallel()
	advice := builtin.Advise(plantest.SimulatedRun(t, oneHandler(t, "load.rate=25", "workers.service.mean=95ms", `thresholds=["p99<1s", "confirm.p50<1us"]`)))
	if advice.Change == nil || !slices.Equal(advice.Unpredicted, []string{"latency_seconds.confirm.p50<1us"}) {
		t.Errorf("got %+v", advice)
	}
}

func TestAdvise_includesTheFixOfAMistake(t *testing.T) {
	t.Parallel()
	for want, row := range map[string]struct {
		code string
		sets []string
	}{
		"topology.strategy=ttl-tiers retry.attempts=": {result.CodeRequeueLoop, []string{ // the delays alone are too short
			"load.rate=5", "topology.strategy=requeue", "retry.attempts=3", "thresholds=[parked=0]", "faults=[{kind: workers.fail, from: 2s, for: 8s, fail: {transient: 1}}]",
		}},
		"retry.attempts=4": {result.CodeRequeueLoop, []string{
			"load.rate=20", "topology.strategy=requeue", "topology.delivery_limit=-1", "retry.attempts=1000", "workers.service.mean=10ms", `thresholds=["good.p99<1s"]`,
			"load.classes=[{name: good, share: 19}, {name: poison, fail: {transient: 1}}]",
		}},
		"topology.consumer_timeout=13s": {result.CodeConsumerTimeout, []string{
			"load.rate=0.1", "topology.consumer_timeout=5s", "workers.service.mean=6s", "workers.handler_timeout=1m",
		}},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			run := plantest.SimulatedRun(t, oneHandler(t, row.sets...))
			run.Result.Findings = []result.Finding{{Code: row.code}}
			advice := builtin.Advise(run)
			if advice == nil || advice.Change == nil || !strings.HasPrefix(strings.Join(advice.Change.Set, " "), want) {
				t.Fatalf("got %+v, with the change %+v", advice, advice.Change)
			}
			if after := plantest.SimulatedRun(t, must.Get(model.WithSets(run.Profile, advice.Change.Set))(t)).Result; after.Verdict != result.Pass {
				t.Errorf("%v gives %+v", advice.Change.Set, after.Thresholds)
			}
		})
	}
}

func TestAdvise_raisesAHandlerTimeoutThatTheCallsExceed(t *testing.T) {
	t.Parallel()
	for want, sets := range map[string][]string{
		"workers.handler_timeout=3s": {"workers.service.mean=100ms", "workers.batch={size: 10, per_message: 130ms}", "load.backlog=300"},
		"workers.handler_timeout=4s": {"workers.service.mean=1500ms"},
	} {
		p := oneHandler(t, append(sets, "load.rate=5", "workers.concurrency=16", "workers.prefetch=160", "workers.handler_timeout=1s", `thresholds=["parked=0"]`)...)
		if advice := builtin.Advise(plantest.SimulatedRun(t, p)); advice.Change == nil || !slices.Equal(advice.Change.Set, []string{want}) {
			t.Errorf("want %s, and the advice is %+v with %+v", want, advice, advice.Change)
		}
	}
}

func TestAdvise_keepsStatedAttemptsUnlessAnObjectiveNeedsMore(t *testing.T) {
	t.Parallel()
	for threshold, wantsMore := range map[string]bool{"p50<1s": false, "parked=0": true} {
		advice := builtin.Advise(plantest.SimulatedRun(t, oneHandler(t, "load.rate=25", "workers.service.mean=95ms", "workers.fail.transient=0.1",
			"retry.attempts=2", "expect.parked=any", "drain.timeout=2m", `thresholds=["p50<1s", "`+threshold+`"]`)))
		if advice.Change == nil || strings.Contains(advice.Change.Text, "attempts") != wantsMore {
			t.Errorf("%s: got %+v, with the change %+v", threshold, advice, advice.Change)
		}
	}
}
