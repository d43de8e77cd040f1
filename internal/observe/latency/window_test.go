package latency

import (
	"slices"
	"testing"
	"time"
)

func TestWindowMatchesHistogramOfNewSamples(t *testing.T) {
	t.Parallel()
	all := NewRecorder("all")
	w := NewWindow(all)
	for _, unit := range []time.Duration{time.Second, time.Nanosecond, 37 * time.Microsecond} {
		only := NewRecorder("only")
		for i := range 1000 {
			all.Record(time.Duration(i) * unit)
			only.Record(time.Duration(i) * unit)
		}
		if got, want := w.Next(0.5, 0.99, 1), only.Recent(0.5, 0.99, 1); !slices.Equal(got, want) {
			t.Errorf("unit %v: quantiles = %v, want %v", unit, got, want)
		}
		if got := w.Next(0.5); got != nil {
			t.Errorf("quantiles without new samples = %v, want nil", got)
		}
	}
}
