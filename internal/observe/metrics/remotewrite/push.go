package remotewrite

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"time"
)

// Pushed counts the samples of a Push.
type Pushed struct {
	Accepted int
	// Skipped counts the samples that were rejected because the receiver already has later samples of the run. The
	// receiver does not say whether it also has the skipped ones.
	Skipped int
}

// Push sends the parts of a finished run that the receiver does not hold, oldest samples first. It
// stops at the first request that is rejected for another reason than its order, or that still fails
// after 15 s of retries.
func (c *Client) Push(ctx context.Context, r *Run, held Held) (p Pushed, err error) {
	for _, gap := range r.gaps(held.times, c.interval) {
		var markers []Sample
		if len(held.times) > 0 && held.QueryErr == nil {
			if markers, err = c.endOpenSeries(ctx, r, gap.times[0]-1); err != nil {
				return p, fmt.Errorf("query the receiver: %w; push again", err)
			}
		}

		for batch := range batches(gap.samples(markers...), c.limits.batchSize) {
			if err := c.pushBatch(ctx, batch, &p); err != nil {
				return p, err
			}
		}
	}
	return p, nil
}

// pushBatch sends a batch. If the receiver rejects it as out of order, pushBatch sends it again, one timestamp at a
// time. A single out-of-order sample makes Prometheus 3 roll back the whole request
// (storage/remote/write_handler.go), including the samples that are new to it.
func (c *Client) pushBatch(ctx context.Context, batch []Sample, p *Pushed) error {
	retryCtx, cancel := context.WithTimeout(ctx, c.limits.retryTimeout)
	_, err := c.write(retryCtx, batch)
	cancel()
	switch {
	case err == nil:
		p.Accepted += len(batch)
	case !errors.Is(err, errOutOfOrder):
		return err
	case batch[0].at == batch[len(batch)-1].at:
		p.Skipped += len(batch)
	default:
		for moment := range batches(slices.Values(batch), 1) { // the smallest batch has all samples of one timestamp
			if err := c.pushBatch(ctx, moment, p); err != nil {
				return err
			}
		}
	}
	return nil
}

// samples yields the samples in order of time. Where a series has no value, or the run is over, a
// stale marker ends it. It starts with first.
func (r *Run) samples(first ...Sample) iter.Seq[Sample] {
	return func(yield func(Sample) bool) {
		for _, s := range first {
			if !yield(s) {
				return
			}
		}

		afterEnd := r.end() + 1 // no series has a value here
		for i, at := range append(slices.Clone(r.times), afterEnd) {
			for _, t := range r.tracks {
				s := Sample{series: t.series, at: at, value: math.Float64frombits(staleBits)}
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

// batches yields slices of at most size samples, or of one timestamp if that has more. A slice is valid until the next.
//
// It never splits the samples of a timestamp, so every batch includes the run's info series. A receiver that cannot be asked,
// got the run live and takes samples only in order then rejects the whole batch, instead of adding the totals that only a stored run has.
func batches(samples iter.Seq[Sample], size int) iter.Seq[[]Sample] {
	return func(yield func([]Sample) bool) {
		var batch []Sample
		complete := 0 // number of samples before the latest timestamp
		for s := range samples {
			if len(batch) > 0 && s.at != batch[len(batch)-1].at {
				complete = len(batch)
			}
			batch = append(batch, s)
			if len(batch) > size && complete > 0 {
				if !yield(batch[:complete]) {
					return
				}
				batch = slices.Delete(batch, 0, complete)
				complete = 0
			}
		}
		if len(batch) > 0 {
			yield(batch)
		}
	}
}

// peakGauges are the gauges whose samples are the peak since the previous one, as in a live run.
var peakGauges = []string{
	"spillway_oldest_age_seconds", "spillway_retry_debt_messages", "spillway_retry_storm_per_second", "spillway_retry_storm_smoothed_per_second",
	"spillway_class_oldest_age_seconds", "spillway_class_retry_storm_smoothed_per_second", "spillway_work_queue_oldest_age_seconds",
}

// thinned returns the run with one row of series.csv per interval. It keeps the start, the last row
// and the end, which has the final values.
func (r *Run) thinned(interval time.Duration) *Run {
	rows := int(interval.Round(time.Second) / time.Second)
	if rows <= 1 {
		return r
	}
	thin := &Run{}
	var kept []int
	for i, at := range r.times {
		if i%rows == 0 || i >= len(r.times)-2 {
			kept = append(kept, i)
			thin.times = append(thin.times, at)
		}
	}
	for _, t := range r.tracks {
		values := thin.addTrack(t.series)
		isPeak := slices.Contains(peakGauges, t.series.name)
		from := 0 // the index after the previous kept one
		for k, i := range kept {
			values[k] = t.values[i]
			if isPeak {
				values[k] = highest(t.values[from : i+1])
			}
			from = i + 1
		}
	}
	return thin
}

// highest returns the highest value that is not NaN, or NaN if there is none.
func highest(values []float64) float64 {
	peak := math.NaN()
	for _, x := range values {
		if math.IsNaN(peak) || x > peak {
			peak = x
		}
	}
	return peak
}
