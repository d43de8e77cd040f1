package metrics

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"spillway/internal/observe/latency"
)

// latencyHistogram exports a latency.Recorder as a histogram. It reads the recorder at scrape time, so a
// sample costs nothing here. Recording six durations a second time, in Prometheus's own histograms,
// would take half of the CPU time of all metrics.
type latencyHistogram struct {
	recorder bucketSource
	desc     *prometheus.Desc
}

// bucketSource is a latency.Recorder or a latency.Compact.
type bucketSource interface {
	Buckets(bounds []time.Duration) (cumulative []uint64, count uint64, sum time.Duration)
}

func (b *builder) registerLatencies(l *latency.Set) {
	for _, d := range []struct {
		recorder   *latency.Recorder
		name, help string
	}{
		{l.ScheduleLag, "schedule_lag_seconds", "Time from when a message is due to its first write. Excludes the warm-up."},
		{l.Confirm, "confirm_latency_seconds", "Time from a publish to its confirm. Excludes the warm-up."},
		{l.Acceptance, "acceptance_latency_seconds", "Time from when a message is due to its confirm. Excludes the warm-up."},
		{l.RelayLag, "relay_lag_seconds", "Time from writing an outbox row to its confirm. Outbox mode only; excludes the warm-up."},
		{l.Sojourn, "sojourn_seconds", "Time from when a message is due to the commit of its effect or refusal. Excludes the warm-up."},
		{l.Service, "service_seconds", "Time from handler start to COMMIT, for effects and refusals. Excludes the warm-up."},
		{l.DelayError, "delay_error_seconds", "Time by which a retry is delivered later than its tier's delay. Includes the warm-up."},
		{l.Response, "response_seconds", "Time from when an HTTP request is due to the end of its response. Only with request; excludes the warm-up."},
	} {
		if d.recorder != nil {
			b.register(latencyHistogram{d.recorder, newDesc(d.name, d.help)})
		}
	}
}

// Describe implements prometheus.Collector.
func (d latencyHistogram) Describe(to chan<- *prometheus.Desc) { to <- d.desc }

// Collect implements prometheus.Collector. It reads the recorder once, so that the classic and the
// native buckets describe the same samples.
func (d latencyHistogram) Collect(to chan<- prometheus.Metric) {
	atMost, count, sum := d.recorder.Buckets(allBounds)
	native, zeroCount := nativeBuckets(atMost)
	to <- dualHistogram{
		Metric: prometheus.MustNewConstHistogram(d.desc, count, sum.Seconds(), classicBuckets(atMost)),
		native: prometheus.MustNewConstNativeHistogram(d.desc, count, sum.Seconds(), native, nil, zeroCount, nativeSchema,
			nativeBound(nativeLowest).Seconds(), time.Time{}),
	}
}

// Native histograms use schema 3, with a bound at each power of 2^(1/8) seconds. Quantiles are then
// accurate to 9 %, against a factor of 2.5 with the classic buckets.
const (
	nativeSchema  = 3
	nativeLowest  = -160 // 2^(-160/8) s, 0.95 µs: the zero bucket's threshold
	nativeHighest = 95   // 2^(95/8) s, 3,750 s: above latency.Max
)

// nativeBound returns the upper bound of a native bucket.
func nativeBound(index int) time.Duration {
	return time.Duration(math.Exp2(float64(index)/8) * float64(time.Second))
}

// allBounds are the sorted upper bounds of the classic and the native buckets together. classicIndexes
// and nativeIndexes give the position of each classic and each native bound in that list. All three
// are read-only.
var allBounds, classicIndexes, nativeIndexes = bucketLayout()

func bucketLayout() (bounds []time.Duration, classic, native []int) {
	unique := make(map[time.Duration]bool)
	for _, s := range latencyBuckets {
		unique[secondsToDuration(s)] = true
	}
	for i := nativeLowest; i <= nativeHighest; i++ {
		unique[nativeBound(i)] = true
	}
	bounds = slices.Sorted(maps.Keys(unique))
	for _, s := range latencyBuckets {
		classic = append(classic, slices.Index(bounds, secondsToDuration(s)))
	}
	for i := nativeLowest; i <= nativeHighest; i++ {
		native = append(native, slices.Index(bounds, nativeBound(i)))
	}
	return bounds, classic, native
}

func secondsToDuration(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// classicBuckets selects the classic buckets from atMost, which holds the cumulative count for each
// of allBounds.
func classicBuckets(atMost []uint64) map[float64]uint64 {
	buckets := make(map[float64]uint64, len(latencyBuckets))
	for i, s := range latencyBuckets {
		buckets[s] = atMost[classicIndexes[i]]
	}
	return buckets
}

// nativeBuckets returns the non-empty native buckets by index, and the count of the zero bucket.
func nativeBuckets(atMost []uint64) (buckets map[int]int64, zeroCount uint64) {
	buckets = make(map[int]int64)
	for i := 1; i < len(nativeIndexes); i++ {
		if n := atMost[nativeIndexes[i]] - atMost[nativeIndexes[i-1]]; n > 0 {
			buckets[nativeLowest+i] = int64(n)
		}
	}
	return buckets, atMost[nativeIndexes[0]]
}

// dualHistogram is one histogram in both forms: classic buckets, which every Prometheus reads, and
// native buckets for scrapers that request protobuf. The client library offers both forms only for
// samples that it records itself.
type dualHistogram struct {
	prometheus.Metric // classic

	native prometheus.Metric
}

// Write encodes the classic histogram, and adds the native buckets to it.
func (h dualHistogram) Write(out *dto.Metric) error {
	var native dto.Metric
	if err := h.native.Write(&native); err != nil {
		return err
	}
	if err := h.Metric.Write(out); err != nil {
		return err
	}
	n := native.GetHistogram()
	both := out.GetHistogram()
	both.Schema = n.Schema
	both.ZeroThreshold = n.ZeroThreshold
	both.ZeroCount = n.ZeroCount
	both.PositiveSpan = n.PositiveSpan
	both.PositiveDelta = n.PositiveDelta
	return nil
}

// LatencyBuckets returns a copy of the classic bucket bounds of every latency histogram, in
// seconds.
func LatencyBuckets() []float64 { return slices.Clone(latencyBuckets) }
