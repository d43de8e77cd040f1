package gate_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// machine describes the noise of simulated runs.
type machine struct {
	isBusy  bool    // every run reports other programs, and its times vary
	sigma   float64 // of a drain's rate
	paused  float64 // the share of the runs that meet a pause, which they do not report
	longest float64 // pause, in seconds of a run of 4 s
}

var (
	lightNoise = machine{sigma: 0.04, paused: 0.1, longest: 0.5}
	heavyNoise = machine{isBusy: true, sigma: 0.1, paused: 0.5, longest: 2}
)

// gated runs a gate with the settings of the example workflows. The candidate keeps a share of the capacity, and
// change may be nil.
func (m machine) gated(t *testing.T, seed uint64, pairs int, kept float64, change func(*gatetest.Service)) *gate.Report {
	t.Helper()
	source := rand.New(rand.NewPCG(seed, 11))
	drawPause := func() float64 {
		if source.Float64() < m.paused {
			return m.longest * source.Float64()
		}
		return 0
	}
	run := func(_ context.Context, step compare.Step) (*result.Result, error) {
		pause := drawPause()
		s := &gatetest.Service{Pair: step.Pair, Handler: 0.02, CPU: 0.002, Commits: 1, Busy: m.isBusy, Tail: pause}
		if change != nil && step.Side == compare.B {
			change(s)
		}
		r := s.Result(fmt.Sprint(step), source)
		r.OldestAge.Unsettled = &result.Age{Max: 1.2 * r.Latency.Sojourn.P99}
		r.Latency.Sojourn.P50 *= 1 + pause/4
		return r, nil
	}
	drain := func(_ context.Context, step compare.Step, _ int64) (*result.Result, error) {
		rate := 200 * math.Exp(m.sigma*source.NormFloat64()) * (1 - drawPause()/4)
		if step.Side == compare.B {
			rate *= kept
		}
		r := &result.Result{Backlog: &result.Backlog{LevelPerSecond: &rate}}
		if m.isBusy {
			r.Process.OthersShareOfMachine = new(0.9)
		}
		return r, nil
	}
	g := gate.Gate{Policy: gate.Default(), Counts: true, StopEarly: true, Drain: drain}
	r := must.Get(g.Run(t.Context(), compare.Loop{Pairs: pairs, Run: run}))(t)
	r.UndecidedPasses = true
	return r
}

func TestNoise_rarelyStopsAnUnchangedService(t *testing.T) {
	t.Parallel()
	const gates = 60
	for _, m := range []machine{lightNoise, heavyNoise} {
		for _, pairs := range []int{5, 15} {
			failed, blocked := 0, 0
			for seed := range uint64(gates) {
				r := m.gated(t, seed, pairs, 1, nil)
				if r.Status == gate.Fail {
					failed++
				}
				if !r.AllowsMerge() {
					blocked++
				}
			}
			if failed > gates/20 || blocked > gates/5 {
				t.Errorf("%+v, %d pairs: of %d gates, %d failed and %d blocked the merge", m, pairs, gates, failed, blocked)
			}
		}
	}
}

func TestNoise_hidesNoClearLoss(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		if r := lightNoise.gated(t, seed, 5, 0.75, nil); r.AllowsMerge() {
			t.Errorf("seed %d, a quarter of the capacity: %s", seed, headlineOf(r))
		}
		if r := heavyNoise.gated(t, seed, 5, 1, func(s *gatetest.Service) { s.Handler += 0.2 }); r.AllowsMerge() {
			t.Errorf("seed %d, 200 ms slower: %s", seed, headlineOf(r))
		}
	}
}
