package remotewrite

import (
	"context"
	"iter"
	"math"
	"slices"
)

// Push sends a finished run, oldest samples first, and returns how many the receiver accepted. It
// stops at the first request that is rejected, or that still fails after 15 s of retries.
func (c *Client) Push(ctx context.Context, r *Run) (sent int, err error) {
	for batch := range batches(r.samples(), c.limits.batchSize) {
		retryCtx, cancel := context.WithTimeout(ctx, c.limits.retryTimeout)
		err := c.write(retryCtx, batch)
		cancel()
		if err != nil {
			return sent, err
		}
		sent += len(batch)
	}
	return sent, nil
}

// samples yields the samples in order of time. Where a series has no value, or the run is over, a
// stale marker ends it.
func (r *Run) samples() iter.Seq[Sample] {
	return func(yield func(Sample) bool) {
		for i, at := range append(slices.Clone(r.times), r.times[len(r.times)-1]+1) {
			for _, t := range r.tracks {
				s := Sample{t.series, at, math.Float64frombits(staleBits)}
				if t.has(i) {
					s.value = t.values[i]
				} else if !t.has(i - 1) {
					continue
				}
				if !yield(s) {
					return
				}
			}
		}
	}
}

func (t track) has(i int) bool { return i >= 0 && i < len(t.values) && !math.IsNaN(t.values[i]) }

// batches yields slices of at most size samples. A slice is valid until the next one.
func batches(samples iter.Seq[Sample], size int) iter.Seq[[]Sample] {
	return func(yield func([]Sample) bool) {
		var batch []Sample
		for s := range samples {
			if batch = append(batch, s); len(batch) == size {
				if !yield(batch) {
					return
				}
				batch = batch[:0]
			}
		}
		if len(batch) > 0 {
			yield(batch)
		}
	}
}
