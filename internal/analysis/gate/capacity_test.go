package gate_test

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestCapacity(t *testing.T) {
	t.Parallel()
	const lossy = 301 // the rate of a run that loses a message; a negative one is that of a disturbed run
	thrice := func(rate float64) []float64 { return []float64{rate, rate, rate} }
	allows := func(value string) gate.Gate { return gate.Gate{Allowances: []gate.Trailer{{Value: value}}} }
	for name, row := range map[string]struct {
		was, now []float64
		g        gate.Gate
		status   gate.Status
		says     string
	}{
		"a little lower":        {[]float64{300}, []float64{210}, gate.Gate{}, gate.Pass, "duplicates and crashes not checked"},
		"a third lower":         {thrice(300), thrice(195), gate.Gate{}, gate.Fail, "capacity: 35 % lower"},
		"one slow run":          {[]float64{300, 300}, []float64{100, 290}, gate.Gate{}, gate.Pass, "duplicates and crashes not checked"},
		"a base that varies":    {[]float64{300, 120}, []float64{100, 100}, gate.Gate{}, gate.Pass, "capacity not checked"},
		"a disturbed candidate": {thrice(300), thrice(-150), gate.Gate{}, gate.Pass, "capacity not checked"},
		"far beyond that":       {thrice(-300), thrice(-50), gate.Gate{}, gate.Fail, "capacity by 88%"},
		"a disturbed base":      {[]float64{-150}, []float64{150}, gate.Gate{}, gate.Pass, "capacity not checked"},
		"no backlog":            {nil, nil, gate.Gate{}, gate.Pass, "capacity not checked"},
		"none for the change":   {[]float64{300}, nil, gate.Gate{}, gate.Undecided, "capacity by 100%"},
		"a trailer":             {thrice(300), thrice(150), allows("capacity by 60%"), gate.Pass, "accepted slowdown"},
		"beyond it":             {thrice(300), thrice(100), allows("capacity by 60%"), gate.Fail, "more than the trailer's"},
		"the other trailer":     {thrice(300), thrice(100), gate.Gate{AcceptFor: []string{"why"}}, gate.Pass, "accepted slowdown"},
		"a loss":                {thrice(300), thrice(lossy), gate.Gate{AcceptFor: []string{"why"}}, gate.Broken, "under a backlog: 2 messages lost"},
	} {
		rates := map[string][]float64{compare.A: row.was, compare.B: row.now}
		runs := 0
		row.g.Drain = func(_ context.Context, step compare.Step, _ int64) (*result.Result, error) {
			if rates[step.Side] == nil {
				return nil, fmt.Errorf("%w for a producer", gate.ErrNoBacklog)
			}
			runs++
			rate := rates[step.Side][step.Pair-1]
			r := &result.Result{Backlog: &result.Backlog{LevelPerSecond: new(math.Abs(rate))}}
			if rate < 0 {
				r.Process.OthersShareOfMachine = new(0.9)
			} else if rate == lossy {
				gatetest.Loses(r)
			}
			return r, nil
		}
		r := must.Get(gated(t, row.g, nil))(t)
		r.Base = "main"
		if text := fmt.Sprint(r.Headline(), printedTrailers(r)); r.Status != row.status || runs != len(row.was)+len(row.now) || !strings.Contains(text, row.says) {
			t.Errorf("%s, after %d runs: %s", name, runs, text)
		}
	}
}
