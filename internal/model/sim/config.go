// Package sim is a discrete-event simulation of the system under test: arrivals of several classes, work
// queues with priorities, workers that handle, fail and retry messages, retry tiers, and outages.
//
// All decisions are made by production code, called with virtual time: when messages are due
// (loadgen/arrival), what happens after a failure (workers/retry), when handlers may start
// (workers/breaker), and which attempts fail (workers/service). This package adds the environment:
// service times, and how the broker delivers and dead-letters messages. It is pure and
// single-threaded. The same Config gives the same Result, byte for byte, on one processor
// architecture.
//
// Formulas cannot show how retries and a breaker interact, and a separate model would drift from
// the code. In exchange, the decision code must use no clock and no I/O.
//
// Terms:
//   - A slice is a part of the workers with its share of the load. It stands for a system that is too large to simulate.
//   - A stretched simulation has 1/k of the messages, and calls that take k times as long; see stretch.go.
//   - A wave is many retries that return together, since they failed together and had the same delay.
//
// Invariant: every message that arrives is counted exactly once, as applied, refused, parked or
// still unfinished at the end (Result.Left).
package sim

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"spillway/loadgen/arrival"
	"spillway/workers/breaker"
	"spillway/workers/retry"
	"spillway/workers/service"
)

// ReturnMode specifies how a retried message returns to the work queue.
type ReturnMode uint8

// Return modes.
const (
	// ByTier holds the message in the tier queue for its delay, from which the broker dead-letters
	// it at a limited rate.
	ByTier ReturnMode = iota
	// BySharedQueue holds all retried messages in one FIFO queue, whatever their delay.
	BySharedQueue
	// ByBroker has the broker delay each message individually.
	ByBroker
	// Immediately requeues the message at the head of the work queue.
	Immediately
	// AfterSleep blocks the handler for the delay and then requeues like Immediately.
	AfterSleep
	// InPlace blocks the handler for the delay, and then makes the next attempt before any other.
	InPlace
)

