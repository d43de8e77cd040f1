package gate_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
)

func TestAccept_onlySlowdowns(t *testing.T) {
	t.Parallel()
	misses := func(expression string) func(int, *result.Result) {
		return func(_ int, r *result.Result) {
			r.Thresholds[0] = result.ThresholdOutcome{Expression: expression, Observed: result.Number(1)}
		}
	}
	for name, c := range map[string]struct {
		change func(i int, r *result.Result)
		want   gate.Status
	}{
		"slower":                    {func(int, *result.Result) {}, gate.Pass},
		"a threshold on latency":    {misses("latency_seconds.sojourn.p99<1s"), gate.Pass},
		"a threshold on messages":   {misses("messages.parked==0"), gate.Fail},
		"a threshold on CPU time":   {misses("service.cpu_cores<1"), gate.Pass},
		"a threshold on duplicates": {misses("messages.duplicate_effects==0"), gate.Fail},
		"a threshold on retries":    {misses("retry_storm.amplification<1"), gate.Fail},
		"a threshold on parking":    {misses("rates.parked_per_second<1"), gate.Fail},
		"an expectation":            {func(_ int, r *result.Result) { surprise(r) }, gate.Fail},
		"a lost message":            {func(_ int, r *result.Result) { gatetest.Loses(r) }, gate.Broken},
		"and noise in another":      {func(i int, r *result.Result) { r.Rates.Applied = result.Number(800 + 200*float64(i%2*2-1)) }, gate.Pass},
	} {
		was, now := resulttest.Runs(10, 40, 1), resulttest.Runs(10, 60, 2)
		for i, r := range now {
			c.change(i, r)
			was[i].Thresholds[0].Expression = r.Thresholds[0].Expression
		}
		r := must.Get(gate.Gate{Policy: gate.Default(), AcceptFor: []string{"why"}}.Judge(compare.Side{Runs: was}, compare.Side{Runs: now}, true))(t)
		if r.Status != c.want {
			t.Errorf("%s: %s, want %s", name, headlineOf(r), c.want)
		}
	}
}

func TestAccept_chosenMetrics(t *testing.T) {
	t.Parallel()
	const handlerTime, parked = "latency_seconds.service.p50", "messages.parked"
	for name, c := range map[string]struct {
		metrics, reasons []string
		parked           [2]int64 // in the candidate's even and odd runs; the baseline parks 10
		want             gate.Status
	}{
		"a time without a trailer":     {[]string{handlerTime}, nil, [2]int64{10, 10}, gate.Fail},
		"a time":                       {[]string{handlerTime}, []string{"why"}, [2]int64{10, 10}, gate.Pass},
		"a time, while more is parked": {[]string{handlerTime}, []string{"why"}, [2]int64{900, 900}, gate.Fail},
		"parked messages":              {[]string{parked}, []string{"why"}, [2]int64{900, 900}, gate.Fail},
		"a time and parked messages":   {[]string{handlerTime, parked}, []string{"why"}, [2]int64{900, 900}, gate.Fail},
		"a time and unclear parking":   {[]string{handlerTime, parked}, []string{"why"}, [2]int64{5, 40}, gate.Undecided},
		"a time and equal parking":     {[]string{handlerTime, parked}, []string{"why"}, [2]int64{10, 10}, gate.Pass},
	} {
		was, now := resulttest.Runs(10, 40, 1), resulttest.Runs(10, 60, 2)
		for i := range now {
			was[i].Messages.Parked, now[i].Messages.Parked = 10, c.parked[i%2]
		}
		g := gate.Gate{Policy: gate.Default(), Metrics: must.Get(compare.Parse(c.metrics))(t), AcceptFor: c.reasons}
		r := must.Get(g.Judge(compare.Side{Runs: was}, compare.Side{Runs: now}, true))(t)
		if r.Base = "main"; r.Status != c.want || (c.reasons == nil && len(printedTrailers(r)) == 0) {
			t.Errorf("%s: %s (%s), want %s", name, headlineOf(r), printedTrailers(r), c.want)
		}
	}
}

func TestAccept_metricsOfTimeAndCost(t *testing.T) {
	t.Parallel()
	want := map[string]bool{
		"backlog.drain_seconds": true, "faults.0.storm.recovery_seconds": true, "signals.pool_wait_seconds": true, "inbox.dead_tuples": true,
		"messages.parked": false, "messages.applied": false, "messages.duplicate_effects": false, "rates.parked_per_second": false,
		"publish.orders_without_event": false, "inbox.events.unsent": false, "effect.service.duplicates": false, "signals.nacks": false,
	}
	for _, m := range compare.Default() {
		want[m.Path] = true
	}
	for _, c := range gatetest.Gated(t, 1, nil, nil).Checks { // the costs and the tails
		if c.Row != nil {
			want[c.Name] = true
		}
	}
	for path, acceptable := range want {
		must.Do(t, result.CheckPath(path))
		if got := gate.IsSlowdown(&gate.Check{Name: path, Row: &compare.Row{}}); got != acceptable {
			t.Errorf("a trailer accepts %s: %t, want %t", path, got, acceptable)
		}
	}
}

// Two pairs are enough for an added query to fail, but they say nothing about the rest.
func TestAccept_needsThePairsOfAPass(t *testing.T) {
	t.Parallel()
	source := rand.New(rand.NewPCG(1, 1))
	run := func(_ context.Context, step compare.Step) (*result.Result, error) {
		s := &gatetest.Service{Pair: step.Pair, Handler: 0.02, CPU: 0.002, Commits: 1}
		if s.Runs(gatetest.SQLPrice, 1, 3, 0); step.Side == compare.B {
			gatetest.NPlusOne(s)
		}
		return s.Result(fmt.Sprint(step), source), nil
	}
	for pairs, want := range map[int]gate.Status{2: gate.Invalid, 15: gate.Pass} {
		r := must.Get(gate.Gate{Policy: gate.Default(), Counts: true, StopEarly: true, AcceptFor: []string{"why"}}.Run(t.Context(), compare.Loop{Pairs: pairs, Run: run}))(t)
		if r.Status != want || len(r.AcceptedFor) != 1 {
			t.Errorf("%d pairs: %s, want %s", pairs, headlineOf(r), want)
		}
		if says := "now runs 11 times per message, was 1 (and 2 more)"; want == gate.Pass && !strings.Contains(documentOf(r).Headline, says) {
			t.Errorf("%s, want %q", documentOf(r).Headline, says)
		}
	}
}
