package latency

import (
	"math/bits"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Summary is what results say of one recorder. All but Count are seconds, each at most 0.1 % above the sample that it
// stands for; so P999 is never above Max. The zero value is no summary: a recorder without samples has none.
type Summary struct {
	Count int64   `json:"count"`
	Min   float64 `json:"min"`
	Mean  float64 `json:"mean"`
	P50   float64 `json:"p50"`
	P90   float64 `json:"p90"`
	P95   float64 `json:"p95"`
	P99   float64 `json:"p99"`
	P999  float64 `json:"p999"`
	Max   float64 `json:"max"`
}

// Summary returns count, mean and quantiles of all samples so far, and false when there are none.
func (r *Recorder) Summary() (Summary, bool) {
	samples := r.snapshot()
	if samples.TotalCount() == 0 {
		return Summary{}, false
	}
	return summarise(samples), true
}

// summarise takes the extremes as quantiles, which the library finds without its slow walk over every count.
func summarise(h *hdrhistogram.Histogram) Summary {
	q := h.ValueAtPercentilesSlice([]float64{0, 50, 90, 95, 99, 99.9, 100})
	return Summary{
		Count: h.TotalCount(),
		Min:   seconds(q[0]),
		Mean:  mean(h),
		P50:   seconds(q[1]),
		P90:   seconds(q[2]),
		P95:   seconds(q[3]),
		P99:   seconds(q[4]),
		P999:  seconds(q[5]),
		Max:   seconds(q[6]),
	}
}

func mean(h *hdrhistogram.Histogram) float64 {
	_, sum := sumUp(h.Export().Counts, 0)
	return sum / float64(h.TotalCount()) / float64(time.Second)
}

func seconds(ns int64) float64 { return time.Duration(ns).Seconds() }

// Recent returns quantiles, shares of 0 to 1 that rise, of the interval under way: of the latest samples, those since the logs
// were last written. It is nil when there are none. The histogram is read where it is, which takes some microseconds, for
// which Record waits.
func (r *Recorder) Recent(shares ...float64) []time.Duration {
	r.lock()
	defer r.mu.Unlock()
	return quantiles(r.active, shares)
}

// Buckets returns how many samples so far are at most as long as each bound, how many there are in all, and their sum: what a
// Prometheus histogram shows. Bounds rise. Edges and sum are exact to the recorder's three digits. Record waits meanwhile, some 40 µs (BenchmarkBuckets).
func (r *Recorder) Buckets(bounds []time.Duration) (atMost []uint64, count uint64, sum time.Duration) {
	r.lock()
	defer r.mu.Unlock()
	counts, from, total := r.total.Counts, 0, 0.0
	add := func(to int) {
		n, sum := sumUp(counts[from:to], from)
		count, total, from = count+n, total+sum, to
	}
	for _, bound := range bounds {
		add(min(len(counts), indexOf(bound)+1))
		atMost = append(atMost, count)
	}
	add(len(counts))
	return atMost, count, time.Duration(total)
}

// subBuckets is half the number of steps between a power of two and the next: 2^11 steps are the least that hold three digits.
const subBuckets = 1 << 10

// indexOf returns which count a duration belongs to, in the layout of HdrHistogram with a unit of 1. The lengths of one count differ by 2^magnitude.
func indexOf(d time.Duration) int {
	magnitude := max(0, bits.Len64(uint64(d))-bits.Len(subBuckets))
	return magnitude*subBuckets + int(d>>magnitude)
}

// sumUp returns how many samples some counts have, the first of which has this index, and the sum of their lengths in nanoseconds. Each sample counts
// as the middle of its count, as in the library. That has iterators, but a scrape each second is a large part of what observing takes.
func sumUp(counts []int64, first int) (samples uint64, sum float64) {
	for i, n := range counts {
		if n == 0 {
			continue
		}
		i += first
		magnitude := max(i/subBuckets-1, 0)
		middle := int64(i-magnitude*subBuckets)<<magnitude + 1<<magnitude/2
		samples += uint64(n)
		sum += float64(n) * float64(middle)
	}
	return samples, sum
}

// Shares returns n durations, shortest first: the samples so far in n equal parts, each part by its mean. What is made of them
// has the mean of the samples. Nil without samples.
func (r *Recorder) Shares(n int) []time.Duration {
	samples := r.snapshot()
	total := samples.TotalCount()
	if total == 0 {
		return nil
	}
	out := make([]time.Duration, n)
	part, room, sum := 0, float64(total)/float64(n), 0.0
	left := room
	for _, bucket := range samples.Distribution() {
		value := float64(bucket.From+bucket.To) / 2
		for count := float64(bucket.Count); count > 0 && part < n; {
			taken := min(count, left)
			sum += taken * value
			count -= taken
			if left -= taken; left <= room*1e-9 { // but for roundings the part is full
				out[part] = time.Duration(sum / room)
				part, left, sum = part+1, room, 0
			}
		}
	}
	if part < n { // the last part lacks a rounding
		out[part] = time.Duration(sum / (room - left))
	}
	return out
}
