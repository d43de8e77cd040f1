package sim

import (
	"math"
	"time"

	"spillway/loadgen/arrival"
)

// RunSlice is Run for systems with too many events: it plays about one n-th of the system, with as much less of everything that
// messages share, and returns the outcome of the whole.
//
// This is a fluid approximation. In the limit of many messages a backlog, its age and the flow through tiers do not depend on how
// finely the flow is divided, so one message may stand for n; and unlike an integral over flows, a slice still runs the code of
// production on each. What does depend on it is waiting by chance: a few handlers keep messages waiting at a load at which many do
// not, so short waits come out too long. No more is cut than leaves one handler; Outcome.Slices says how much was.
func RunSlice(c Config, n float64) (*Outcome, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	parts := c.divide(n)
	o, err := Run(c)
	if err != nil {
		return nil, err
	}
	o.multiply(parts)
	return o, nil
}

// divide makes a configuration one of about n equal slices, and returns how many there are: n but for roundings, since workers
// and handlers are whole.
func (c *Config) divide(n float64) (parts float64) {
	if n <= 1 {
		return 1
	}
	if float64(c.Workers) >= n {
		workers := math.Round(float64(c.Workers) / n)
		parts = float64(c.Workers) / workers
		c.Workers = int(workers)
	} else {
		handlers := max(1, math.Round(float64(c.Workers*c.Concurrency)/n))
		parts = float64(c.Workers*c.Concurrency) / handlers
		share := float64(c.Workers) / parts // of one worker
		c.Workers, c.Concurrency = 1, int(handlers)
		c.Prefetch = max(c.Concurrency, int(math.Round(float64(c.Prefetch)*share)))
		c.AckBatch = max(1, int(float64(c.AckBatch)*share))
	}
	if c.Load != nil {
		c.Load = scaledShape{c.Load, parts}
	}
	c.Backlog = int64(math.Ceil(float64(c.Backlog) / parts))
	c.Capacity /= parts
	c.RateLimit /= parts
	if c.Pool > 0 {
		c.Pool = int(math.Ceil(float64(c.Pool) / parts))
	}
	if c.Slots > 0 {
		c.Slots = max(1, int(math.Round(float64(c.Slots)/parts)))
	}
	c.DeadLetter = time.Duration(float64(c.DeadLetter) * parts)
	c.Tokens.Floor /= parts
	if c.Breaker != nil {
		scaled := *c.Breaker
		scaled.MinSamples = int(math.Ceil(float64(scaled.MinSamples) / parts))
		c.Breaker = &scaled
	}
	return parts
}

// scaledShape is a shape whose rate is divided.
type scaledShape struct {
	arrival.Shape

	by float64
}

func (t scaledShape) Rate(at time.Duration) float64     { return t.Shape.Rate(at) / t.by }
func (t scaledShape) Integral(to time.Duration) float64 { return t.Shape.Integral(to) / t.by }
func (t scaledShape) Invert(n float64) time.Duration    { return t.Shape.Invert(n * t.by) }

// multiply turns the outcome of a slice into that of the whole. Events and the histogram stay those that were played.
func (o *Outcome) multiply(parts float64) {
	o.Slices = parts
	times := func(counts ...*int64) {
		for _, n := range counts {
			*n = int64(math.Round(float64(*n) * parts))
		}
	}
	times(&o.Offered, &o.Applied, &o.Refused, &o.Left, &o.Deliveries, &o.Retries)
	for reason, n := range o.Parked {
		times(&n)
		o.Parked[reason] = n
	}
	for i := range o.Steps {
		s := &o.Steps[i]
		times(&s.Arrived, &s.Applied, &s.Ready, &s.Unacked, &s.Waiting)
	}
	o.Arrived.multiply(parts)
	o.Returned.multiply(parts)
}
