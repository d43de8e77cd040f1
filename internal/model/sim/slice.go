package sim

import (
	"cmp"
	"math"
	"slices"
	"time"

	"spillway/loadgen/arrival"
)

// RunSlice is like Run for systems with too many events. It simulates about 1/n of the messages, and scales the result
// back up. Result.Slices reports the actual divisor, which is at most the number of handlers.
//
// This is a fluid approximation. With many messages, the backlog, its age and the flow through the
// tiers do not depend on the granularity of the flow, so one message can stand for n. Unlike a pure
// fluid model, a slice still runs production code for each message. Random queueing does depend on
// the size: a few handlers queue at a load at which many do not, so short waits are overestimated.
//
// A slice has fewer workers and handlers, and its share of every limit. What cannot be divided stays whole: a row's
// lock, a batch, a round, a slot, a connection. If that leaves too many events, runStretched removes the rest.
func RunSlice(c Config, n float64) (*Result, error) {
	if err := c.prepare(); err != nil {
		return nil, err
	}
	return runScaledDown(c, min(n, c.largestQueueUnits(math.Inf(1))))
}

// minStretch is the factor below which the events that it would save are not worth its error.
const minStretch = 1.5

// runScaledDown simulates about 1/n of the messages of a prepared configuration.
func runScaledDown(c Config, n float64) (o *Result, err error) {
	parts := c.divisor(n)
	c.scaleDown(parts)

	if stretch := n / parts; stretch > minStretch {
		o, err = runStretched(c, stretch)
	} else {
		o, err = Run(c)
	}
	if err != nil {
		return nil, err
	}

	o.scaleUp(parts)
	return o, nil
}

// minSlicedQuota is the fewest calls per second that a slice keeps of a quota. A smaller bucket refuses random bursts
// that the whole one accepts.
const minSlicedQuota = 200

// divisor returns into how many equal slices, up to about n, the system can be cut. Each must get a whole number of
// units, such as workers or connections. So 12 workers that share 8 connections can be cut into 4 slices, but not into 3.
func (c *Config) divisor(n float64) float64 {
	if c.Quota > 0 {
		n = min(n, c.Quota/minSlicedQuota)
	}
	if hasUnequalWorkers := c.HasHotKey || len(c.WorkerFaults) > 0; n <= 1 || hasUnequalWorkers || c.hasBusyRow() {
		return 1
	}

	whole := c.wholeUnits()
	units := slices.Min(append(whole, c.largestQueueUnits(n)))
	for kept := max(1, math.Round(units/n)); kept < units; kept++ {
		parts := units / kept
		if !slices.ContainsFunc(whole, func(count float64) bool { return isFractional(count / parts) }) {
			return parts
		}
	}
	return 1
}

// isFractional reports whether rounding would change a capacity by more than 2 %.
func isFractional(x float64) bool { return math.Abs(math.Round(x)-x) > 0.02*x }

// wholeUnits returns the numbers of all things of which a slice cannot have a fraction.
func (c *Config) wholeUnits() (counts []float64) {
	for _, shared := range []int{c.WorkSlots, c.Pool} {
		if shared > 0 && shared < c.handlers() {
			counts = append(counts, float64(shared))
		}
	}
	if limit := c.Broker.MaxUnacked; limit > 0 {
		counts = append(counts, float64(limit))
	}

	limitsAClass := slices.ContainsFunc(c.Classes, func(class Class) bool { return class.RateLimit > 0 })
	needsWholeWorkers := c.Batch.Size > 0 || c.Rounds.Enabled || limitsAClass // a part would have smaller batches, rounds or limits
	for _, q := range c.Queues {
		switch {
		case q.Partitions%q.Count != 0: // some queues have one partition more, and a slice keeps their share
			counts = append(counts, float64(greatestCommonDivisor(q.Partitions, q.Count)))
		case !needsWholeWorkers && q.Connections == 0:
		case q.Count > 1:
			counts = append(counts, float64(q.Count))
		default:
			counts = append(counts, float64(q.Workers))
		}
	}
	return counts
}

