package live

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"spillway/internal/observe/livefeed"
)

// raw returns the i-th step of a run: totals grow by one, and the age spikes once in a hundred
// steps.
func raw(i int) livefeed.Step {
	s := livefeed.Step{At: float64(i+1) / livefeed.StepsPerSecond, Offered: int64(i + 1), Tiers: []int{i % 7}, Breaker: breakerClosed}
	if i%100 == 50 {
		s.Oldest.Work, s.Breaker = float64(i), "open"
		s.Latency.Sojourn = &livefeed.Quantiles{P99: float64(i)}
	}
	return s
}

func TestAShortRunKeepsEachOfItsSteps(t *testing.T) {
	t.Parallel()
	var h history
	for i := range maxSteps {
		h.add(raw(i))
	}
	if len(h.steps) != maxSteps || !reflect.DeepEqual(h.steps[17], raw(17)) {
		t.Errorf("%d steps, the 17th is %+v", len(h.steps), h.steps[17])
	}
}

func TestALongRunKeepsItsWholeLengthInStepsOfOneLength(t *testing.T) {
	t.Parallel()
	const hour = 3600 * livefeed.StepsPerSecond
	var h history
	for i := range hour {
		h.add(raw(i))
		if len(h.steps) > maxSteps {
			t.Fatalf("%d steps after %d", len(h.steps), i+1)
		}
	}
	const length = 4.0 // seconds: half a second, doubled three times
	if n := len(h.steps); n != hour/livefeed.StepsPerSecond/length || h.steps[n-1].Offered != hour {
		t.Fatalf("%d steps, the last after %d of %d arrivals", n, h.steps[n-1].Offered, hour)
	}
	for i, s := range h.steps {
		if s.At != float64(i+1)*length || s.Offered != int64(s.At*livefeed.StepsPerSecond) || s.Tiers[0] < 6 {
			t.Fatalf("step %d is %+v, want one of %v s with its highest level", i, s, length)
		}
	}
}

func TestNoPeakIsLostInALongRun(t *testing.T) {
	t.Parallel()
	const n = 10 * maxSteps
	var h history
	for i := range n {
		h.add(raw(i))
	}
	for i := 50; i < n; i += 100 {
		at := slices.IndexFunc(h.steps, func(s livefeed.Step) bool { return s.At >= raw(i).At })
		s := h.steps[at]
		if s.Oldest.Work != float64(i) || s.Latency.Sojourn == nil || s.Latency.Sojourn.P99 != float64(i) || s.Breaker != "open" {
			t.Fatalf("the peak of step %d is not in %+v", i, s)
		}
	}
}

func TestAReaderThatAsksNowAndThenHasWhatTheHistoryHas(t *testing.T) {
	t.Parallel()
	const seed = 1
	random := rand.New(rand.NewPCG(seed, 0))
	var h history
	var has cursor
	var steps []livefeed.Step
	same := func(a, b livefeed.Step) bool {
		return a.At == b.At && a.Offered == b.Offered && a.Oldest.Work == b.Oldest.Work
	} // what each addition changes
	for i := range 6 * maxSteps {
		h.add(raw(i))
		if random.IntN(50) > 0 {
			continue
		}
		from, update, now := h.stepsSince(has)
		if from > len(steps) || len(update) == 0 {
			t.Fatalf("seed %d: after %d steps %d come from %d on, to a reader that has %d", seed, i+1, len(update), from, len(steps))
		}
		steps, has = append(steps[:from], update...), now
		if !slices.EqualFunc(steps, h.steps, same) {
			t.Fatalf("seed %d: after %d steps the reader has others than the history", seed, i+1)
		}
	}
}

func TestAReaderWithoutNewsGetsNone(t *testing.T) {
	t.Parallel()
	var h history
	h.add(raw(0))
	_, update, has := h.stepsSince(cursor{})
	_, again, _ := h.stepsSince(has)
	if len(update) != 1 || len(again) != 0 {
		t.Errorf("%d steps, then %d; want 1 and none", len(update), len(again))
	}
}

func TestMergeSteps_keepsThePeaksOfClassesAndQueues(t *testing.T) {
	t.Parallel()
	a := livefeed.Step{
		Classes: []livefeed.ClassStep{{Oldest: 9, SojournP99: new(3.0), StormReturns: new(1.0), Applied: new(10.0)}},
		Queues:  []livefeed.QueueStep{{Oldest: new(9.0)}},
	}
	b := livefeed.Step{
		Classes: []livefeed.ClassStep{{Oldest: 1, StormReturns: new(4.0), Applied: new(12.0)}},
		Queues:  []livefeed.QueueStep{{Oldest: new(1.0), Ready: new(5.0)}},
	}
	want := livefeed.Step{
		Classes: []livefeed.ClassStep{{Oldest: 9, SojournP99: new(3.0), StormReturns: new(4.0), Applied: new(12.0)}},
		Queues:  []livefeed.QueueStep{{Oldest: new(9.0), Ready: new(5.0)}},
	}
	if got := mergeSteps(a, b); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
