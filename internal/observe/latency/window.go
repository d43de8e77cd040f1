package latency

import "time"

// Window reads quantiles of the samples that a recorder has received between two calls,
// independently of log rotation. It is not safe for concurrent use.
type Window struct {
	recorder      *Recorder
	before, fresh []int64 // the recorder's counts at the last call; a buffer for the difference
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
	var total int64
	for i, n := range w.fresh {
		w.fresh[i], w.before[i] = n-w.before[i], n
		total += w.fresh[i]
	}
	if total == 0 {
		return nil
	}
	out := make([]time.Duration, len(quantiles))
	i, seen := 0, w.fresh[0]
	for k, q := range quantiles {
		for rank := min(total, max(1, int64(q*float64(total)+0.5))); seen < rank; seen += w.fresh[i] {
			i++
		}
		out[k] = upperBound(i)
	}
	return out
}

// upperBound returns the longest duration that indexOf maps to i.
func upperBound(i int) time.Duration {
	magnitude := max(i/subBuckets-1, 0)
	return time.Duration(i-magnitude*subBuckets+1)<<magnitude - 1
}
