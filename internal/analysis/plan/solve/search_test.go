package solve_test

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/testutil/must"
)

// arithmetic is a model in which each item needs a known size, by case. A remedy halves that.
type arithmetic struct {
	most   int
	needs  map[model.Case][]int
	halves bool // a smaller prefetch helps
	useful int  // the size beyond which no figure improves; 0 for none
	calls  atomic.Int64
}

func (a *arithmetic) Judge(s solve.Settings, _ int, c model.Case) (*model.Verdict, error) {
	a.calls.Add(1)
	v := &model.Verdict{IsSimulated: true}
	for item, need := range a.needs[c] {
		if slices.Contains(s.Remedies, solve.SmallerPrefetch) {
			need = (need + 1) / 2
		}
		if s.Sizes[item] < need {
			cause := model.Cause{Item: item}
			cause.At[sim.InWorker] = 1
			v.Misses = append(v.Misses, model.NewMiss(model.SlowDrain, float64(need), float64(min(s.Sizes[item], cmp.Or(a.useful, a.most))), cause))
		}
	}
	return v, nil
}

func (a *arithmetic) Sizes(solve.Design) []solve.Range {
	return slices.Repeat([]solve.Range{{Least: 1, Most: a.most}}, len(a.needs[model.Final]))
}

func (a *arithmetic) Handlers(_ solve.Design, _, size int) int { return size }
func (a *arithmetic) IsFixed(int, string) bool                 { return false }

func (a *arithmetic) Steps(r solve.Remedy, at *solve.Obstacle) []solve.Design {
	if r != solve.SmallerPrefetch || !a.halves {
		return nil
	}
	return at.With(func(d *solve.Design) { d.KeepsPrefetch = true })
}

func choose(t *testing.T, a *arithmetic) *solve.Outcome {
	t.Helper()
	s := must.Get(solve.Run(a, solve.Question{Scenarios: 1, Designs: []solve.Design{{}}}))(t)
	return must.Get(s.Choice())(t)
}

func TestRun_findsTheSmallestSizes(t *testing.T) {
	t.Parallel()
	source := rand.New(rand.NewPCG(1, 155))
	for range 300 {
		a := &arithmetic{most: 1 + source.IntN(5000), halves: source.IntN(2) == 0}
		var needs, want []int
		for range 1 + source.IntN(4) {
			need := 1 + source.IntN(a.most)
			needs = append(needs, need)
			if a.halves {
				need = (need + 1) / 2
			}
			want = append(want, need)
		}
		a.needs = map[model.Case][]int{model.Pessimistic: needs, model.Typical: needs, model.Final: needs}

		const mostCalls = 40 // two sizings of log2(5000) steps each, and their first guesses
		if got := choose(t, a); !got.HasMargin() || !slices.Equal(got.Sizes, want) || a.calls.Load() > mostCalls {
			t.Fatalf("needs of %v within %d: got %+v after %d simulations, want %v", needs, a.most, got, a.calls.Load(), want)
		}
	}
}

func TestRun_betweenTheCases(t *testing.T) {
	t.Parallel()
	const beyondAny = 101
	for name, tt := range map[string]struct {
		pessimistic, typical, final int
		size                        int
		isMet, hasMargin            bool
	}{
		"the margin decides":                     {12, 10, 10, 12, true, true},
		"the long simulation needs more":         {12, 10, 15, 15, true, true},
		"as much of the margin as there is":      {beyondAny, 10, 10, 100, true, false},
		"only the long simulation can meet it":   {beyondAny, beyondAny, 1, 1, true, false},
		"only the brief simulations can meet it": {12, 10, beyondAny, 1, false, false},
	} {
		a := &arithmetic{most: 100, needs: map[model.Case][]int{model.Pessimistic: {tt.pessimistic}, model.Typical: {tt.typical}, model.Final: {tt.final}}}
		if got := choose(t, a); got.Sizes[0] != tt.size || got.IsMet != tt.isMet || got.HasMargin() != tt.hasMargin {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestRun_addsNoHandlersThatImproveNothing(t *testing.T) {
	t.Parallel()
	a := &arithmetic{most: 100, useful: 17, needs: map[model.Case][]int{model.Pessimistic: {101}, model.Typical: {10}, model.Final: {10}}}
	if got := choose(t, a); got.Sizes[0] != a.useful || !got.IsMet || got.HasMargin() {
		t.Errorf("got %+v", got)
	}
}
