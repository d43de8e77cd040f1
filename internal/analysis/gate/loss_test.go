package gate_test

import (
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/report"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

// Adjacent runs hardly differ, so the limit is 5 %.
func TestUndecidedPass_acceptsNoMeasuredLoss(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		now    []float64 // the first percentiles of the candidate
		merges bool
	}{
		"beyond the limit in most pairs": {[]float64{108, 108, 108, 108, 108}, true},
		"in every pair":                  {[]float64{108, 108, 108, 108, 111}, false},
		"beyond twice the limit":         {[]float64{112, 112, 112, 112, 108}, false},
	} {
		lows := map[string][]float64{compare.A: {100, 100, 100, 100, 104}, compare.B: row.now}
		r := gatedWithLows(t, lows)
		r.UndecidedPasses = true
		headline := documentOf(r).Headline
		if r.Status != gate.Undecided || r.AllowsMerge() != row.merges || strings.Contains(headline, "Latency p1 measured clearly worse") == row.merges {
			t.Errorf("%s: %s", name, headline)
		}
		if xml := golden.Rendered(t, report.GateJUnit, r); strings.Contains(xml, `failures="0"`) != row.merges {
			t.Errorf("%s: JUnit disagrees with the exit code:\n%s", name, xml)
		}
	}
}

func TestUndecidedPass_oneGoodRunHidesNoSlowTail(t *testing.T) {
	t.Parallel()
	r := gatetest.Gated(t, 1, nil, func(s *gatetest.Service) { s.Tail = float64(min(1, s.Pair-1)) })
	if r.UndecidedPasses = true; r.AllowsMerge() || !strings.Contains(headlineOf(r), "Latency p99 measured clearly worse") {
		t.Errorf("%s", headlineOf(r))
	}
}

func TestTrailer_allowsTheLossAndItsNoise(t *testing.T) {
	t.Parallel()
	judge := func(handler float64, seed uint64, values ...string) *gate.Report {
		g := gate.Gate{Policy: gate.Default()}
		for _, value := range values {
			g.Allowances = append(g.Allowances, gate.Trailer{Value: value})
		}
		r := must.Get(g.Judge(compare.Side{Runs: resulttest.Runs(6, 40, seed)}, compare.Side{Runs: resulttest.Runs(6, handler, seed+1)}, true))(t)
		r.Base = "main"
		return r
	}
	trailers := printedTrailers(judge(47, 1))
	for seed := range uint64(10) {
		if r := judge(47, 10+2*seed, trailers...); r.Status != gate.Pass {
			t.Errorf("the same loss, with %q: %s", trailers, headlineOf(r))
		}
	}
	if r := judge(52, 1, trailers...); r.Status != gate.Fail || !strings.Contains(headlineOf(r), "Service time p50") {
		t.Errorf("30 %% instead of 17.5 %%, with %q: %s", trailers, headlineOf(r))
	}
}
