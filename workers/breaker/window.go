package breaker

import "time"

// buckets is the number of buckets per window. With ten, the breaker opens at most a tenth of the
// window late, and summing them on every failure is cheap.
const buckets = 10

// window counts results over a sliding time window.
type window struct {
	width time.Duration // width of one bucket, above 0
	ring  [buckets]bucket
}

// bucket counts the results of one interval. number is the interval's start divided by the width,
// and identifies stale buckets in the ring.
type bucket struct {
	number              int64
	successes, failures int
}

func newWindow(length time.Duration) window { return window{width: max(length/buckets, 1)} }

func (w *window) add(now time.Duration, success bool) {
	number := int64(now / w.width)
	b := &w.ring[uint64(number)%buckets]
	if b.number != number {
		*b = bucket{number: number}
	}

	if success {
		b.successes++
	} else {
		b.failures++
	}

	w.forget(number)
}

// forget resets the buckets outside the window that ends with bucket last.
func (w *window) forget(last int64) {
	for i := range w.ring {
		if w.ring[i].number <= last-buckets {
			w.ring[i] = bucket{number: last}
		}
	}
}

// failing reports whether the window has enough results and has reached the failure ratio. It must
// be called directly after add, which removes the stale buckets.
func (w *window) failing(s Settings) bool {
	results := 0
	failures := 0
	for _, b := range w.ring {
		results += b.successes + b.failures
		failures += b.failures
	}
	return results >= s.MinSamples && float64(failures) >= s.FailureRatio*float64(results)
}
