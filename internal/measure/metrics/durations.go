package metrics

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"spillway/internal/measure/latency"
)

// durations shows a recorder of package latency as a histogram. It is read when somebody asks for the page, so a sample costs
// nothing here: an instrument of its own for each of six durations took half of what all metrics take.
type durations struct {
	recorder *latency.Recorder
	desc     *prometheus.Desc
}

func (b *builder) latencies(l *latency.Set) {
	for _, d := range []struct {
		recorder   *latency.Recorder
		name, help string
	}{
		{l.ScheduleLag, "schedule_lag_seconds", "Time from the due instant to the first write of a message. Measured part only."},
		{l.Confirm, "confirm_latency_seconds", "Time from a publish to its own confirm. Measured part only."},
		{l.Acceptance, "acceptance_latency_seconds", "Time from the due instant to the confirm. Measured part only."},
		{l.RelayLag, "relay_lag_seconds", "Time from the outbox row to the confirm. Measured part only, and only with an outbox."},
		{l.Sojourn, "sojourn_seconds", "Time from the due instant to the commit of an effect or refusal. Measured part only."},
		{l.Service, "service_seconds", "Time from handler start to COMMIT, of effects and refusals. Measured part only."},
		{l.DelayError, "delay_error_seconds", "How late a retry returns, compared with its tier's delay. Warm-up included."},
	} {
		b.register(durations{d.recorder, describe(d.name, d.help)})
	}
}

// Describe implements prometheus.Collector.
func (d durations) Describe(to chan<- *prometheus.Desc) { to <- d.desc }

// Collect implements prometheus.Collector. The recorder is read once, so that both forms tell of the same samples.
func (d durations) Collect(to chan<- prometheus.Metric) {
	atMost, count, sum := d.recorder.Buckets(edges)
	native, lowest := nativeBuckets(atMost)
	to <- dualHistogram{
		Metric: prometheus.MustNewConstHistogram(d.desc, count, sum.Seconds(), classicBuckets(atMost)),
		native: prometheus.MustNewConstNativeHistogram(d.desc, count, sum.Seconds(), native, nil, lowest, nativeSchema,
			nativeEdge(nativeLowest).Seconds(), time.Time{}),
	}
}

// Native histograms have an edge at each power of 2^(1/8) seconds, which is schema 3: a quantile is then known to 9 %, where
// the classic buckets know it to a factor of 2.5.
const (
	nativeSchema  = 3
	nativeLowest  = -160 // 2^(-160/8) s, 0.95 µs: what is shorter falls into one bucket
	nativeHighest = 95   // 2^(95/8) s, 3,750 s: above latency.Max
)

// nativeEdge returns the upper end of the native bucket with an index.
func nativeEdge(index int) time.Duration {
	return time.Duration(math.Exp2(float64(index)/8) * float64(time.Second))
}

// edges are the upper ends of all buckets in their order, and where among them those of each form are. They are never
// changed.
var edges, classicAt, nativeAt = layout()

func layout() (all []time.Duration, classic, native []int) {
	known := make(map[time.Duration]bool)
	for _, s := range latencyBuckets {
		known[inSeconds(s)] = true
	}
	for i := nativeLowest; i <= nativeHighest; i++ {
		known[nativeEdge(i)] = true
	}
	all = slices.Sorted(maps.Keys(known))
	for _, s := range latencyBuckets {
		classic = append(classic, slices.Index(all, inSeconds(s)))
	}
	for i := nativeLowest; i <= nativeHighest; i++ {
		native = append(native, slices.Index(all, nativeEdge(i)))
	}
	return all, classic, native
}

func inSeconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// classicBuckets takes the cumulative buckets by upper bound out of the counts at all edges.
func classicBuckets(atMost []uint64) map[float64]uint64 {
	buckets := make(map[float64]uint64, len(latencyBuckets))
	for i, s := range latencyBuckets {
		buckets[s] = atMost[classicAt[i]]
	}
	return buckets
}

// nativeBuckets returns what lies between one native edge and the next, by index, where there is something, and what lies
// below the lowest.
func nativeBuckets(atMost []uint64) (buckets map[int]int64, lowest uint64) {
	buckets = make(map[int]int64)
	for i := 1; i < len(nativeAt); i++ {
		if n := atMost[nativeAt[i]] - atMost[nativeAt[i-1]]; n > 0 {
			buckets[nativeLowest+i] = int64(n)
		}
	}
	return buckets, atMost[nativeAt[0]]
}

// dualHistogram is one histogram in both forms: classic buckets, which every Prometheus reads, and native ones beside them for
// those that ask for protobuf. The client library makes both from samples of its own only.
type dualHistogram struct {
	prometheus.Metric // classic

	native prometheus.Metric
}

// Write implements prometheus.Metric.
func (t dualHistogram) Write(out *dto.Metric) error {
	var native dto.Metric
	if err := t.native.Write(&native); err != nil {
		return err
	}
	if err := t.Metric.Write(out); err != nil {
		return err
	}
	n, both := native.GetHistogram(), out.GetHistogram()
	both.Schema, both.ZeroThreshold, both.ZeroCount = n.Schema, n.ZeroThreshold, n.ZeroCount
	both.PositiveSpan, both.PositiveDelta = n.PositiveSpan, n.PositiveDelta
	return nil
}
