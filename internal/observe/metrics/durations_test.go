package metrics_test

import (
	"math"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
)

// TestDurations_classicAndNative records one value for each kind of bucket and finds it in both forms.
func TestDurations_classicAndNative(t *testing.T) {
	t.Parallel()
	m, reg := setup(t)
	for _, d := range []time.Duration{100 * time.Nanosecond, 3 * ms, 3 * ms, 700 * ms, time.Hour} {
		m.latencies.Service.Record(d)
	}
	h := histogram(t, gather(t, reg), "spillway_service_seconds")
	for _, b := range h.GetBucket() {
		want := map[float64]uint64{0.0005: 1, 0.0025: 1, 0.005: 3, 0.5: 3, 1: 4, 60: 4}
		if n, told := want[b.GetUpperBound()]; told && n != b.GetCumulativeCount() {
			t.Errorf("%d samples of at most %v s, want %d", b.GetCumulativeCount(), b.GetUpperBound(), n)
		}
	}
	if h.GetSampleCount() != 5 || h.GetZeroCount() != 1 {
		t.Errorf("%d samples, %d of them below %v s; want 5 and 1", h.GetSampleCount(), h.GetZeroCount(), h.GetZeroThreshold())
	}
	buckets := native(h)
	for seconds, want := range map[float64]int64{0.003: 2, 0.7: 1, 3600: 1} {
		if got := buckets[int(math.Ceil(math.Log2(seconds)*8))]; got != want { // the definition of schema 3
			t.Errorf("%d samples in the native bucket of %v s, want %d; all are %v", got, seconds, want, buckets)
		}
	}
	if len(buckets) != 3 {
		t.Errorf("buckets %v, want three", buckets)
	}
}

func histogram(t *testing.T, families []*dto.MetricFamily, name string) *dto.Histogram {
	t.Helper()
	for _, f := range families {
		if f.GetName() == name {
			return f.GetMetric()[0].GetHistogram()
		}
	}
	t.Fatalf("no %s", name)
	return nil
}

// native decodes the counts by index from spans and deltas.
func native(h *dto.Histogram) map[int]int64 {
	out := map[int]int64{}
	index, next, count := 0, 0, int64(0)
	for _, span := range h.GetPositiveSpan() {
		index += int(span.GetOffset())
		for range span.GetLength() {
			count += h.GetPositiveDelta()[next]
			if count > 0 {
				out[index] = count
			}
			index, next = index+1, next+1
		}
	}
	return out
}
