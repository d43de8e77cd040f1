package storm

import (
	"slices"
	"sync"
	"time"

	"spillway/internal/event"
)

// BinWidth returns the width of a bin, given the shortest retry delay of a topology: min(1 s, delay
// / 5), at least a millisecond. Without a delay it is one second.
func BinWidth(shortest time.Duration) time.Duration {
	if shortest <= 0 {
		return time.Second
	}
	return max(time.Millisecond, min(time.Second, shortest/5))
}

// maxBins bounds a series: five and a half hours of 20 ms bins. Later events fall into the last bin.
const maxBins = 1_000_000

// Recorder collects a Series from the events of a run. It implements event.LoadObserver and
// event.WorkObserver and is safe for concurrent use.
type Recorder struct {
	event.NopLoad
	event.NopWork

	arrivals, returns, goodput bins

	mu       sync.Mutex // guards all below
	samples  []Sample
	halvings int // how often the samples were halved; each sample but the last merges 2^halvings original ones
	merged   int // number of samples merged into the last one
}

// NewRecorder returns a recorder with bins of the given width.
func NewRecorder(width time.Duration) *Recorder {
	return &Recorder{arrivals: bins{width: width}, returns: bins{width: width}, goodput: bins{width: time.Second}}
}

// Arrived counts a message in the bin in which it was due.
func (r *Recorder) Arrived(e event.Arrival) { r.arrivals.count(e.Scheduled) }

// Retried counts a return, a message that comes back from a retry tier, in the bin in which its
// delay expires.
func (r *Recorder) Retried(e event.Retried) { r.returns.count(e.At + e.Delay) }

// Handled counts an applied or refused message as goodput.
func (r *Recorder) Handled(e event.Handled) {
	if e.Result == event.Applied || e.Result == event.Refused {
		r.goodput.count(e.Finished)
	}
}

// maxSamples bounds the samples to seven hours at ten a second. A longer run merges neighbouring
// samples (two, then four and so on), keeping the worst values.
const maxSamples = 1 << 18

// Sample adds a sample. Times must not decrease.
func (r *Recorder) Sample(s Sample) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if last := len(r.samples) - 1; last >= 0 && r.merged < 1<<r.halvings {
		r.samples[last] = mergeMax(r.samples[last], s)
		r.merged++
		return
	}
	if len(r.samples) == maxSamples {
		for i := range maxSamples / 2 {
			r.samples[i] = mergeMax(r.samples[2*i], r.samples[2*i+1])
		}
		r.samples = r.samples[:maxSamples/2]
		r.halvings++
	}
	r.samples = append(r.samples, s)
	r.merged = 1
}

// mergeMax merges two samples into their maximums, at the time of the later one.
func mergeMax(a, b Sample) Sample {
	return Sample{At: b.At, Age: max(a.Age, b.Age), Debt: max(a.Debt, b.Debt), Queued: max(a.Queued, b.Queued)}
}

// Series returns a copy of what was collected so far.
func (r *Recorder) Series() Series {
	r.mu.Lock()
	defer r.mu.Unlock()
	return Series{
		Width: r.arrivals.width, Arrivals: r.arrivals.copy(), Returns: r.returns.copy(), Goodput: r.goodput.copy(),
		Samples: slices.Clone(r.samples),
	}
}

// bins counts events by time. Each kind of event has its own lock, so that producer and workers do
// not contend.
type bins struct {
	width time.Duration

	mu     sync.Mutex // guards counts
	counts []int
	_      [64]byte // padding against false sharing
}

func (b *bins) count(at time.Duration) {
	i := int(min(max(0, at/b.width), maxBins-1))
	b.mu.Lock()
	defer b.mu.Unlock()
	if missing := i + 1 - len(b.counts); missing > 0 {
		b.counts = append(b.counts, make([]int, missing)...)
	}
	b.counts[i]++
}

func (b *bins) copy() []int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.counts)
}

// RetryOnRedelivery wraps a Meter or Recorder so that it counts a retry as back from its delay (a return)
// when the message is delivered again. It is for a user's service, whose delays are not known in
// advance.
type RetryOnRedelivery struct{ event.WorkObserver }

// Retried does nothing: Delivered counts the return instead.
func (RetryOnRedelivery) Retried(event.Retried) {}

// Delivered counts a return for every attempt after the first.
func (o RetryOnRedelivery) Delivered(e event.Delivered) {
	if e.Attempt > 1 {
		o.WorkObserver.Retried(event.Retried{Seq: e.Seq, At: e.At})
	}
}
