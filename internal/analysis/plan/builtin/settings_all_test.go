//go:build all

package builtin_test

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/model"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestMake_onlyASaturatedServerIsALimit(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		bottleneck *result.Bottleneck
		stacks     int
		says       string
	}{
		"a client":        {&result.Bottleneck{Name: result.BottleneckPrefetch}, 1, "bottleneck prefetch: a client-side limit"},
		"unclear":         {&result.Bottleneck{Name: result.BottleneckUnclear}, 1, "the bottleneck of a run is unclear"},
		"earlier release": {nil, 1, "unknown whether a client or a server limited them"},
		"the broker":      {&result.Bottleneck{Name: result.BottleneckBroker}, 16, "one was saturated at 33 msg/s"},
	} {
		r, p := plantest.Measured("far"), single(t)
		r.Rates.Applied, r.Bottleneck = result.Number(33), row.bottleneck
		r.Dir = plantest.SeriesDir(t, "1,33,0,30,closed,", "2,33,0,60,closed,", "3,33,0,90,closed,", "4,33,0,120,closed,")
		made := planned(t, plan.Request{Rate: 400}, p, calibrated(t, model.Run{Result: r, Profile: p}))
		if made.Asked.Stacks != row.stacks || made.Met != row.bottleneck.ServerSaturated() || (!made.Met && made.Undecided == "") {
			t.Errorf("%s: %s on %d brokers, want %d", name, made.Verdict(), made.Asked.Stacks, row.stacks)
		}
		plantest.WantText(t, made, row.says)
	}
}

func TestMake_oneBrokerFewerHasTheSameLoad(t *testing.T) {
	t.Parallel()
	r, p := plantest.Measured("far"), single(t)
	r.Rates.Applied, r.Bottleneck = result.Number(33), &result.Bottleneck{Name: result.BottleneckBroker}
	r.Dir = plantest.SeriesDir(t, "1,33,0,30,closed,", "2,33,0,60,closed,", "3,33,0,90,closed,", "4,33,0,120,closed,")
	const rate, outage = 40, time.Minute
	made := planned(t, plan.Request{Rate: rate, Outage: outage}, p, calibrated(t, model.Run{Result: r, Profile: p}))

	i := slices.IndexFunc(made.Variants, func(v plan.Variant) bool { return v.Name == "with one broker fewer" })
	if i < 0 {
		t.Fatalf("%s on %d brokers, with the variants %+v", made.Verdict(), made.Asked.Stacks, made.Variants)
	}
	want := rate * outage.Seconds()
	if got := result.OrZero(made.Variants[i].Figures.BacklogMessages); got < 0.9*want || got > 1.2*want {
		t.Errorf("the outage leaves %v messages, want about %v", got, want)
	}
}

func TestMake_advisesOnlyWhatRuns(t *testing.T) {
	t.Parallel()
	r := plantest.Measured("one")
	r.Environment.Postgres.Settings = map[string]string{"max_connections": "100"}
	p := single(t, "workers.service.mean=8s")
	made := planned(t, plan.Request{Rate: 50}, p, calibrated(t, model.Run{Result: r, Profile: single(t)}))
	if workers := number(t, made, "workers.count"); !made.Met || workers > 256 || *made.Connections > 80 || number(t, made, "workers.concurrency") != 2 {
		t.Errorf("want at most 256 workers of 2 handlers, on a pool:\n%s", plantest.Text(made))
	}
	single(t, made.Sets()...) // fails if a run would reject them
}

func TestMake_missedHasAReason(t *testing.T) {
	t.Parallel()
	slow := []string{"workers.service.mean=3m", "workers.handler_timeout=10m"}
	for want, row := range map[string]struct {
		rate float64
		sets []string
	}{
		"the limit of workers.rate_limit=10 is 10 msg/s": {20, []string{"workers.rate_limit=10"}},
		"the limit of workers.pool_size=1 is":            {20, []string{"workers.pool_size=1", "network.database_delay=50ms"}},
		"the limit of the handlers is 32.0 msg/s":        {50, []string{"workers.service.mean=8s", "workers.concurrency=1"}},
		"the consumer timeout is 30 min":                 {0.05, append(slow, "workers.prefetch=20")},
		"handlers exceed workers.handler_timeout=10s":    {0.05, slow[:1]},
		"a run would reject these settings":              {20, []string{"workers.service.mean=1s", "workers.scale.most=4"}},
	} {
		plantest.WantText(t, planSingle(t, plan.Request{Rate: row.rate}, row.sets...), "MISSED", want)
	}
	plantest.WantText(t, planSingle(t, plan.Request{Rate: 0.05}, slow...), "MET  ", "for 0.05 msg/s", "Implied keep up with the load", "workers.prefetch=1 ")
	plantest.WantText(t, planSingle(t, plan.Request{Rate: 0.05, Outage: 2 * time.Minute}), "MET  ", "for 0.05 msg/s")
}

