//go:build all

package main

import (
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/tools/lab/runs"
)

func TestInjectedBottlenecksAreValidProfiles(t *testing.T) {
	t.Parallel()
	var all []string
	for _, p := range injectedBottlenecks {
		all = append(append(all, p.sizes[:]...), p.sizes[0]+" "+p.remedy)
	}
	for _, c := range controlRuns {
		all = append(all, c.changes)
	}
	for _, changes := range all {
		if _, err := runs.Profile("../../"+bottleneckProfile, strings.Fields(changes)...); err != nil {
			t.Errorf("%s: %v", changes, err)
		}
	}
	for _, s := range overloadedServices {
		if _, err := runs.Profile("../../"+s.profile(), strings.Fields(s.sets+" "+s.remedy)...); err != nil {
			t.Errorf("%s: %v", s.name(), err)
		}
	}
}

func TestBottleneckTable(t *testing.T) {
	t.Parallel()
	run := func(name string, p95 float64) *result.Result {
		return &result.Result{Verdict: result.Pass, Bottleneck: &result.Bottleneck{Name: name}, Latency: result.Latencies{Sojourn: &result.Latency{P95: p95}}}
	}
	for name, tt := range map[string]struct {
		second, calm string
		after        float64
		want         string
		misses       int
	}{
		"all is right":           {"pool", "none", 1, "| pool | pool, pool | `a=1` | 2.00 s | 1.00 s | met |", 0},
		"one is unclear":         {"unclear", "unclear", 1, "1 of 2. Named wrongly: 0. Named in a run without a bottleneck: 0 of 1.\nTargets: at least 90 % correct: " + missed, 1},
		"one is wrong":           {"prefetch", "none", 1, "none wrong: " + missed, 2},
		"a calm run has one":     {"pool", "pool", 1, "no false alarm: " + missed, 1},
		"the advice is too weak": {"pool", "none", 1.1, "1.10 s | " + missed, 1},
	} {
		injected := caseRuns{name: "pool", runs: []*result.Result{run("pool", 2), run(tt.second, 2)}, advice: []string{"a=1"}, advised: run("none", tt.after)}
		table := bottleneckTable([]caseRuns{injected}, []*result.Result{run(tt.calm, 1)}, 0)
		if !strings.Contains(table, tt.want) || strings.Count(table, missed) != tt.misses {
			t.Errorf("%s: want %q and %d misses in\n%s", name, tt.want, tt.misses, table)
		}
	}
}
