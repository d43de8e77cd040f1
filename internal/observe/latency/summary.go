package latency

import (
	"math/bits"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"spillway/internal/result"
)

// Summary is a recorder's entry in a result. All fields but Count are in seconds, and at most 0.1 %
// above the true sample; P999 never exceeds Max. A recorder without samples has no summary.
type Summary struct {
	Count int64   `json:"count"`
	Min   float64 `json:"min"`
	Mean  float64 `json:"mean"`
	P1    float64 `json:"p1"`
	P50   float64 `json:"p50"`
	P90   float64 `json:"p90"`
	P95   float64 `json:"p95"`
	P99   float64 `json:"p99"`
	P999  float64 `json:"p999"`
	Max   float64 `json:"max"`
}

// Result converts the values of a Summary method to their form in a result.
func Result(s Summary, ok bool) *result.Latency {
	if !ok {
		return nil
	}
	return &result.Latency{Count: s.Count, Min: s.Min, Mean: s.Mean, P1: &s.P1, P50: s.P50, P90: s.P90, P95: s.P95, P99: s.P99, P999: s.P999, Max: s.Max}
}

// Summary returns count, mean and quantiles of all samples so far, and false when there are none.
func (r *Recorder) Summary() (Summary, bool) { return summaryOf(r.snapshot()) }

func summaryOf(h *hdrhistogram.Histogram) (Summary, bool) {
	if h.TotalCount() == 0 {
		return Summary{}, false
	}
	// Minimum and maximum are read as quantiles, which avoids the library's slow iteration over every count.
	q := h.ValueAtPercentilesSlice([]float64{0, 1, 50, 90, 95, 99, 99.9, 100})
	return Summary{
		Count: h.TotalCount(),
		Min:   seconds(q[0]),
		Mean:  mean(h),
		P1:    seconds(q[1]),
		P50:   seconds(q[2]),
		P90:   seconds(q[3]),
		P95:   seconds(q[4]),
		P99:   seconds(q[5]),
		P999:  seconds(q[6]),
		Max:   seconds(q[7]),
	}, true
}

// Percentiles returns the percentiles from p50 and the maximum so far, or nil without samples. Unlike Summary, it
// copies no histogram, so a run can afford it every second.
func (r *Recorder) Percentiles() *result.Latency {
	r.lockAndFlush()
	defer r.mu.Unlock()
	return percentilesOf(r.total.Counts)
}

func percentilesOf(counts []int64) *result.Latency {
	q := quantilesOf(counts, []float64{0.5, 0.9, 0.95, 0.99, 0.999, 1})
	if q == nil {
		return nil
	}
	return &result.Latency{
		P50: q[0].Seconds(), P90: q[1].Seconds(), P95: q[2].Seconds(), P99: q[3].Seconds(), P999: q[4].Seconds(), Max: q[5].Seconds(),
	}
}

func mean(h *hdrhistogram.Histogram) float64 {
	_, sum := countAndSum(h.Export().Counts, 0)
	return sum / float64(h.TotalCount()) / float64(time.Second)
}

func seconds(ns int64) float64 { return time.Duration(ns).Seconds() }

// Recent returns the quantiles (ascending, 0 to 1) of the samples since the logs were last written,
// or nil if there are none. It reads the histogram in place, which blocks Record for a few
// microseconds.
func (r *Recorder) Recent(qs ...float64) []time.Duration {
	r.lockAndFlush()
	defer r.mu.Unlock()
	return quantiles(r.active, qs)
}

// Buckets returns the data of a Prometheus histogram: the cumulative count at each ascending bound,
// the total count and the sum. Bounds and sum are exact to the recorder's three digits. It blocks
// Record for about 40 µs (BenchmarkBuckets).
func (r *Recorder) Buckets(bounds []time.Duration) (cumulative []uint64, count uint64, sum time.Duration) {
	r.lockAndFlush()
	defer r.mu.Unlock()
	return bucketsOf(r.total.Counts, bounds)
}

func bucketsOf(counts []int64, bounds []time.Duration) (cumulative []uint64, count uint64, sum time.Duration) {
	from := 0
	totalNanos := 0.0
	addUpTo := func(to int) {
		n, nanos := countAndSum(counts[from:to], from)
		count += n
		totalNanos += nanos
		from = to
	}
	for _, bound := range bounds {
		addUpTo(min(len(counts), indexOf(bound)+1))
		cumulative = append(cumulative, count)
	}
	addUpTo(len(counts))
	return cumulative, count, time.Duration(totalNanos)
}

// subBuckets is the number of histogram counts per power of two. Three digits need 2^11 steps, and
// the lower half of those overlaps the previous power of two.
const subBuckets = 1 << 10

// indexOf returns the index of a duration's bucket, in the HdrHistogram layout with a unit of 1 ns. A bucket is
// 2^magnitude ns wide: the first 2,048 buckets are 1 ns wide, the next 1,024 are 2 ns, the next 1,024 4 ns, and so on.
func indexOf(d time.Duration) int {
	magnitude := max(0, bits.Len64(uint64(d))-bits.Len(subBuckets))
	return magnitude*subBuckets + int(d>>magnitude)
}

// rangeOf is the inverse of indexOf: the bucket at index holds the durations in [lower, lower+width).
func rangeOf(index int) (lower, width time.Duration) {
	magnitude := max(index/subBuckets-1, 0)
	return time.Duration(index-magnitude*subBuckets) << magnitude, 1 << magnitude
}

// countAndSum returns the number of samples in a part of a histogram's counts, and their sum in
// nanoseconds. first is the index at which the part starts. As in the library, each sample counts
// as the midpoint of its range. The library's iterators are too slow: with them, one scrape per
// second is a large part of the observation overhead.
func countAndSum(counts []int64, first int) (samples uint64, sum float64) {
	for i, n := range counts {
		if n == 0 {
			continue
		}
		lower, width := rangeOf(first + i)
		middle := lower + width/2
		samples += uint64(n)
		sum += float64(n) * float64(middle)
	}
	return samples, sum
}

// PartMeans splits the sorted samples into n equal parts and returns the mean of each, shortest first.
// The mean of the result equals the mean of the samples. It returns nil without samples.
func (r *Recorder) PartMeans(n int) []time.Duration {
	samples := r.snapshot()
	total := samples.TotalCount()
	if total == 0 {
		return nil
	}
	out := make([]time.Duration, n)
	part := 0
	size := float64(total) / float64(n) // samples per part; a fraction of a sample is possible
	sum := 0.0                          // nanoseconds in the current part
	room := size                        // samples that the current part still lacks
	for _, bucket := range samples.Distribution() {
		value := float64(bucket.From+bucket.To) / 2
		for count := float64(bucket.Count); count > 0 && part < n; {
			taken := min(count, room)
			sum += taken * value
			count -= taken
			room -= taken
			if room <= size*1e-9 { // the part is full, within rounding error
				out[part] = time.Duration(sum / size)
				part++
				room = size
				sum = 0
			}
		}
	}
	if part < n { // rounding left the last part slightly short
		out[part] = time.Duration(sum / (size - room))
	}
	return out
}
