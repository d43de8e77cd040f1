//go:build full

package main

import (
	"strings"
	"testing"

	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

func TestDrawSettings_validAndVaried(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		all := ""
		for _, s := range append(drawSettings(seed), drawnCalibrations()...) {
			if _, err := s.profile(); err != nil {
				t.Errorf("seed %d, %s: %v", seed, s.description, err)
			}
			all += s.description
		}
		for _, feature := range []string{"broker ", "database ", "pool ", "limit ", "backlog ", "% fail"} {
			if !strings.Contains(all, feature) {
				t.Errorf("seed %d has no profile with %q", seed, feature)
			}
		}
	}
}

func TestDrawnTable_countsEachOutcome(t *testing.T) {
	t.Parallel()
	r := &result.Result{}
	r.Rates.Applied, r.Latency.Sojourn = result.Number(100), &result.Latency{Count: 1000, P50: 1, P95: 2}
	predicting := func(p50 float64, p95 plan.Measure) setting {
		return setting{predicted: map[string]plan.Measure{
			"rates.applied_per_second": {Value: 100}, "latency_seconds.sojourn.p50": {Value: p50}, "latency_seconds.sojourn.p95": p95,
		}}
	}
	unsure := plan.Measure{Value: 9, Unsure: "chance"}
	all := []setting{predicting(1.14, plan.Measure{Value: 2}), predicting(1, unsure), predicting(1.16, unsure), {}}
	const want = "Within 15 %: 1. Flagged as uncertain: 1. Neither: 2."
	if table := drawnTable("", all, []*result.Result{r, r, r, r}); !strings.Contains(table, want) || !strings.Contains(table, missed) {
		t.Errorf("no %q in\n%s", want, table)
	}
}
