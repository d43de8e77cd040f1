package sim

import (
	"math"
	"slices"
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
	if err := c.prepare(); err != nil {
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
	units := c.divisibleUnits(n)
	parts = units / max(1, math.Round(units/n))
	for i := range c.Queues {
		c.Queues[i].divide(parts)
	}
	c.divideRates(parts)
	if c.Pool > 0 {
		c.Pool = partOf(c.Pool, parts)
	}
	if c.WorkSlots > 0 {
		c.WorkSlots = max(1, int(math.Round(float64(c.WorkSlots)/parts)))
	}
	if rowOf := c.RowOf; rowOf != nil {
		c.RowOf = func(seq int64) int { return int(float64(rowOf(seq)) / parts) }
	}
	return parts
}

// divisibleUnits returns the number of what a slice of about 1/n must divide exactly. That is the slots or connections
// which limit the handlers' work, or else the workers or handlers of the largest Queue.
func (c *Config) divisibleUnits(n float64) float64 {
	shared := c.handlers()
	if c.WorkSlots > 0 {
		shared = min(shared, c.WorkSlots)
	}
	if c.Pool > 0 && c.RowOf != nil {
		shared = min(shared, c.Pool)
	}
	largest := slices.MaxFunc(c.Queues, func(a, b Queue) int { return a.Handlers() - b.Handlers() })
	switch workers := float64(largest.Count * largest.Workers); {
	case shared < c.handlers():
		return float64(shared)
	case workers >= n:
		return workers
	default:
		return float64(largest.Handlers())
	}
}

// roundingError is the relative error up to which a quotient counts as a whole number.
const roundingError = 1e-9

// partOf returns n / parts, rounded up.
func partOf(n int, parts float64) int {
	return int(math.Ceil(float64(n) / parts * (1 - roundingError)))
}

// divide keeps 1/parts of the capacity. It removes queues first, then workers, and then handlers.
func (q *Queue) divide(parts float64) {
	handlers := q.Handlers()
	count := partOf(q.Count, parts)
	left := parts * float64(count) / float64(q.Count) // the divisor for each remaining queue
	q.Count = count
	if share := float64(q.Workers) / left; share >= 1-roundingError { // the slice as a number of workers
		q.Workers = partOf(q.Workers, left)
	} else {
		q.Concurrency = partOf(q.Workers*q.Concurrency, left)
		q.Workers = 1
		q.Prefetch = max(q.Concurrency, int(math.Round(float64(q.Prefetch)*share)))
		q.AckBatch = max(1, int(float64(q.AckBatch)*share))
	}
	if rest := parts*float64(q.Handlers())/float64(handlers) - 1; rest > roundingError {
		q.rest = rest
	}
	if q.Breaker != nil {
		q.Breaker = new(*q.Breaker)
		q.Breaker.MinSamples = partOf(q.Breaker.MinSamples, parts)
	}
}

// divideRates divides the load, and every limit on a rate.
func (c *Config) divideRates(parts float64) {
	if c.Load != nil {
		c.Load = scaledShape{c.Load, parts}
	}
	c.Backlog = int64(math.Ceil(float64(c.Backlog) / parts))
	if classOf := c.ClassOf; classOf != nil {
		c.ClassOf = func(seq int64) int { return classOf(int64(float64(seq) * parts)) }
	}
	c.Capacity /= parts
	c.RateLimit /= parts
	c.Quota /= parts
	for i := range c.Queues {
		c.Queues[i].RateLimit /= parts
	}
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
	scale(&o.Offered, &o.Applied, &o.Refused, &o.Left, &o.Deliveries, &o.Retries, &o.Timeouts, &o.OverQuota, &o.Backlog)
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
	for _, class := range o.Classes {
		class.scaleUp(parts)
	}
}
