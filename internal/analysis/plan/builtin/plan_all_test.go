//go:build all

package builtin_test

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/model"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

// Package terminal renders the golden file of this plan.
func TestAPlanForAnOutage(t *testing.T) {
	t.Parallel()
	p := settings(t, "workers.concurrency=8", "workers.prefetch=50", "workers.ack_batch=16")
	c := from(t, p, "one", "two")
	c.Ceiling = 25_000
	made := must.Get(builtin.Build(plan.Request{
		Rate: 8000, Size: 2000, Outage: 10 * time.Minute, SLOs: plantest.SLO(t, "oldest_age_seconds.unsettled.max<15m"), Disk: 50e9, Stacks: 1, Queues: 1,
	}, p, c))(t)
	made.Scenario.Timeline = nil   // TestPlan_peak has one
	if runtime.GOARCH == "amd64" { // the same seed gives the same result on one architecture
		golden.Equal(t, "outage.json", golden.Written(t, func(w io.Writer) error {
			e := json.NewEncoder(w)
			e.SetEscapeHTML(false)
			e.SetIndent("", "  ")
			return e.Encode(made)
		}))
	}
	plantest.Near(t, "backlog", *made.Simulated.BacklogMessages, 8000*600, 0.01)
	if !made.Met || *made.Simulated.OldestAgeMaxSeconds >= 900 {
		t.Errorf("met %v with an age of %v s; want both", made.Met, *made.Simulated.OldestAgeMaxSeconds)
	}
}

func TestABreakerNeedsNoTiers(t *testing.T) {
	t.Parallel()
	p := settings(t, "workers.concurrency=8", "workers.breaker.enabled=true")
	c := from(t, p, "one")
	c.Ceiling = 25_000
	made := planned(t, plan.Request{
		Rate: 1000, Outage: time.Minute, SLOs: plantest.SLO(t, "retry_storm.recovery_seconds<30s"),
	}, p, c)
	if !made.Met || *made.Simulated.DrainSeconds > 30 {
		t.Errorf("met %v, drained after %v s", made.Met, *made.Simulated.DrainSeconds)
	}
	// 60,000 messages within 30 s, on top of the load, come to 3,000/s: 18 handlers of 6 ms,
	// including the margin.
	if got := number(t, made, "workers.count"); got != 3 {
		t.Errorf("%v workers of 8 handlers, want 3", got)
	}
}

func TestAnObjectiveThatNothingMeetsIsMissed(t *testing.T) {
	t.Parallel()
	p := settings(t)
	made := planned(t, plan.Request{Rate: 50, Outage: time.Minute, SLOs: plantest.SLO(t, "oldest_age_seconds.unsettled.max<30s")}, p, from(t, p, "one"))
	if made.Met || made.Objectives[0].OK {
		t.Errorf("an age below 30 s is met through an outage of a minute: %+v", made.Objectives)
	}
}

func TestTheFormulasCountTheHandlersOwnWork(t *testing.T) {
	t.Parallel()
	p := settings(t, "workers.concurrency=8", "workers.service.mean=40ms")
	c := calibrated(t, model.Run{Result: plantest.Measured("one"), Profile: settings(t, "workers.concurrency=8")})
	c.Ceiling = 25_000
	made := planned(t, plan.Request{Rate: 1000, Arrivals: "constant"}, p, c)
	plantest.Near(t, "the oldest age by the formulas", *made.Formulas.OldestAgeMaxSeconds, *made.Simulated.OldestAgeMaxSeconds, 0.05)
}

// Under a light load, the oldest message is the one that failed most often and so waited in the
// retry tiers.
func TestTheFormulasCountTheWaitForRetries(t *testing.T) {
	t.Parallel()
	c := calibrated(t, model.Run{Result: plantest.Measured("one"), Profile: settings(t, "workers.concurrency=8")})
	c.Ceiling = 25_000
	for _, sets := range [][]string{
		{"workers.fail.transient=0.02"},
		{"workers.fail.transient=0.2", "topology.tiers=[2s]", "topology.jitter=false"},
		{"workers.fail.transient=0.2", "topology.strategy=requeue"},
	} {
		made := planned(t, plan.Request{Rate: 1000}, settings(t, sets...), c)
		got, least, greatest := *made.Formulas.OldestAgeMaxSeconds, *made.Least.OldestAgeMaxSeconds, *made.Greatest.OldestAgeMaxSeconds
		if got > 1.35*greatest || least > 1.35*got || len(made.Differences) > 0 {
			t.Errorf("%v: the oldest message is %v s old by the formulas, %v s to %v s simulated; %q", sets, got, least, greatest, made.Differences)
		}
	}
}