// Config describes a system with its load and outages. Times are offsets from the start of the
// load.
type Config struct {
	Seed      uint64        // for arrivals, work times and failures, as in a real run
	Replicate uint64        // number of the repetition; varies the sampled Times, stalls and retry jitter for one seed
	Load      arrival.Shape // nil means no arrivals
	Arrivals  string        // arrival.Constant or arrival.Poisson
	Warmup    time.Duration // messages due before it are excluded from Result.Sojourn
	Backlog   int64         // messages in the work queue at the start; due at 0, or earlier with a ConfirmWindow

	// ConnectTime is the mean time that the workers need to subscribe, if they start with a backlog. It varies, so that
	// evenly spaced arrivals are not in step with the tokens of a quota that the backlog has emptied.
	ConnectTime time.Duration
	// HasConstantRate promises that Load is flat, which makes the short waits of RunSlice more exact.
	HasConstantRate bool

	// Queues replaces Workers, Prefetch, Concurrency, AckBatch and Breaker, which describe a single work queue.
	Queues []Queue
	// QueueOf chooses one of the queues of a Queue for a message, or one of its partitions. It may be nil if each has only one.
	QueueOf   func(seq int64, queues int) int
	HasHotKey bool // QueueOf prefers one queue, so no part of the queues stands for all
	// Classes replaces Work, DatabaseShare and Fail, which describe a single kind of message. ClassOf gives a message's index in it.
	Classes []Class
	ClassOf func(seq int64) int

	Workers      int
	Prefetch     int           // deliveries that a worker may hold unacked
	Concurrency  int           // handlers per worker
	AckBatch     int           // acks that a worker batches
	AckInterval  time.Duration // maximum delay of an incomplete batch; 0 means none
	AckRoundTrip time.Duration // from an ack, or a reject, to the next delivery
	PublishDelay time.Duration // from when a message is due until it is in the work queue
	// ConfirmWindow is the number of messages that may be within their PublishDelay at once; 0 means no limit.
	ConfirmWindow float64

	RateLimit float64 // total handler starts per second; 0 means no limit
	Pool      int     // database connections that all workers share; 0 means one per handler

	Broker Broker
	Rounds Rounds // excludes Batch
	Batch  Batch
	Quota  float64 // calls per second that the dependency accepts; 0 means no limit
	// RowOf, if set, puts Work inside the transaction, which holds a connection and the lock of that row meanwhile.
	RowOf func(seq int64) int
	// OutsideLock is the part of Database for which such a transaction does not hold the lock.
	OutsideLock time.Duration

	Work          service.Time  // handler work before the transaction
	DatabaseShare float64       // the last part of Work, for which a call that succeeds holds its connection
	WorkSlots     int           // handlers that may do Work at the same time, as when it calls a shared dependency; 0 means no limit
	Timeout       time.Duration // limit for an attempt that has Work, its commit included; 0 means none
	Database      Times         // database time after Work
	FailedAttempt Times         // time that a failed attempt takes after Work, such as for the confirm of its retry copy
	Parking       time.Duration // further time that it takes if it parks a message
	Capacity      float64       // total commits per second; 0 means no limit
	Stalls        Stalls        // pauses of broker and database together
	// Fail holds the failure probabilities. Handler crashes (Dies) are not simulated, since the
	// broker's delivery limit ends their retries, and not the retry budget.
	Fail    service.Shares
	Outages []Outage // sorted and non-overlapping
	// WorkerFaults are like Outages, which they may overlap, but hit only the first Fail.Workers workers.
	WorkerFaults []Outage

	Budget        retry.Budget
	Tokens        retry.TokenSettings // of each worker
	Breaker       *breaker.Settings   // nil means no breaker
	Return        ReturnMode
	DeadLetterGap time.Duration // minimum gap between dead letters of one tier queue; see queueing.DeadLetterCeiling
	// MaxDelay, if not 0, shortens longer retry delays to about this, so that a short simulation reaches the steady
	// state. A message still ages by its whole delay.
	MaxDelay time.Duration

	// ReturnsAtDelivery counts a retry in Result.Returned when it is delivered, as a run does for
	// a user's service.
	ReturnsAtDelivery bool

	// Speed, if set, models an autoscaler. It is called at each sample with the number of messages
	// in the work queue, unacked ones included. Until the next sample, the time of each attempt is
	// divided by its result.
	Speed func(now time.Duration, queued int) float64

	// MeasuresBacklogOnly excludes from Result.Sojourn the messages that are due after Result.Drained.
	MeasuresBacklogOnly bool

	DrainTimeout time.Duration // how long the simulation may continue after the load
	Step         time.Duration // sampling interval of the result's series, above 0
	Bin          time.Duration // bin width for arrivals and returns; 0 means Step

	stretch float64 // factor on the time of a handler's work; see stretch.go
	steady  []bool  // by class; nil means that none is
}

// Queue describes work queues that are alike. Their workers share a rate limit, and each has its own breaker.
type Queue struct {
	Count       int // of queues
	Workers     int // of each queue
	Prefetch    int
	Concurrency int
	AckBatch    int
	RateLimit   float64 // in addition to Config.RateLimit
	Breaker     *breaker.Settings
	Connections int // the pool of each worker, in place of Config.Pool; 0 means none
	// Partitions, if not 0, are dealt out to the queues in turn, and are at least as many. Retries have no key, and go to each in turn.
	Partitions int

	// rest is the time for which a handler stays idle after an attempt, as a fraction of that attempt. It takes back the
	// capacity that RunSlice adds by rounding up the handlers.
	rest float64
	// tokens is Config.Tokens for one of its workers, which in a slice may stand for a part of a real one.
	tokens retry.TokenSettings
}

// Handlers returns the number of handlers of all the queues.
func (q *Queue) Handlers() int { return q.Count * q.Workers * q.Concurrency }

// Class is one kind of message.
type Class struct {
	Name     string
	Queue    int // index in Config.Queues
	Priority int // the higher is delivered first
	Work     service.Time
	Fail     service.Shares

	DatabaseShare float64
	RateLimit     float64 // of each worker, which holds a message for it without a handler; 0 means no limit. It excludes Batch.
}

// Batch makes a handler take several messages of one class in one call, as workers.Batch does. The zero value disables it.
type Batch struct {
	Size       int
	Linger     time.Duration
	PerMessage time.Duration
	Isolate    bool // a permanent failure fails only its message
}

// Outage is a period in which the database refuses all connections. If Fail is set, handlers fail
// or slow down as it says instead.
type Outage struct {
	From, For time.Duration
	Fail      service.Shares
	Blocks    bool // no attempt fails: one that starts in the outage waits for its end
}

// ErrConfig is wrapped by the errors of Run.
var ErrConfig = errors.New("cannot be simulated")

