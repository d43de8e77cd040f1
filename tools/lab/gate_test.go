//go:build all

package main

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
	"spillway/tools/lab/runs"
)

func TestTheKindsAreMixedEvenly(t *testing.T) {
	t.Parallel()
	order := interleave(60, 40)
	if len(order) != 100 {
		t.Errorf("%d runs, want 100", len(order))
	}
	for five := range slices.Chunk(order, 5) {
		slowed := 0
		for _, slow := range five {
			if slow {
				slowed++
			}
		}
		if slowed != 2 {
			t.Errorf("%d of five runs are slowed, want 2: %v", slowed, five)
		}
	}
}

// TestGatesOverQuietRunsAreRight draws gates from synthetic runs with 1 % noise.
func TestGatesOverQuietRunsAreRight(t *testing.T) {
	t.Parallel()
	longer := resulttest.Runs(18, 40, 4)
	for _, r := range longer {
		r.Latency.Sojourn.P99 *= 5
	}
	samples := []gateSample{{gateCases[0], resulttest.Runs(60, 40, 1), resulttest.Runs(40, 44, 2)}, {gateCases[1], resulttest.Runs(36, 40, 3), longer}}
	table := must.Get(gateTable(samples, 10))(t)
	for _, want := range []string{"instead of 300 ms | 10 | 4.0 | 100.00 % |", "With retries: 36 and 18 runs", "| no change | 10 | ", "at most 2.5 % failed: met", "at least 90 % failed: met", "60 unchanged runs and 40"} {
		if !strings.Contains(table, want) {
			t.Errorf("no %q in\n%s", want, table)
		}
	}
}

// TestAMachineThatChangesWithinTheHourIsNoNoise simulates a machine that slows down by half between
// the first run and the last.
func TestAMachineThatChangesWithinTheHourIsNoNoise(t *testing.T) {
	t.Parallel()
	all := resulttest.Runs(60, 40, 1)
	for i, r := range all {
		r.Latency.Service.P50 *= 1 + float64(i)/120
	}
	gates, err := runGates(10, func(source *rand.Rand) (was, is []*result.Result) {
		return assignSides(neighbours(source, all, 2*gatePairs))
	})
	must.Do(t, err)
	if got := medianNoise(gates, "latency_seconds.service.p50"); got > 0.04 {
		t.Errorf("noise %v, want that of neighbours", got)
	}
}

func TestTheRunsOfAGateWereMadeNextToEachOther(t *testing.T) {
	t.Parallel()
	runs := resulttest.Runs(60, 40, 1) // one per minute
	drawn := neighbours(rand.New(rand.NewPCG(1, 2)), runs, 20)
	if from, to := drawn[0].Run.StartedAt, drawn[19].Run.StartedAt; len(drawn) != 20 || to.Sub(from) > 24*time.Minute {
		t.Errorf("%d runs from %v to %v", len(drawn), from, to)
	}
	a, b := assignSides(runs[:6])
	if !slices.Equal(a, []*result.Result{runs[0], runs[3], runs[4]}) || !slices.Equal(b, []*result.Result{runs[1], runs[2], runs[5]}) {
		t.Error("not in the order A B, B A, A B")
	}
	if got := nearest([]*result.Result{runs[10], runs[11], runs[59]}, runs); got[0] != runs[10] || got[1] != runs[11] || got[2] != runs[59] {
		t.Error("not the nearest")
	}
	if got := nearest([]*result.Result{runs[58], runs[59]}, runs[:3]); got[0] != runs[1] || got[1] != runs[2] {
		t.Error("not each once")
	}
}

func TestGateCases_areValidProfiles(t *testing.T) {
	t.Parallel()
	for _, c := range gateCases {
		must.Get(runs.Profile("gate", append(slices.Clone(c.settings), c.change)...))(t)
		if c.unchangedRuns < 2*gatePairs || c.slowedRuns < gatePairs {
			t.Errorf("%s: too few runs for a gate of %d pairs", c.unchangedName, gatePairs)
		}
	}
}
