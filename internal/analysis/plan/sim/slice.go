package sim

import (
	"math"
	"time"

	"spillway/loadgen/arrival"
)

// RunSlice is like Run for systems with too many events. It simulates about 1/n of the system, with
// all shared resources scaled down to match, and scales the result back up.
//
// This is a fluid approximation. With many messages, the backlog, its age and the flow through the
// tiers do not depend on the granularity of the flow, so one message can stand for n. Unlike a pure
// fluid model, a slice still runs production code for each message. Random queueing does depend on
// the size: a few handlers queue at a load at which many do not, so short waits are overestimated.
// At least one handler is kept, and Result.Slices reports the actual divisor.
func RunSlice(c Config, n float64) (*Result, error) {
	if err := c.validate(); err != nil {
		return nil, err
	}
	parts := c.scaleDown(n)
	o, err := Run(c)
	if err != nil {
		return nil, err
	}
	o.scaleUp(parts)
	return o, nil
}

// scaleDown reduces c to one of about n equal slices and returns the actual divisor, which differs
// from n because workers and handlers are integers.
func (c *Config) scaleDown(n float64) (parts float64) {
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
		share := float64(c.Workers) / parts // the slice as a fraction of one worker
		c.Workers = 1
		c.Concurrency = int(handlers)
		c.Prefetch = max(c.Concurrency, int(math.Round(float64(c.Prefetch)*share)))
		c.AckBatch = max(1, int(float64(c.AckBatch)*share))
	}
	c.divideRates(parts)
	if c.Pool > 0 {
		c.Pool = int(math.Ceil(float64(c.Pool) / parts))
	}
	if c.WorkSlots > 0 {
		c.WorkSlots = max(1, int(math.Round(float64(c.WorkSlots)/parts)))
	}
	if c.Breaker != nil {
		scaled := *c.Breaker
		scaled.MinSamples = int(math.Ceil(float64(scaled.MinSamples) / parts))
		c.Breaker = &scaled
	}
	return parts
}

// divideRates divides the load, and every limit on a rate.
func (c *Config) divideRates(parts float64) {
	if c.Load != nil {
		c.Load = scaledShape{c.Load, parts}
	}
	c.Backlog = int64(math.Ceil(float64(c.Backlog) / parts))
	c.Capacity /= parts
	c.RateLimit /= parts
	c.DeadLetterGap = time.Duration(float64(c.DeadLetterGap) * parts)
	c.Tokens.Floor /= parts
}

// scaledShape is a shape whose rate is divided by a factor.
type scaledShape struct {
	arrival.Shape

	by float64
}

func (s scaledShape) Rate(at time.Duration) float64     { return s.Shape.Rate(at) / s.by }
func (s scaledShape) Integral(to time.Duration) float64 { return s.Shape.Integral(to) / s.by }
func (s scaledShape) Invert(n float64) time.Duration    { return s.Shape.Invert(n * s.by) }

// scaleUp scales the result of a slice to the full system. Events and the histogram are not
// scaled.
func (o *Result) scaleUp(parts float64) {
	o.Slices = parts
	scale := func(counts ...*int64) {
		for _, n := range counts {
			*n = int64(math.Round(float64(*n) * parts))
		}
	}
	scale(&o.Offered, &o.Applied, &o.Refused, &o.Left, &o.Deliveries, &o.Retries, &o.Timeouts)
	for reason, n := range o.Parked {
		scale(&n)
		o.Parked[reason] = n
	}
	for delay, n := range o.MostWaiting {
		scale(&n)
		o.MostWaiting[delay] = n
	}
	for i := range o.Steps {
		s := &o.Steps[i]
		scale(&s.Arrived, &s.Applied, &s.Ready, &s.Unacked, &s.Waiting)
	}
	o.Arrived.multiply(parts)
	o.Returned.multiply(parts)
}
