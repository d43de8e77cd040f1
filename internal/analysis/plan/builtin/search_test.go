package builtin_test

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// ask plans for a profile of one handler with some settings. Of those, only the fixed ones count as the user's.
func ask(t *testing.T, req plan.Request, sets, fixed []string, slos ...string) *plan.Plan {
	t.Helper()
	given := mailRequest(t, fixed, slos...)
	req.KeysSetByUser = given.KeysSetByUser
	req.SLOs = given.SLOs

	p := single(t, slices.Concat([]string{"workers.count=1", "workers.ack_batch=1", "load.warmup=0s"}, sets, fixed)...)
	return planned(t, req, p, calibrated(t, plantest.FastRun(p)))
}

var batches = []string{"workers.prefetch=100", "workers.batch={size: 50, per_message: 1ms}", "workers.service.mean=200ms"}

func TestSearch_keepsAKeyUnlessAnotherValueHalvesTheHandlers(t *testing.T) {
	t.Parallel()
	keepsUp := ask(t, plan.Request{Rate: 250}, batches, nil)
	if number(t, keepsUp, "workers.concurrency") != 1 || number(t, keepsUp, "workers.count") != 2 || keepsUp.Alternative != nil {
		t.Errorf("to keep up: %v", keepsUp.Sets())
	}

	quick := ask(t, plan.Request{Rate: 100}, batches, nil, model.P99Path+"<500ms")
	says(t, quick, "MET", "workers.count=1 ", "workers.concurrency=3 ", "Its settings --set workers.count=3")
}

// Below about 125 ms, no number of workers has the margin.
func TestSearch_aLooserLimitNeedsNoMoreWorkersAcrossTheMargin(t *testing.T) {
	t.Parallel()
	before := math.Inf(1)
	for _, limit := range []string{"110ms", "120ms", "130ms", "150ms"} {
		made := ask(t, plan.Request{Rate: 60}, []string{"workers.concurrency=2", "workers.service.mean=100ms"}, []string{"workers.concurrency=2"}, model.P99Path+"<"+limit)
		says(t, made, "MET")

		workers := number(t, made, "workers.count")
		if workers > before {
			t.Errorf("%s needs %v workers, and a tighter limit %v", limit, workers, before)
		}
		before = workers
	}
}

func TestSearch_offersWhatItMayNotChoose(t *testing.T) {
	t.Parallel()
	slowCalls := []string{"workers.concurrency=4", "workers.service.mean=95ms"}
	for want, row := range map[string]struct {
		rate        float64
		sets, fixed []string
		slos        []string
		why         string
	}{
		"workers.batch.size=100": {rate: 250, sets: batches, fixed: []string{"workers.count=1"}},
		"workers.concurrency=9":  {rate: 200, sets: slowCalls, fixed: []string{"workers.count=3"}},
		"workers.count=7":        {rate: 200, sets: slowCalls, fixed: []string{"workers.count=3", "workers.concurrency=4"}},
		"workers.rate_limit=25":  {rate: 20, sets: append(slowCalls, "workers.rate_limit=10")},
		"workers.connections=4":  {rate: 150, sets: append(slowCalls, "workers.service.in_transaction=true"), fixed: []string{"workers.pool_size=10"}},
		"workers.batch.linger=": {
			rate: 20, sets: batches, fixed: []string{"workers.batch.linger=1s"}, slos: []string{model.P99Path + "<500ms"},
			why: "until its batch is due, with workers.batch.linger=1s",
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			made := ask(t, plan.Request{Rate: row.rate}, row.sets, row.fixed, row.slos...)
			says(t, made, "MISSED", "Offer: --set "+want, row.why)

			says(t, ask(t, plan.Request{Rate: row.rate}, row.sets, append(row.fixed, made.Offer.Sets...), row.slos...), "MET")
		})
	}
}

func TestSearch_offersAQueueAgainstLongCalls(t *testing.T) {
	t.Parallel()
	sets := []string{"load.classes=[{name: short, share: 49, service: {mean: 40ms}}, {name: long, share: 1, service: {mean: 3s}}]"}
	made := ask(t, plan.Request{Rate: 5}, sets, []string{"workers.count=1", "workers.concurrency=1"}, "classes.short."+model.P99Path+"<500ms")
	says(t, made, "MISSED", "while long holds the handlers", "Offer: --set 'topology.queues=[{name: others}, {name: short, classes: [short]}]'")
}

// 19 messages of 25 ms, and one that takes 3 attempts of 1 s, keep 3.5 handlers busy.
func TestSearch_sizesAClassThatNeverSucceeds(t *testing.T) {
	t.Parallel()
	for _, dead := range []string{"service: {mean: 30s}", "service: {mean: 995ms}, fail: {transient: 1}"} {
		made := ask(t, plan.Request{Rate: 20}, []string{
			"load.classes=[{name: healthy, share: 19, service: {mean: 20ms}}, {name: dead, " + dead + "}]",
			"workers.handler_timeout=1s", "retry.attempts=3", "topology.tiers=[1s, 2s]",
		}, nil, "classes.healthy."+model.P99Path+"<1s")

		says(t, made, "MISSED", "every message of dead is parked", "Missed implied: park no message for lack of retries", "< 1 s met")
		if workers := number(t, made, "workers.count"); workers < 5 || workers > 10 || strings.Contains(strings.Join(made.Sets(), " "), "retry.attempts") {
			t.Errorf("%s: got %v", dead, made.Sets())
		}
	}
}