func TestAMillionMessagesASecondNeedAFleet(t *testing.T) {
	t.Parallel()
	p := settings(t)
	c := from(t, p, "one")
	c.Ceiling = 2000
	made := planned(t, plan.Request{Rate: 1e6, Size: p.Load.Size, SLOs: plantest.SLO(t, "oldest_age_seconds.work.p99<1s")}, p, c)
	if !made.Met || made.Asked.Stacks != 632 || made.Settings[0].Reason != "one was saturated at 2,000 msg/s" {
		t.Errorf("met %v on %d brokers, since %s", made.Met, made.Asked.Stacks, made.Settings[0].Reason)
	}
}

// After the outage the servers would need nearly twice the highest measured throughput.
func TestWhatWasNotMeasuredDecidesNothing(t *testing.T) {
	t.Parallel()
	p := settings(t, "workers.breaker.enabled=true")
	light := plantest.Measured("light")
	light.Rates.Applied = result.Number(120)
	c := calibrated(t, model.Run{Result: light, Profile: p})
	made := planned(t, plan.Request{Rate: 90, Outage: time.Minute, SLOs: plantest.SLO(t, "retry_storm.recovery_seconds<45s")}, p, c)
	if made.Met || made.Objectives[0].OK || made.Certainty.Level != plan.Poor {
		t.Errorf("met %v, objectives %+v, %s", made.Met, made.Objectives, made.Certainty.Level)
	}
	said := plantest.Text(made)
	for _, want := range []string{"UNDECIDED  ", "for 90 msg/s", "needs more than 120 msg/s from one broker", "< 45 s  undecided"} {
		if !strings.Contains(said, want) {
			t.Errorf("no %q in\n%s", want, said)
		}
	}
}

// TestWhatWasNeverPressedToItsLimitBoundsNothing requests a higher rate than a light run was
// offered. A run with a backlog had a lower throughput than the light one, for an unrelated reason.
func TestWhatWasNeverPressedToItsLimitBoundsNothing(t *testing.T) {
	t.Parallel()
	p := settings(t)
	held := plantest.Measured("held back")
	held.Rates.Offered, held.Rates.Confirmed, held.Rates.Applied = result.Number(900), result.Number(700), result.Number(700)
	for name, runs := range map[string][]model.Run{
		"a light run alone":                 {{Result: plantest.Measured("light"), Profile: p}},
		"one that did less under more load": {{Result: plantest.Measured("light"), Profile: p}, {Result: held, Profile: p}},
	} {
		made := planned(t, plan.Request{Rate: 1400, Size: p.Load.Size}, p, calibrated(t, runs...))
		if made.Met || made.Asked.Stacks != 1 || made.Certainty.Level != plan.Poor || !strings.Contains(made.Undecided, "more than 1,200 msg/s from one broker") {
			t.Errorf("%s: met %v on %d brokers, %s, undecided: %s", name, made.Met, made.Asked.Stacks, made.Certainty.Level, made.Undecided)
		}
	}
}

func TestACeilingComesFromABacklog(t *testing.T) {
	t.Parallel()
	p := settings(t) // 128 handlers of 5 ms would process 25,600/s
	full := plantest.Measured("full")
	full.Bottleneck.Name = result.BottleneckDatabase
	full.Dir = plantest.SeriesDir(t, "1,900,0,0,closed,", "2,2500,0,900,closed,", "3,3010,0,900,closed,", "4,2990,0,800,closed,", "5,3000,0,700,closed,", "6,10,0,700,closed,postgres.stop")
	c := calibrated(t, model.Run{Result: plantest.Measured("light"), Profile: p}, model.Run{Result: full, Profile: p})
	plantest.Near(t, "ceiling", c.Ceiling, 3000, 0)
	made := planned(t, plan.Request{Rate: 4000}, p, c)
	if made.Asked.Stacks != 2 || len(made.Limits) != 2 || made.Limits[0].RatePerSecond != 6000 {
		t.Errorf("4000/s on servers that do 3000/s: %d of them, limits %+v", made.Asked.Stacks, made.Limits)
	}
}