// Limits imposed by the bit fields of an event tag.
const (
	maxWorkers  = 1 << 24
	maxPrefetch = 1 << 16
	maxHandlers = 1 << 28
)

func configError(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrConfig}, args...)...)
}

// prepare gives c its own Queues and Classes, which a simulation reads instead of the fields that they replace.
func (c *Config) prepare() error {
	c.stretch = cmp.Or(c.stretch, 1)
	c.Queues = slices.Clone(c.Queues)
	if len(c.Queues) == 0 {
		c.Queues = []Queue{{Count: 1, Workers: c.Workers, Prefetch: c.Prefetch, Concurrency: c.Concurrency, AckBatch: c.AckBatch, Breaker: c.Breaker}}
	}
	if len(c.Classes) == 0 {
		c.Classes = []Class{{Work: c.Work, DatabaseShare: c.DatabaseShare, Fail: c.Fail}}
	}

	for i := range c.Queues {
		c.Queues[i].tokens = cmp.Or(c.Queues[i].tokens, c.Tokens)
		if err := c.checkQueue(&c.Queues[i]); err != nil {
			return err
		}
	}

	switch {
	case !(c.Capacity >= 0):
		return configError("a capacity of %v", c.Capacity)
	case !(c.RateLimit >= 0) || c.Pool < 0 || c.Backlog < 0:
		return configError("a negative rate limit, pool or backlog")
	default:
		return c.checkTimes()
	}
}

func (c *Config) checkQueue(q *Queue) error {
	switch {
	case q.Count < 1 || q.Workers < 1 || q.Workers > maxWorkers:
		return configError("%d workers", q.Count*q.Workers)
	case max(q.Count, q.Partitions) > 1 && c.QueueOf == nil:
		return configError("%d queues without QueueOf", q.Count)
	case q.Prefetch < 1 || q.Prefetch > maxPrefetch:
		return configError("a prefetch of %d", q.Prefetch)
	case q.Concurrency < 1 || c.handlers() > maxHandlers:
		return configError("%d handlers for each of %d workers", q.Concurrency, q.Workers)
	case q.AckBatch > q.Prefetch:
		return configError("an ack batch of %d exceeds the prefetch of %d", q.AckBatch, q.Prefetch)
	case c.AckInterval <= 0 && q.AckBatch > 1:
		return configError("batched acks need an ack interval")
	default:
		return nil
	}
}

// handlers returns the number of handlers of a prepared configuration.
func (c *Config) handlers() (sum int) {
	for i := range c.Queues {
		sum += c.Queues[i].Handlers()
	}
	return sum
}

func (c *Config) checkTimes() error {
	switch {
	case c.Step <= 0 || c.Bin < 0:
		return configError("a series in steps of %s and bins of %s", c.Step, c.Bin)
	case c.Database.Mean() <= 0 || c.FailedAttempt.Mean() <= 0:
		return configError("handlers that take no time")
	case len(c.Stalls.Lengths) > 0 && c.Stalls.Between <= 0:
		return configError("stalls need a positive interval between them")
	default:
		return nil
	}
}

// TimesLevels is the number of equally likely values in a measured distribution of Times.
const TimesLevels = 4096

// Times is a distribution of durations, each equally likely. Each value is the mean of the samples
// that it represents, which preserves the overall mean and therefore the capacity.
type Times []time.Duration

// Constant returns a distribution with a single value.
func Constant(d time.Duration) Times { return Times{d} }

// draw returns a random one of the durations. It scales 32 random bits to an index, without a division.
func (t Times) draw(rng *rand.PCG) time.Duration {
	if len(t) == 1 {
		return t[0]
	}
	return t[(rng.Uint64()>>32)*uint64(len(t))>>32]
}

// Mean returns the mean, or 0 for an empty distribution.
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

// Variation returns the squared coefficient of variation, variance / mean^2: 0 for one duration, 1
// for an exponential distribution.
func (t Times) Variation() float64 {
	mean := float64(t.Mean())
	sum := 0.0
	for _, d := range t {
		sum += (float64(d) - mean) * (float64(d) - mean)
	}
	return sum / float64(len(t)) / (mean * mean)
}

// Scaled returns the distribution with every duration multiplied by a factor.
func (t Times) Scaled(by float64) Times {
	out := make(Times, len(t))
	for i, d := range t {
		out[i] = time.Duration(float64(d) * by)
	}
	return out
}
