// Package latency records the durations of a run in full HDR histograms, without sampling or
// averages of averages.
//
// A Recorder records durations on the hot path. A Set holds the run's recorders and observes its
// events; its fields define each duration. Logs writes the recorders to HdrHistogram interval logs.
// The package only counts out-of-range samples; its callers decide whether they invalidate a run.
//
// A new latency goes into set.go, internal/result/measures.go and report.go of package monitor.
package latency

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Bounds of a Recorder.
const (
	// Max is the longest duration that is recorded; a longer one is counted in Overflows.
	Max = time.Hour
	// lowest is the histograms' unit. With a unit of 1 ns, durations have three exact digits from 1
	// µs up; a unit of 1 µs would give that only from 1 ms up.
	lowest = int64(time.Nanosecond)
	// digits is the number of significant decimal digits: a reported value is at most 0.1 % above
	// the recorded one.
	digits = 3
)

// Recorder is a histogram of durations with three significant digits from 1 µs to 1 h; shorter ones
// are exact to the nanosecond. It is safe for concurrent use; call NewRecorder.
//
// A sample is first appended to a buffer. Each flush adds the buffer to two histograms: active, which covers the
// current interval of the log, and total, which covers the whole run.
//
// One mutex guards the active histogram, and is normally held only for an append. A sample costs
// about 25 ns (see the benchmark), so even 100,000 samples a second hold the lock 0.25 % of the
// time. A recorder per goroutine would instead cost several 264 KiB count arrays each. Slow
// operations work on a histogram that has been swapped out.
type Recorder struct {
	name string

	mu        *sync.Mutex     // guards the next five fields; acquired after rotateMu; shared by the recorders of one event
	buffered  []time.Duration // samples that are not in the histogram yet
	active    *hdrhistogram.Histogram
	total     *hdrhistogram.Snapshot // all intervals, including the active one; scrapes read it in place
	negatives int64
	overflows int64

	rotateMu     sync.Mutex              // guards the next two fields
	spare        *hdrhistogram.Histogram // an empty histogram that becomes active at the next swap
	encodedEmpty string                  // cached encoding of an empty histogram
}

// NewRecorder returns an empty recorder. name is its key in results, and its log's file name.
func NewRecorder(name string) *Recorder {
	return newRecorder(name, newMutex())
}

// newMutex returns a mutex padded to a cache line. Unpadded mutexes are allocated side by side,
// which causes false sharing.
func newMutex() *sync.Mutex {
	return &new(struct {
		sync.Mutex
		_ [56]byte
	}).Mutex
}

func newRecorder(name string, mu *sync.Mutex) *Recorder {
	return &Recorder{
		name: name, mu: mu,
		buffered: make([]time.Duration, 0, batchSize), active: newHistogram(), total: newHistogram().Export(), spare: newHistogram(),
	}
}

func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(lowest, int64(Max), digits) }

// Name returns the recorder's name.
func (r *Recorder) Name() string { return r.name }

// Record adds one duration, without allocating. A duration that is negative or above Max is counted
// separately instead of being clamped to a value that was never measured.
func (r *Recorder) Record(d time.Duration) {
	r.mu.Lock()
	r.record(d)
	r.mu.Unlock()
}

// batchSize is the number of samples that are buffered before they are added to the histogram. The
// histograms of all recorders do not fit in the CPU cache together with the messages, so batching
// improves locality, though by less than the variation between runs.
const batchSize = 256

// record is Record for a caller that holds the lock.
func (r *Recorder) record(d time.Duration) {
	r.buffered = append(r.buffered, d)
	if len(r.buffered) == batchSize {
		r.flush()
	}
}

// flush adds the buffered samples to the histogram. The caller holds mu.
func (r *Recorder) flush() {
	for _, d := range r.buffered {
		switch {
		case d < 0:
			r.negatives++
		case d > Max || r.active.RecordValue(int64(d)) != nil:
			r.overflows++
		default:
			r.total.Counts[indexOf(d)]++
		}
	}
	r.buffered = r.buffered[:0]
}

// lockAndFlush acquires mu and flushes, so that all samples can be read.
func (r *Recorder) lockAndFlush() {
	r.mu.Lock()
	r.flush()
}

