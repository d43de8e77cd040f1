package latency_test

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/observe/latency"
	"spillway/internal/testutil/must"
)

func TestBuckets_cumulative(t *testing.T) {
	t.Parallel()
	r := latency.NewRecorder("x")
	bounds := []time.Duration{time.Millisecond, 10 * time.Millisecond, time.Second}
	if atMost, count, sum := r.Buckets(bounds); !slices.Equal(atMost, []uint64{0, 0, 0}) || count != 0 || sum != 0 {
		t.Errorf("an empty recorder has %v, %d, %v", atMost, count, sum)
	}
	for _, d := range []time.Duration{500 * time.Microsecond, 2 * time.Millisecond, 3 * time.Millisecond, 20 * time.Millisecond} {
		r.Record(d)
	}
	must.Do(t, r.WriteInterval(time.Now(), time.Now(), openLog(t, r))) // samples of finished intervals count too
	r.Record(2 * time.Second)
	atMost, count, sum := r.Buckets(bounds)
	if !slices.Equal(atMost, []uint64{1, 3, 4}) || count != 5 {
		t.Errorf("%v of %d, want 1, 3 and 4 of 5", atMost, count)
	}
	if want := 2025500 * time.Microsecond; (sum - want).Abs() > want/1000 {
		t.Errorf("sum %v, want %v", sum, want)
	}
}

// TestBuckets_fullRange records about 90 durations, each in its own bucket.
func TestBuckets_fullRange(t *testing.T) {
	t.Parallel()
	r := latency.NewRecorder("x")
	var bounds []time.Duration
	var want []uint64
	var total time.Duration
	for d := 4.0; d < float64(latency.Max); d *= 1.37 {
		r.Record(time.Duration(d))
		total += time.Duration(d)
		bounds = append(bounds, time.Duration(d*1.002)) // a recorded value is at most 0.1 % too high
		want = append(want, uint64(len(want)+1))
	}
	atMost, count, sum := r.Buckets(bounds)
	if !slices.Equal(atMost, want) || count != uint64(len(want)) {
		t.Errorf("%d samples in buckets %v, want %v", count, atMost, want)
	}
	if (sum - total).Abs() > total/1000 {
		t.Errorf("sum %v, want %v", sum, total)
	}
}

func BenchmarkBuckets(b *testing.B) {
	r := latency.NewRecorder("x")
	for i := range 100_000 {
		r.Record(time.Duration(i) * 10 * time.Microsecond)
	}
	bounds := []time.Duration{time.Millisecond, 10 * time.Millisecond, time.Second}
	for b.Loop() {
		r.Buckets(bounds)
	}
}

func TestShares_preserveMean(t *testing.T) {
	t.Parallel()
	r := latency.NewRecorder("service")
	if got := r.PartMeans(4); got != nil {
		t.Errorf("shares of nothing are %v", got)
	}
	for i := 1; i <= 10; i++ {
		r.Record(time.Duration(i) * time.Millisecond)
	}
	want := []float64{(1 + 2 + 0.5*3) / 2.5, (0.5*3 + 4 + 5) / 2.5, (6 + 7 + 0.5*8) / 2.5, (0.5*8 + 9 + 10) / 2.5}
	for i, got := range r.PartMeans(4) {
		if ms := got.Seconds() * 1e3; ms < want[i]*0.999 || ms > want[i]*1.001 {
			t.Errorf("share %d is %v ms, want %v", i, ms, want[i])
		}
	}
}
