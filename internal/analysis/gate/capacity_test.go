package gate_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/report/document"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

const lossy = 301 // the rate of a run that loses a message

// drains returns a Gate.Drain whose runs have these rates, and counts them. A negative rate is that of a disturbed run.
func drains(was, now []float64, runs *int) func(context.Context, compare.Step, int64) (*result.Result, error) {
	rates := map[string][]float64{compare.A: was, compare.B: now}
	return func(_ context.Context, step compare.Step, _ int64) (*result.Result, error) {
		if rates[step.Side] == nil {
			return nil, fmt.Errorf("%w for a producer", gate.ErrNoBacklog)
		}
		*runs++
		rate := rates[step.Side][step.Pair-1]
		r := &result.Result{Backlog: &result.Backlog{LevelPerSecond: new(math.Abs(rate))}}
		if rate < 0 {
			r.Process.OthersShareOfMachine = new(0.9)
		} else if rate == lossy {
			gatetest.Loses(r)
		}
		return r, nil
	}
}

func TestCapacity(t *testing.T) {
	t.Parallel()
	thrice := func(rate float64) []float64 { return []float64{rate, rate, rate} }
	always := func(rate float64) []float64 { return slices.Repeat([]float64{rate}, 15) } // the limit of the pairs
	allows := func(value string) gate.Gate { return gate.Gate{Allowances: []gate.Trailer{{Value: value}}} }
	for name, row := range map[string]struct {
		was, now []float64
		g        gate.Gate
		status   gate.Status
		says     string
	}{
		"a little lower":        {[]float64{300}, []float64{290}, gate.Gate{}, gate.Pass, "duplicates and crashes not checked"},
		"near the limit":        {thrice(300), thrice(275), gate.Gate{}, gate.Pass, "duplicates and crashes not checked"},
		"just beyond it":        {thrice(300), thrice(264), gate.Gate{}, gate.Fail, "capacity: 12 % lower"},
		"fewer handlers":        {[]float64{112, 123, 118}, []float64{81.9, 86.4, 85}, gate.Gate{}, gate.Fail, "capacity: 28 % lower"},
		"a third lower":         {thrice(300), thrice(195), gate.Gate{}, gate.Fail, "capacity: 35 % lower"},
		"one slow run":          {thrice(300), []float64{100, 290, 295}, gate.Gate{}, gate.Pass, "duplicates and crashes not checked"},
		"a base that varies":    {[]float64{300, 120, 300, 300}, []float64{100, 100, 100, 100}, gate.Gate{}, gate.Fail, "capacity: 67 % lower"},
		"a disturbed candidate": {always(300), always(-150), gate.Gate{}, gate.Undecided, "clearly worse; capacity: may be 50 % lower"},
		"until it is quiet":     {[]float64{300, 300, 300, 300}, []float64{-150, 150, 150, 150}, gate.Gate{}, gate.Fail, "capacity: 50 % lower"},
		"noise hides a part":    {always(-100), always(-92), gate.Gate{}, gate.Undecided, "quieter machine; capacity: may be 8 % lower"},
		"both are disturbed":    {always(-100)[:6], always(-74)[:6], gate.Gate{}, gate.Fail, "capacity: 26 % lower"},
		"most pairs":            {always(-135), append([]float64{-130}, always(-69)[1:]...), gate.Gate{}, gate.Undecided, "capacity: may be 49 % lower"},
		"a bound without unit":  {always(300), always(-150), allows("capacity by 60"), gate.Undecided, "capacity: may be 50 % lower"},
		"a noisy pair":          {[]float64{-150, 300}, []float64{150, 290}, gate.Gate{}, gate.Pass, "duplicates and crashes not checked"},
		"far beyond that":       {thrice(-300), thrice(-50), gate.Gate{}, gate.Fail, "capacity by 84%"},
		"a disturbed base":      {always(-150), always(150), gate.Gate{}, gate.Pass, "capacity not checked"},
		"no backlog":            {nil, nil, gate.Gate{}, gate.Pass, "capacity not checked"},
		"none for the change":   {[]float64{300}, nil, gate.Gate{}, gate.Undecided, "capacity by 100%"},
		"a trailer":             {thrice(300), thrice(150), allows("capacity by 60%"), gate.Pass, "accepted slowdown"},
		"beyond it":             {thrice(300), thrice(100), allows("capacity by 60%"), gate.Fail, "more than the trailer's"},
		"the other trailer":     {thrice(300), thrice(100), gate.Gate{AcceptFor: []string{"why"}}, gate.Pass, "accepted slowdown"},
		"a loss":                {thrice(300), thrice(lossy), gate.Gate{AcceptFor: []string{"why"}}, gate.Broken, "under a backlog: 2 messages lost"},
	} {
		runs := 0
		row.g.Drain = drains(row.was, row.now, &runs)
		r := must.Get(gated(t, row.g, nil))(t)
		r.Base = "main"
		if text := fmt.Sprint(headlineOf(r), printedTrailers(r)); r.Status != row.status || runs != len(row.was)+len(row.now) || !strings.Contains(text, row.says) {
			t.Errorf("%s, after %d runs: %s", name, runs, text)
		}
	}
}

