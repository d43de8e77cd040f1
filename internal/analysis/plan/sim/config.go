// Package sim plays the path under test through on a virtual clock: arrivals, a work queue, workers that handle, fail and
// retry, tiers that give messages back, a database that goes away.
//
// What decides is the code of production, called with virtual instants: when messages are due (loadgen/arrival), what becomes
// of a failure (workers/retry), when nobody may start (workers/breaker), which attempts fail (workers/service). What the
// package adds is the surroundings: how long handlers take, how the broker deals messages out, and how fast it gives them back.
// It is pure and single-threaded. The same Config gives the same Outcome, byte for byte on one processor architecture.
//
// Formulas alone do not show how retries and a breaker affect each other, and a separate model would drift away from the code. The price:
// the code that decides must have no clock and no I/O.
//
// Invariant: every message that arrives is applied, refused, parked or left, once.
package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"spillway/loadgen/arrival"
	"spillway/workers/breaker"
	"spillway/workers/retry"
	"spillway/workers/service"
)

// ReturnMode says how a message that is to be tried again comes back to the work queue.
type ReturnMode uint8

// Ways back.
const (
	// ByTier: a copy waits in a queue of its route, whose broker dead-letters it at a bounded rate.
	ByTier ReturnMode = iota
	// BySharedQueue: all copies wait in one queue, each behind the one before it.
	BySharedQueue
	// ByBroker: the broker holds each back by itself.
	ByBroker
	// AtOnce: it is the next to be delivered.
	AtOnce
	// AfterSleep: its handler holds it for the delay, then as AtOnce.
	AfterSleep
)

// Config is one system and what happens to it. Durations are offsets from the first instant of the load.
type Config struct {
	Seed     uint64        // of arrivals, handlers' work and failures: those of a run with this seed
	Turn     uint64        // tells runs of one seed apart: in each, servers take another time, and retries have another jitter
	Load     arrival.Shape // nil is no arrivals
	Arrivals string        // arrival.Constant or arrival.Poisson
	Warmup   time.Duration // messages that are due before it are not in Outcome.Sojourn
	Backlog  int64         // messages in the work queue at the start, due at 0

	Workers     int
	Prefetch    int           // deliveries that a worker may hold unacked
	Concurrency int           // handlers of a worker
	AckBatch    int           // acks that a worker gathers before it sends them
	AckInterval time.Duration // after which it sends what it has; 0 is at once
	RoundTrip   time.Duration // from an ack to the next delivery
	Publish     time.Duration // from when a message is due until it is in the work queue

	RateLimit float64 // handler starts per second, for all workers; 0 is no limit
	Pool      int     // database connections, for all workers; 0 is one for each handler

	Work     service.Time   // what a handler does before its transaction
	Slots    int            // calls of that work at once, for all workers; 0 has no bound
	Timeout  time.Duration  // after which a handler gives the work up; 0 is none
	Service  Times          // what a handler takes after that with the database
	Failing  Times          // and without, until the copy of its message is confirmed
	Capacity float64        // commits per second that the database, or the machine, gets through for all workers; 0 is no bound
	Stalls   Stalls         // of broker and database together
	Fail     service.Shares // Dies is not played: it ends by the broker's delivery limit
	Outages  []Outage       // in order, apart from each other

	Budget     retry.Budget
	Tokens     retry.TokenSettings
	Breaker    *breaker.Settings // nil is none
	Return     ReturnMode
	DeadLetter time.Duration // between two messages that leave one tier queue, at least; see queueing.DeadLetterCeiling

	Drain time.Duration // how long after the load the rest may take
	Step  time.Duration // of the outcome's series, above 0: somebody looks once in each
	Bin   time.Duration // in which arrivals and returns are counted; 0 is Step
}

// Outage is a time in which the database refuses every connection; with Fail, one in which handlers fail by these shares instead.
type Outage struct {
	From, For time.Duration
	Fail      service.Shares
}

// ErrConfig is wrapped by the errors of Run.
var ErrConfig = errors.New("cannot be simulated")

// Bounds of what an event can name.
const (
	maxWorkers  = 1 << 24
	maxPrefetch = 1 << 16
	maxHandlers = 1 << 28
)

func bad(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrConfig}, args...)...)
}

func (c *Config) check() error {
	switch {
	case c.Workers < 1 || c.Workers > maxWorkers:
		return bad("%d workers", c.Workers)
	case c.Prefetch < 1 || c.Prefetch > maxPrefetch:
		return bad("a prefetch of %d", c.Prefetch)
	case c.Concurrency < 1 || c.Workers*c.Concurrency > maxHandlers:
		return bad("%d handlers for each of %d workers", c.Concurrency, c.Workers)
	case c.AckBatch > c.Prefetch:
		return bad("acks gathered by %d under a prefetch of %d", c.AckBatch, c.Prefetch)
	case c.AckInterval <= 0 && c.AckBatch > 1:
		return bad("acks that are gathered and never sent")
	case !(c.Capacity >= 0):
		return bad("a capacity of %v", c.Capacity)
	case !(c.RateLimit >= 0) || c.Pool < 0 || c.Backlog < 0:
		return bad("a negative rate limit, pool or backlog")
	default:
		return c.checkTimes()
	}
}

func (c *Config) checkTimes() error {
	switch {
	case c.Step <= 0 || c.Bin < 0:
		return bad("a series in steps of %s and bins of %s", c.Step, c.Bin)
	case c.Service.Mean() <= 0 || c.Failing.Mean() <= 0:
		return bad("handlers that take no time")
	case len(c.Stalls.Lengths) > 0 && c.Stalls.Between <= 0:
		return bad("servers that do nothing but stall")
	default:
		return nil
	}
}

// TimesLevels is how many equal shares a distribution of Times is made of: one draw in so many is as long as the longest.
const TimesLevels = 4096

// Times is a distribution of handler times: durations of equal probability. The mean of a share of the samples stands for the
// share, so that the mean of the whole is kept, which is what capacity is made of.
type Times []time.Duration

// Same returns a distribution of one duration.
func Same(d time.Duration) Times { return Times{d} }

// draw returns one of the durations.
func (t Times) draw(from *rand.PCG) time.Duration {
	if len(t) == 1 {
		return t[0]
	}
	return t[(from.Uint64()>>32)*uint64(len(t))>>32]
}

// Mean returns the mean; 0 without any duration.
func (t Times) Mean() time.Duration {
	if len(t) == 0 {
		return 0
	}
	sum := 0.0
	for _, d := range t {
		sum += float64(d)
	}
	return time.Duration(sum / float64(len(t)))
}

// Variation returns variance / mean^2: 0 for one duration, 1 for an exponential distribution.
func (t Times) Variation() float64 {
	mean, sum := float64(t.Mean()), 0.0
	for _, d := range t {
		sum += (float64(d) - mean) * (float64(d) - mean)
	}
	return sum / float64(len(t)) / (mean * mean)
}

// Scaled returns the distribution with every duration multiplied.
func (t Times) Scaled(by float64) Times {
	out := make(Times, len(t))
	for i, d := range t {
		out[i] = time.Duration(float64(d) * by)
	}
	return out
}
