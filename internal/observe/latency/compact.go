package latency

import (
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"spillway/internal/result"
)

// Compact has the buckets of a Recorder, but takes memory only for the powers of two that it meets: about 80 KiB instead
// of 800. It writes no log. The zero value is empty, and it is safe for concurrent use.
type Compact struct {
	mu            sync.Mutex // guards all below
	total, recent pages
}

// pages holds counts by indexOf. No run has 2^32 messages.
type pages [numPages]*[subBuckets]uint32

// numPages covers the durations up to Max.
const numPages = 33

func (p *pages) add(index int) {
	page := &p[index/subBuckets]
	if *page == nil {
		*page = new([subBuckets]uint32)
	}
	(*page)[index%subBuckets]++
}

// Record adds a duration, unless it is out of range. The Recorder of all messages counts those.
func (c *Compact) Record(d time.Duration) {
	if d < 0 || d > Max {
		return
	}
	index := indexOf(d)
	c.mu.Lock()
	c.total.add(index)
	c.recent.add(index)
	c.mu.Unlock()
}

// scratch is the one buffer into which any Compact is expanded while it is read.
var scratch struct {
	sync.Mutex
	counts [numPages * subBuckets]int64
}

// read passes the counts of c.total or c.recent to f, which must not keep them. It empties c.recent.
func (c *Compact) read(p *pages, f func(counts []int64)) {
	scratch.Lock()
	defer scratch.Unlock()
	clear(scratch.counts[:])
	c.mu.Lock()
	for i, page := range p {
		if page == nil {
			continue
		}
		for k, n := range page {
			scratch.counts[i*subBuckets+k] = int64(n)
		}
		if p == &c.recent {
			clear(page[:])
		}
	}
	c.mu.Unlock()
	f(scratch.counts[:])
}

// Summary is Recorder.Summary.
func (c *Compact) Summary() (s Summary, ok bool) {
	c.read(&c.total, func(counts []int64) {
		s, ok = summaryOf(hdrhistogram.Import(&hdrhistogram.Snapshot{
			LowestTrackableValue: lowest, HighestTrackableValue: int64(Max), SignificantFigures: digits, Counts: counts,
		}))
	})
	return s, ok
}

// Percentiles is Recorder.Percentiles.
func (c *Compact) Percentiles() (l *result.Latency) {
	c.read(&c.total, func(counts []int64) { l = percentilesOf(counts) })
	return l
}

// Quantiles is Recorder.Quantiles.
func (c *Compact) Quantiles(qs []float64) (values []time.Duration) {
	c.read(&c.total, func(counts []int64) { values = quantilesOf(counts, qs) })
	return values
}

// Buckets is Recorder.Buckets.
func (c *Compact) Buckets(bounds []time.Duration) (cumulative []uint64, count uint64, sum time.Duration) {
	c.read(&c.total, func(counts []int64) { cumulative, count, sum = bucketsOf(counts, bounds) })
	return cumulative, count, sum
}

// Next is Window.Next.
func (c *Compact) Next(quantiles ...float64) (values []time.Duration) {
	c.read(&c.recent, func(counts []int64) { values = quantilesOf(counts, quantiles) })
	return values
}