func TestMake_backlog(t *testing.T) {
	t.Parallel()
	const work = "workers.service.mean=195ms" // five messages per second per worker
	now := planSingle(t, plan.Request{Backlog: 180_000}, work)
	if len(now.Drain) != 5 || now.Drain[0].Workers != 4 || number(t, now, "workers.count") != 4 {
		t.Fatalf("want the measured workers and four doublings:\n%s", plantest.Text(now))
	}
	for _, row := range now.Drain {
		plantest.Near(t, "drain seconds", *row.Seconds, 180_000/(5*float64(row.Workers)), 0.03)
	}
	// 200/s for the backlog plus 50/s of new messages, with a margin of 10 %.
	within := planSingle(t, plan.Request{Backlog: 180_000, Rate: 50, Within: 15 * time.Minute}, work)
	plantest.Near(t, "workers", number(t, within, "workers.count"), 56, 0.03)
	if !within.Met || within.Drain[0].Seconds != nil || *within.Pessimistic.DrainSeconds > 920 {
		t.Errorf("want it met, and never with four workers:\n%s", plantest.Text(within))
	}
	plantest.WantText(t, planSingle(t, plan.Request{Backlog: 180_000, Within: time.Minute}, work, "workers.rate_limit=100"), "MISSED", "not within 60.0 s", "workers.rate_limit=100")
	plantest.WantText(t, planSingle(t, plan.Request{Backlog: 180_000, Within: time.Minute}, "workers.service.mean=20ms"), "UNDECIDED", "untested rate")
}

func TestCheck_shortensLongOutageWithItsTimers(t *testing.T) {
	t.Parallel()
	p := single(t, "workers.service.mean=5ms", "topology.tiers=[30s, 2m]", "workers.breaker.enabled=true", "workers.breaker.open_for=10s", "retry.max_age=12m")
	c := calibrated(t, model.Run{Result: plantest.Measured("fast"), Profile: p})
	req := plan.Request{Rate: 20, Outage: 10 * time.Minute, SLOs: plantest.SLO(t, "oldest_age_seconds.unsettled.max<20m"), Stacks: 1, Queues: 1}
	for age, want := range map[float64]string{21: "MET", 90: "age<20m is missed: measured 30 min 0 s"} {
		made := planned(t, req, p, c)
		check := must.Get(builtin.NewCheck(made, req, p, c, 0))(t)
		for _, set := range []string{
			"topology.time_scale=0.05", "faults=[{kind: postgres.stop, from: 10s, for: 30s}]", "workers.breaker.open_for=3s", "workers.breaker.window=2s",
			`thresholds=["oldest_age_seconds.unsettled.max<60s"]`,
		} {
			if !slices.Contains(check.Sets, set) {
				t.Errorf("no %s in %q", set, check.Sets)
			}
		}
		run := &result.Result{}
		run.Rates.Applied, run.OldestAge.Unsettled = result.Number(20), &result.Age{Max: age}
		check.Judge(run, "verify-01")
		plantest.WantText(t, made, want, "shortened to 30.0 s")
	}
}

func TestPlan_countsTheParkedMessagesOfADay(t *testing.T) {
	t.Parallel()
	p := settings(t, "workers.fail.transient=0.01", "retry.attempts=3")
	req := plan.Request{Rate: 45, SLOs: plantest.SLO(t, "messages.parked==0")}
	plantest.WantText(t, planned(t, req, p, from(t, p, "one")), "MET", "retry.attempts=5", "4 messages a day would fail all of their attempts")
	req.KeysSetByUser = []string{"retry.attempts"}
	made := planned(t, req, p, from(t, p, "one"))
	plantest.WantText(t, made, "MISSED", "Messages parked 4 = 0 missed")
	plantest.Near(t, "parked per day", *made.Simulated.ParkedPerDay, 3.888, 0.001)
}