// Negatives returns the number of negative durations, which indicate a clock error or an unexpected
// order of events.
func (r *Recorder) Negatives() int64 {
	r.lockAndFlush()
	defer r.mu.Unlock()
	return r.negatives
}

// Overflows returns how many durations were above Max.
func (r *Recorder) Overflows() int64 {
	r.lockAndFlush()
	defer r.mu.Unlock()
	return r.overflows
}

// WriteInterval closes the interval between the wall times start and end, and writes it as one line to
// the log, even if it is empty. Samples recorded meanwhile belong to the next interval.
func (r *Recorder) WriteInterval(start, end time.Time, log *Log) error {
	r.rotateMu.Lock()
	defer r.rotateMu.Unlock()
	ended := r.swap()
	if ended.TotalCount() > 0 {
		defer ended.Reset()
	}

	line, err := r.line(ended, start, end)
	if err != nil {
		return err
	}
	return log.write(line)
}

// line formats an interval as a log line. Empty histograms are common and cost as much to encode as
// full ones, so their encoding is cached.
func (r *Recorder) line(h *hdrhistogram.Histogram, start, end time.Time) (string, error) {
	encoded := r.encodedEmpty
	if encoded == "" || h.TotalCount() > 0 {
		bytes, err := h.EncodeV2()
		if err != nil {
			return "", fmt.Errorf("encode an interval of %s: %w", r.name, err)
		}
		encoded = string(bytes)
	}
	if h.TotalCount() == 0 {
		r.encodedEmpty = encoded
	}
	return fmt.Sprintf("%.3f,%.3f,%.3f,%s\n", float64(start.UnixMilli())/1e3, float64(end.UnixMilli()-start.UnixMilli())/1e3,
		float64(h.ValueAtPercentile(100))/1e6, encoded), nil
}

// swap activates the spare histogram and returns the previous one. The caller holds rotateMu.
func (r *Recorder) swap() *hdrhistogram.Histogram {
	r.lockAndFlush()
	defer r.mu.Unlock()
	r.active, r.spare = r.spare, r.active
	return r.spare
}

// snapshot returns a copy of all samples.
func (r *Recorder) snapshot() *hdrhistogram.Histogram {
	r.lockAndFlush()
	sum := *r.total
	sum.Counts = slices.Clone(sum.Counts)
	r.mu.Unlock()
	return hdrhistogram.Import(&sum)
}

// Window reads quantiles of the samples that a recorder has received between two calls,
// independently of log rotation. It is not safe for concurrent use.
type Window struct {
	recorder *Recorder
	before   []int64 // the recorder's counts at the last call
	fresh    []int64 // reused buffer for the counts that were added since then
}

// NewWindow returns a window that starts at the recorder's first sample.
func NewWindow(recorder *Recorder) *Window { return &Window{recorder: recorder} }

// Next returns the quantiles (ascending, 0 to 1) of the samples since the last call, or nil if
// there are none.
func (w *Window) Next(quantiles ...float64) []time.Duration {
	w.recorder.lockAndFlush()
	w.fresh = append(w.fresh[:0], w.recorder.total.Counts...)
	w.recorder.mu.Unlock()
	if w.before == nil {
		w.before = make([]int64, len(w.fresh))
	}
	for i, n := range w.fresh {
		w.fresh[i] = n - w.before[i]
		w.before[i] = n
	}
	return quantilesOf(w.fresh, quantiles)
}

// quantilesOf returns quantiles of the samples in counts, or nil if there are none.
func quantilesOf(counts []int64, quantiles []float64) []time.Duration {
	var total int64
	for _, n := range counts {
		total += n
	}
	if total == 0 {
		return nil
	}
	out := make([]time.Duration, len(quantiles))
	bucket := 0
	seen := counts[0] // samples up to and including bucket
	for i, q := range quantiles {
		rank := min(total, max(1, int64(q*float64(total)+0.5)))
		for seen < rank {
			bucket++
			seen += counts[bucket]
		}
		lower, width := rangeOf(bucket)
		out[i] = lower + width - 1 // the longest duration in the bucket
	}
	return out
}