func greatestCommonDivisor(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// largestQueueUnits returns the workers of the largest Queue, or its handlers if it has fewer than n workers.
func (c *Config) largestQueueUnits(n float64) float64 {
	largest := slices.MaxFunc(c.Queues, func(a, b Queue) int { return a.Handlers() - b.Handlers() })
	if workers := float64(largest.Count * largest.Workers); workers >= n {
		return workers
	}
	return float64(largest.Handlers())
}

// hasBusyRow reports whether the handlers can keep one row locked for a tenth of the time. Every slice would have that
// lock with its whole capacity.
func (c *Config) hasBusyRow() bool {
	if c.RowOf == nil {
		return false
	}

	const samples = 1 << 15
	messagesByRow := map[int]int{}
	most := 0
	for seq := range int64(samples) {
		row := c.RowOf(seq)
		messagesByRow[row]++
		most = max(most, messagesByRow[row])
	}

	transactions := min(c.handlers(), cmp.Or(c.Pool, c.handlers()))
	return most*transactions > samples/10
}

// scaleDown reduces c to one of that many equal slices.
func (c *Config) scaleDown(parts float64) {
	if parts == 1 {
		return
	}

	handlers := c.handlers()
	c.Queues = slices.Clone(c.Queues)
	for i := range c.Queues {
		q := &c.Queues[i]
		workers := q.Count * q.Workers
		q.divide(parts)

		ofWorker := parts * float64(q.Count*q.Workers) / float64(workers) // 1 if the slice has whole workers
		q.thinWorkers(ofWorker, c.Outages)
		if q.Breaker != nil {
			q.Breaker.MinSamples = partOf(q.Breaker.MinSamples, ofWorker)
		}
	}
	for _, shared := range []*int{&c.WorkSlots, &c.Pool} {
		if *shared >= handlers { // no handler waits for one
			*shared = max(c.handlers(), partOf(*shared, parts))
		} else {
			*shared = int(math.Round(float64(*shared) / parts))
		}
	}

	c.divideRates(parts)
	c.Broker.MaxUnacked = int(math.Round(float64(c.Broker.MaxUnacked) / parts))
	c.Quota /= parts
	c.ConfirmWindow /= parts
	if rowOf := c.RowOf; rowOf != nil {
		c.RowOf = func(seq int64) int { return int(float64(rowOf(seq)) / parts) }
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
	q.Partitions = q.Partitions * count / q.Count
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
}

// thinWorkers suits the retry budget and the breaker to workers that get 1/by of their messages. A breaker probes less
// often, since each probe that fails stands for several. That delays no recovery by more than a thirtieth of an outage.
func (q *Queue) thinWorkers(by float64, outages []Outage) {
	q.tokens.Floor /= by
	if q.Breaker == nil {
		return
	}

	longestPause := never
	for _, o := range outages {
		longestPause = min(longestPause, o.For/30)
	}
	q.Breaker = new(*q.Breaker)
	q.Breaker.OpenFor = max(q.Breaker.OpenFor, min(longestPause, time.Duration(by*float64(q.Breaker.OpenFor))))
}

// divideRates divides the load, and the limits on a rate other than the quota.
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
	c.Queues = slices.Clone(c.Queues)
	for i := range c.Queues {
		c.Queues[i].RateLimit /= parts
	}

	c.DeadLetterGap = time.Duration(float64(c.DeadLetterGap) * parts)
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
	o.Slices *= parts
	scale := func(counts ...*int64) {
		for _, n := range counts {
			*n = int64(math.Round(float64(*n) * parts))
		}
	}

	scale(&o.Offered, &o.Applied, &o.Refused, &o.Left, &o.Deliveries, &o.Retries, &o.Timeouts, &o.OverQuota, &o.Overdue, &o.Backlog, &o.BreakerOpens)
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
