package storm

import (
	"sync"
	"time"

	"spillway/internal/event"
)

// retention is how long a bin is kept after it was polled, for events that arrive late from other
// processes.
const retention = 10 * time.Second

// Meter measures, during a run, the rate of returns: messages that come back from a retry delay. It
// uses the same bins as a Recorder. Its memory does not grow with the length of the run. It
// implements event.WorkObserver and is safe for concurrent use.
type Meter struct {
	event.NopWork
	width time.Duration

	mu       sync.Mutex    // guards all below
	counts   map[int64]int // returns by bin
	next     int64         // the first bin that was not polled yet
	changed  int64         // the first bin that has grown since it was polled, or next
	latePeak int           // the highest count among the bins that have grown since they were polled
	peak     Rates         // the highest that Poll has reported
}

// Rates are peak rates of returns, per second.
type Rates struct {
	Smoothed   float64 // the retry storm size; see smoothedPeak
	Unsmoothed float64 // in a single bin
}

// Max returns the higher of each rate.
func (r Rates) Max(other Rates) Rates {
	return Rates{Smoothed: max(r.Smoothed, other.Smoothed), Unsmoothed: max(r.Unsmoothed, other.Unsmoothed)}
}

// NewMeter returns a meter with bins of the given width.
func NewMeter(width time.Duration) *Meter { return &Meter{width: width, counts: map[int64]int{}} }

// Retried counts a return in the bin in which the retry's delay expires.
func (m *Meter) Retried(e event.Retried) {
	bin := int64(max(0, e.At+e.Delay) / m.width)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.counts[bin]++
	if bin < m.next {
		m.latePeak = max(m.latePeak, m.counts[bin])
		m.changed = min(m.changed, bin)
	}
}

// Poll returns the highest rates at the bins that have ended or grown since the last call.
func (m *Meter) Poll(now time.Duration) Rates {
	m.mu.Lock()
	defer m.mu.Unlock()
	end := max(m.next, int64(now/m.width))
	rates := Rates{Smoothed: m.smoothedUntil(end)}
	highest := m.latePeak
	for ; m.next < end; m.next++ {
		highest = max(highest, m.counts[m.next])
		delete(m.counts, m.next-int64(retention/m.width))
	}
	rates.Unsmoothed = float64(highest) / m.width.Seconds()
	m.latePeak = 0
	m.changed = m.next
	m.peak = m.peak.Max(rates)
	return rates
}

// Flush is Poll at the end of a run: it includes the bin that is still open.
func (m *Meter) Flush(end time.Duration) Rates { return m.Poll(end + m.width) }

// smoothedUntil returns the highest smoothed rate at the bins that are new or have changed, and at
// least at the last bin before end. The caller holds mu.
func (m *Meter) smoothedUntil(end int64) float64 {
	if len(m.counts) == 0 {
		return 0
	}
	first := max(min(m.changed, end-1), m.next-int64(retention/m.width))
	history := binsPerSecond(m.width) // the window of the first bin reaches back this far
	bins := make([]int, history+int(end-first))
	for i := range bins {
		bins[i] = m.counts[first+int64(i-history)]
	}
	return smoothedPeak(bins, history, m.width)
}

// Peak returns the highest rates that Poll or Flush has returned.
func (m *Meter) Peak() Rates {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.peak
}