func TestSearch_prefersTheRemedyThatMakesLeastWorse(t *testing.T) {
	t.Parallel()
	req := plan.Request{Rate: 10, Outage: time.Minute, OutageOf: model.OfDependency}
	sets := []string{"workers.concurrency=8", "workers.service.mean=20ms", "retry.attempts=1000", "topology.tiers=[1s, 3s]", "workers.breaker.open_for=2s"}
	made := ask(t, req, sets, nil, model.StormPath+"<70")
	says(t, made, "MET", "The current worker is enough with the breaker and prefetch 14: ", "workers.count=1 ")
	if other := made.Alternative; other == nil || *other.Simulated.DrainSeconds < 2**made.Simulated.DrainSeconds {
		t.Errorf("want a longer delay that drains later as the alternative, got %+v", other)
	}
}

func TestSearch_limitsTheQueueThatTakesTheQuota(t *testing.T) {
	t.Parallel()
	sets := []string{
		"load.classes=[{name: single}, {name: bulk, share: 0}]", "workers.concurrency=8", "workers.service={mean: 50ms, quota: 30}",
		"topology.queues=[{name: single, classes: [single]}, {name: bulk}]",
	}
	made := ask(t, plan.Request{Rate: 6}, sets, []string{"load.classes.1.backlog=2000"}, "classes.single."+model.P99Path+"<200ms")
	says(t, made, "MET", "with a rate limit of 22/s for bulk", "topology.queues.bulk.workers.rate_limit=22")
}

func TestSearch_letsOtherClassesQueueInAPeak(t *testing.T) {
	t.Parallel()
	req := plan.Request{Rate: 20, Peak: 80, PeakFor: 3 * time.Minute}
	sets := []string{"load.classes=[{name: order, priority: 9}, {name: stats, share: 4}]", "workers.service.mean=95ms"}
	stats := "classes.stats." + model.OldestPath + "<3m"

	byAge := ask(t, req, sets, nil, stats, "classes.order."+model.OldestPath+"<1900ms")
	byPercentile := ask(t, req, sets, nil, stats, "classes.order."+model.P99Path+"<2s")
	says(t, byPercentile, "MET", "judged by the oldest age")
	if !slices.Equal(byPercentile.Sets(), byAge.Sets()) || number(t, byAge, "workers.count") >= 8 {
		t.Errorf("the percentile needs %v, and the age %v; the peak alone needs 8 workers", byPercentile.Sets(), byAge.Sets())
	}
}

func TestSearch_namesTheClassThatStarves(t *testing.T) {
	t.Parallel()
	req := plan.Request{Rate: 20, Peak: 44, PeakFor: 10 * time.Minute}
	sets := []string{"load.classes=[{name: high, share: 4, priority: 9}, {name: low}]", "workers.service.mean=95ms"}
	made := ask(t, req, sets, []string{"workers.count=4"}, "classes.high."+model.OldestPath+"<10s")
	says(t, made, "MISSED", "low spends", "while high holds the handlers", "Missed implied: keep the backlog below 10 s of work", "< 10 s met")
}

func TestCheck_shortensAnOutageOfSlowHandlersWhoseCallsFailAtOnce(t *testing.T) {
	t.Parallel()
	p := single(t, "workers.service.mean=200ms", "topology.tiers=[5s, 30s, 5m]")
	req := plan.Request{Rate: 2, Outage: 10 * time.Minute, OutageOf: model.OfDependency, Stacks: 1, Queues: 1}
	c := from(t, single(t), "one")
	check := must.Get(builtin.PrepareCheck(planned(t, req, p, c), req, p, c, 0))(t)
	if check.TimeScale != 0.05 || check.Length() > 3*time.Minute {
		t.Errorf("the run has a time scale of %v, and lasts %s", check.TimeScale, check.Length())
	}
}

// A run that goes just as the model predicts must confirm the plan, however far it is shortened.
func TestCheck_shortensNoFurtherThanTheBreakerAllows(t *testing.T) {
	t.Parallel()
	c := from(t, single(t), "one")
	for _, rate := range []float64{50, 100} {
		p := single(t, "workers.concurrency=4", "workers.service={p50: 40ms, p99: 900ms, max: 2s}", "retry.attempts=4", "topology.tiers=[5s, 30s, 5m]", "workers.breaker.enabled=true")
		req := plan.Request{Rate: rate, Outage: 10 * time.Minute, OutageOf: model.OfDependency, Stacks: 1, Queues: 1, SLOs: plantest.SLO(t, "age<15m")}
		check := must.Get(builtin.NewCheck(planned(t, req, p, c), req, p, c, 0))(t)

		run := must.Get(workermodel.Simulate(check.Profile, c, 1, model.FinalEvents))(t).Result
		if run.Messages.Parked > 0 || !model.AllMet(result.Evaluate(check.Profile.ParsedThresholds(), run)) || check.TimeScale == 1 {
			t.Errorf("at %v msg/s and a time scale of %v, the run parks %d, and has an age of %v s", rate, check.TimeScale, run.Messages.Parked, run.OldestAge.Unsettled.Max)
		}
	}
}