// Two queues on one broker share its throughput; two brokers do not.
func TestQueuesShareTheirServers(t *testing.T) {
	t.Parallel()
	p := settings(t)
	c := from(t, p, "one")
	c.Ceiling = 3000
	for queues, want := range map[int]float64{1: 3000, 2: 3000, 4: 3000} {
		made := planned(t, plan.Request{Rate: 1500, Queues: queues}, p, c)
		plantest.Near(t, "limit of broker and database", made.Limits[0].RatePerSecond, want, 0.001)
		plantest.Near(t, "utilisation", *made.Simulated.Utilisation, 0.5, 0.001)
	}
}

// TestNothingIsMadeWorseForWhatNothingMeets sets two unreachable limits on message age: the length
// of the outage, and slightly more than that with servers that take a minute to catch up.
func TestNothingIsMadeWorseForWhatNothingMeets(t *testing.T) {
	t.Parallel()
	p := settings(t)
	why := map[string]string{"30.0 s": "waits 30 s with any settings", "45.0 s": "waiting for broker and database"}
	for bound, ceiling := range map[string]float64{"30.0 s": 0, "45.0 s": 60} {
		c := from(t, p, "one")
		c.Ceiling = ceiling
		made := planned(t, plan.Request{Rate: 40, Outage: 30 * time.Second, SLOs: plantest.SLO(t, "oldest_age_seconds.unsettled.max<"+strings.ReplaceAll(bound, " ", ""))}, p, c)
		for _, s := range made.Settings {
			if s.Path == "topology.tiers" {
				t.Errorf("%s: tiers are changed in vain: %+v", bound, s)
			}
		}
		if made.Met || len(made.OtherMisses()) != 1 || !strings.Contains(made.OtherMisses()[0], why[bound]) {
			t.Errorf("%s: met %v, misses %q", bound, made.Met, made.Misses)
		}
		if got, said := number(t, made, "workers.count"), plantest.Text(made); got < float64(p.Workers.Count) || !strings.Contains(said, "more workers do not help") || !strings.Contains(said, "would be 6 min 29 s, which misses its limit") {
			t.Errorf("%s: %v workers in place of %d, in\n%s", bound, got, p.Workers.Count, said)
		}
	}
}

// backlogs returns runs with a backlog, by number of handlers. Each handler had 50 ms of work plus
// about 5 ms in the database.
func backlogs(t *testing.T, rates map[int]float64) (runs []model.Run) {
	t.Helper()
	for _, handlers := range slices.Sorted(maps.Keys(rates)) { // the order of summation affects the last digits
		r := plantest.Measured(strconv.Itoa(handlers))
		if r.Bottleneck.Name = result.BottleneckConcurrency; handlers == slices.Max(slices.Collect(maps.Keys(rates))) {
			r.Bottleneck.Name = result.BottleneckDatabase
		}
		r.Latency.Service = &result.Latency{Count: 36000, Min: 0.052, Mean: 0.055, P50: 0.0545, P90: 0.058, P95: 0.059, P99: 0.062, P999: 0.07, Max: 0.09}
		var rows []string
		for second := range 8 {
			rows = append(rows, fmt.Sprintf("%d,%.0f,0,9000,closed,", second+1, rates[handlers]))
		}
		r.Dir = plantest.SeriesDir(t, rows...)
		runs = append(runs, model.Run{Result: r, Profile: settings(t, "workers.count=1", fmt.Sprintf("workers.concurrency=%d", handlers), "workers.service.mean=50ms", "workers.service.distribution=fixed")})
	}
	return runs
}

// TestACurveIsThatOfAllHandlersOnTheSameServers plans for one queue and for eight, and for handlers
// with less work than the measured ones.
func TestACurveIsThatOfAllHandlersOnTheSameServers(t *testing.T) {
	t.Parallel()
	c := calibrated(t, backlogs(t, map[int]float64{8: 145, 16: 290, 32: 570, 64: 1130, 128: 2200})...)
	if c.Curve == nil {
		t.Fatal("no curve")
	}
	workers := func(queues int, work string) float64 {
		p := settings(t, "workers.concurrency=8", "workers.service.mean="+work, "workers.service.distribution=fixed")
		made := planned(t, plan.Request{Rate: 1000, Queues: queues}, p, c)
		return number(t, made, "workers.count") * float64(queues)
	}
	one, eight, less := workers(1, "50ms"), workers(8, "50ms"), workers(1, "5ms")
	if one < 8 || one > 11 || eight > one+8 || less > 4 {
		t.Errorf("%v workers for one queue, %v for eight, %v with a tenth of the work; want some 10, at most one more for each queue, and 4 or less", one, eight, less)
	}
}
