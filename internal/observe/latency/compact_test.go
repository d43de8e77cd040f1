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

func TestCompact_percentilesAreThoseOfTheSummary(t *testing.T) {
	t.Parallel()
	var c latency.Compact
	if got := c.Percentiles(); got != nil {
		t.Errorf("without samples: %+v", got)
	}

	for i := range 3000 {
		c.Record(time.Duration(i*i) * time.Microsecond)
	}
	got := c.Percentiles()
	want, _ := c.Summary()
	if got.P50 != want.P50 || got.P90 != want.P90 || got.P95 != want.P95 || got.P99 != want.P99 || got.P999 != want.P999 || got.Max != want.Max {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
