package sim

import (
	"cmp"
	"math"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"spillway/workers/retry"
)

// Result is the result of a simulation. Counts are of messages unless stated otherwise.
type Result struct {
	Events     int64   // events processed
	Slices     float64 // divisor by which RunSlice scaled the system down; 1 if all of it was simulated
	Offered    int64
	Applied    int64
	Refused    int64
	Parked     map[retry.Reason]int64 // a message that fails permanently has that reason, even if its batch was retried
	Left       int64                  // still unfinished at the end
	Deliveries int64
	Retries    int64
	Timeouts   int64 // attempts that reached Config.Timeout
	OverQuota  int64 // calls that Config.Quota refused
	Overdue    int64 // deliveries that were unacked at Broker.HoldLimit
	Backlog    int64 // messages of Config.Backlog

	// Classes has a result for each of Config.Classes, with its counts of messages, its Sojourn, and the counts and the
	// Age of its Steps. A class has Drained when the last message of its backlog is finished.
	Classes []*Result
	// Timings has one Timing for each class, or for the single kind of message. The results in Classes have none.
	Timings []*Timing

	// MostWaiting has the most messages that waited in a tier at once, by its delay. The delay of the
	// queue of BySharedQueue is 0.
	MostWaiting map[time.Duration]int64

	BreakerOpens int64         // of all workers
	BreakerOpen  time.Duration // the longest of any worker
	Busy         float64       // mean fraction of busy handlers
	End          time.Duration // time of the last event

	// Drain times of Config.Backlog; 0 if not reached.
	Emptied time.Duration // the work queue had been empty once, and every delivery up to then had been attempted
	Drained time.Duration // the backlog's retries were also done and the queue had caught up; the drain time of a real run

	LongestSojourn time.Duration // exact, unlike the maximum of Sojourn
	LongestAttempt time.Duration

	Sojourn *hdrhistogram.Histogram // from due to effect or refusal, in nanoseconds
	Step    time.Duration
	Steps   []Step // step i is [i x Step, (i + 1) x Step)

	Bin      time.Duration
	Arrived  Bins // messages by due time
	Returned Bins // retries by the end of their delay; see Config.ReturnsAtDelivery

	samplesWithReady, samplesAtMaxUnacked int
}

// Bins holds counts for equal intervals from the start of the load.
type Bins []int

// increment adds one to a bin. The argument is the bin's index: a time divided by the bin width.
func (b *Bins) increment(bin time.Duration) {
	if int(bin) >= len(*b) {
		*b = extend(*b, int(bin)+1)
	}
	(*b)[bin]++
}

func (b Bins) multiply(by float64) {
	for i, n := range b {
		b[i] = int(math.Round(float64(n) * by))
	}
}

// Step is one sampling interval. Arrived and Applied count the whole interval. The other fields are
// levels, sampled at one instant in it.
type Step struct {
	Arrived int64         // messages that became due
	Applied int64         // messages applied or refused
	At      time.Duration // when the levels were sampled
	Ready   int64         // messages in the work queue
	Unacked int64         // messages held by workers
	Waiting int64         // messages in retry tiers
	WorkAge time.Duration // time in the work queue of the message at its head
	Age     time.Duration // age of the oldest unfinished message, since it was due
}

func (s *Step) observeAge(age time.Duration) { s.Age = max(s.Age, age) }

// TotalParked returns the number of messages parked for any reason.
func (o *Result) TotalParked() int64 {
	sum := int64(0)
	for _, n := range o.Parked {
		sum += n
	}
	return sum
}

// OldestAge returns the highest age in the samples.
func OldestAge(samples []Step) (age time.Duration) {
	for i := range samples {
		age = max(age, samples[i].Age)
	}
	return age
}

// maxSojourn is the histogram's upper bound, sized for the longest load and drain that a plan
// simulates.
const maxSojourn = 7 * 24 * time.Hour

// sojournDigits gives 1 % resolution. A finer histogram would not fit in the CPU cache.
const sojournDigits = 2

// maxClassSteps limits the steps of all classes together, during the load. More would cost more than the messages do.
const maxClassSteps = 100_000

// classStep returns the step of a class's series, which is a multiple of Config.Step.
func (c *Config) classStep() time.Duration {
	if c.Load == nil {
		return c.Step
	}

	steps := int(c.Load.Span()/c.Step) * len(c.Classes)
	return c.Step * time.Duration(1+steps/(maxClassSteps+1))
}

func newResult(c *Config, step time.Duration) *Result {
	return &Result{
		Slices:  1,
		Step:    step,
		Steps:   reserveSteps(c, step),
		Bin:     cmp.Or(c.Bin, c.Step),
		Parked:  make(map[retry.Reason]int64),
		Sojourn: hdrhistogram.New(1, int64(maxSojourn), sojournDigits),
	}
}

// stepAt returns the step that contains at, extending the series if needed.
func (o *Result) stepAt(at time.Duration) *Step {
	i := int(at / o.Step)
	if i >= len(o.Steps) {
		o.Steps = extend(o.Steps, i+1)
	}
	return &o.Steps[i]
}

// maxReservedSteps limits the memory that is reserved before a simulation begins, to 64 MiB.
const maxReservedSteps = 1 << 20

// reserveSteps returns an empty series with room for the load and for a short drain.
func reserveSteps(c *Config, step time.Duration) []Step {
	if c.Load == nil {
		return nil
	}
	steps := int(min(c.Load.Span()/step, maxReservedSteps))
	return make([]Step, 0, steps+steps/16+2)
}

// extend lengthens a series with zero values. It doubles the capacity, since append would copy a
// long series five times over.
func extend[S ~[]E, E any](series S, length int) S {
	if length > cap(series) {
		series = append(make(S, 0, 2*length), series...)
	}
	return series[:length]
}

// sampleUntil records the levels at every sampling instant up to until.
func (s *simulation) sampleUntil(until time.Duration) {
	for s.sampleAt <= until {
		step := s.out.stepAt(s.sampleAt - 1) // a sample on a boundary belongs to the step that ends there
		step.Ready = int64(s.broker.ready)
		step.Unacked = int64(s.unacked)
		step.Waiting = int64(s.inTiers)

		if s.broker.ready > 0 {
			step.WorkAge = s.longestWait(s.sampleAt)
			s.sampleMaxUnacked()
		}

		if s.config.Speed != nil {
			s.speed = s.config.Speed(s.sampleAt, s.broker.ready+s.unacked)
		}
		s.sampleAges()
		s.sampleAt += s.config.Step
	}
}
