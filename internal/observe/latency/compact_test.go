package latency_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"spillway/internal/observe/latency"
)

func TestCompact_agreesWithRecorder(t *testing.T) {
	t.Parallel()
	var compact latency.Compact
	recorder := latency.NewRecorder("all")
	window := latency.NewWindow(recorder)
	source := rand.New(rand.NewPCG(1, 2))
	for range 3 {
		for _, d := range []time.Duration{-1, 0, latency.Max, latency.Max + 1} {
			compact.Record(d)
			recorder.Record(d)
		}
		for range 1000 {
			d := time.Duration(source.Int64N(1 << source.IntN(41)))
			compact.Record(d)
			recorder.Record(d)
		}
		if got, want := compact.Next(0.5, 0.99), window.Next(0.5, 0.99); !slices.Equal(got, want) {
			t.Errorf("recent quantiles %v, want %v", got, want)
		}
	}
	got, _ := compact.Summary()
	if want, _ := recorder.Summary(); got != want || compact.Next(0.5) != nil {
		t.Errorf("summary %+v, want %+v", got, want)
	}
}
