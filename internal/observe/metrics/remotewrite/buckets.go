package remotewrite

import (
	"math"
	"slices"

	dto "github.com/prometheus/client_model/go"

	"spillway/internal/observe/metrics"
)

// fineHistogram is the histogram that is sent with more buckets than a scrape has. It is one of the
// four headline measures, and with the classic buckets alone its quantiles would be accurate only
// to a factor of 2.5.
const fineHistogram = "spillway_confirm_latency_seconds"

// fineBounds are the bucket bounds of fineHistogram, in seconds: the classic bounds, and the powers
// of 2^(1/4) from 0.12 ms to 32 s, which are 19 % apart. Those powers are also bounds of native
// buckets, so their counts can be taken exactly from a live run's native histogram.
var fineBounds = func() []float64 {
	bounds := metrics.LatencyBuckets()
	for i := -13 * 4; i <= 5*4; i++ {
		bounds = append(bounds, math.Exp2(float64(i)/4))
	}
	slices.Sort(bounds)
	return slices.Compact(bounds)
}()

// latencyBounds returns the upper bounds of a latency histogram's buckets.
func latencyBounds(metric string) []float64 {
	if metric == fineHistogram {
		return fineBounds
	}
	return metrics.LatencyBuckets()
}

// bucket is a cumulative count.
type bucket struct {
	bound float64
	count uint64
}

// bucketsOf returns the finite buckets of a live histogram: its classic buckets and, for fineHistogram, one for each
// further bound in fineBounds, with its count taken from the native buckets.
func bucketsOf(metric string, h *dto.Histogram) (buckets []bucket) {
	for _, b := range h.GetBucket() {
		if !math.IsInf(b.GetUpperBound(), 1) {
			buckets = append(buckets, bucket{b.GetUpperBound(), b.GetCumulativeCount()})
		}
	}
	if metric != fineHistogram || h.Schema == nil {
		return buckets
	}
	native := nativeBuckets(h)
	count := h.GetZeroCount()
	for _, bound := range fineBounds {
		for len(native) > 0 && native[0].bound <= bound {
			count = native[0].count
			native = native[1:]
		}
		if !slices.ContainsFunc(buckets, func(b bucket) bool { return b.bound == bound }) {
			buckets = append(buckets, bucket{bound, count})
		}
	}
	return buckets
}

// nativeBuckets decodes a native histogram into cumulative buckets. A span is a run of consecutive buckets, at an
// offset from the previous span. A delta is the difference between a bucket's count and that of the previous bucket.
// A bucket's upper bound is 2^(index / 2^schema) seconds.
func nativeBuckets(h *dto.Histogram) (buckets []bucket) {
	deltas := h.GetPositiveDelta()
	total := h.GetZeroCount()
	var index, count int64
	for _, span := range h.GetPositiveSpan() {
		index += int64(span.GetOffset())
		for range span.GetLength() {
			count += deltas[len(buckets)]
			total += uint64(count)
			buckets = append(buckets, bucket{math.Exp2(math.Ldexp(float64(index), -int(h.GetSchema()))), total})
			index++
		}
	}
	return buckets
}