func TestCapacity_isARowWithItsLossAndItsLimit(t *testing.T) {
	t.Parallel()
	runs := 0
	r := must.Get(gated(t, gate.Gate{Drain: drains([]float64{300, 300, 300}, []float64{210, 210, 210}, &runs)}, nil))(t)
	if want := "Capacity fail 300 210 +30.0 % 10.0 %"; !strings.Contains(strings.Join(strings.Fields(screenOf(r)), " "), want) {
		t.Errorf("no %q in\n%s", want, screenOf(r))
	}

	page := golden.Rendered(t, document.HTML, documentOf(r))
	if _, table, _ := strings.Cut(page, "Runs with a backlog"); !strings.Contains(table, `<th scope="col"><bdi>3</bdi></th>`) {
		t.Errorf("the page lacks the three pairs of drains:\n%s", table)
	}
}

func TestCapacity_undecidedPassAcceptsNoMeasuredLoss(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		now    []float64 // disturbed runs, against 300 in the base
		merges bool
		says   string
	}{
		"beyond the limit in most pairs": {[]float64{-255, -255, -290}, true, "capacity: may be 15 % lower"},
		"in every pair":                  {[]float64{-255, -255, -265}, false, "capacity: may be 15 % lower"},
		"beyond twice the limit":         {[]float64{-225, -225, -290}, false, "capacity: may be 25 % lower"},
	} {
		r := must.Get(gated(t, gate.Gate{Drain: drains(slices.Repeat([]float64{300}, 15), slices.Repeat(row.now, 5), new(0))}, nil))(t)
		if r.AllowsMerge() {
			t.Errorf("%s, by default: %s", name, headlineOf(r))
		}
		r.UndecidedPasses = true
		r.Base = "main"
		offersTrailer := len(printedTrailers(r)) > 0
		if headline := documentOf(r).Headline; r.AllowsMerge() != row.merges || offersTrailer == row.merges || !strings.Contains(headline, row.says) {
			t.Errorf("%s, with --undecided pass: %s; trailers %q", name, headline, printedTrailers(r))
		}
	}
}

// Noise slows a run by up to half, and the run then shows that it was disturbed.
func TestLaws_noiseNeitherFailsEqualCapacityNorPassesHalfOfIt(t *testing.T) {
	t.Parallel()
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 5))
		disturbedShare := 0.7 * random.Float64()
		draw := func(capacity float64) (rates []float64) {
			for range 15 {
				rate := capacity * (0.95 + 0.1*random.Float64())
				if random.Float64() < disturbedShare {
					rate *= -(0.5 + 0.5*random.Float64())
				}
				rates = append(rates, rate)
			}
			return rates
		}
		base := draw(200)
		if r := must.Get(gated(t, gate.Gate{Drain: drains(base, draw(200), new(0))}, nil))(t); r.Status == gate.Fail {
			t.Errorf("seed %d, the same capacity: %s", seed, headlineOf(r))
		}
		if r := must.Get(gated(t, gate.Gate{Drain: drains(base, draw(100), new(0))}, nil))(t); r.Status == gate.Pass {
			t.Errorf("seed %d, half of it: %s", seed, headlineOf(r))
		}
	}
}
