package sim

import (
	"math"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"spillway/workers/retry"
)

// Outcome is what came of a simulation. Counts are of messages unless said otherwise.
type Outcome struct {
	Events     int64   // that the simulation took in turn
	Slices     float64 // into which the system was divided, of which one was played; 1 is the whole
	Offered    int64
	Applied    int64
	Refused    int64
	Parked     map[retry.Reason]int64
	Left       int64 // neither applied, refused nor parked when time was over
	Deliveries int64
	Retries    int64

	BreakerOpens int64
	BreakerOpen  time.Duration
	Busy         float64       // share of the handlers at work, over the load
	End          time.Duration // of the last event

	// Of Config.Backlog; 0 if it never happened.
	Emptied time.Duration // when the work queue had been empty, and the deliveries until then were handled
	Drained time.Duration // when its retries were over, too, and the work queue had caught up, as a run measures it

	Sojourn *hdrhistogram.Histogram // effect or refusal - due, in nanoseconds
	Step    time.Duration
	Steps   []Step // step i is [i x Step, (i + 1) x Step)

	Bin      time.Duration
	Arrived  Bins // messages that were due
	Returned Bins // those whose tier's time was over
}

// Bins are counts of equal stretches of time, from the start of the load on.
type Bins []int

func (b *Bins) count(i time.Duration) {
	if missing := int(i) + 1 - len(*b); missing > 0 {
		*b = append(*b, make(Bins, missing)...)
	}
	(*b)[i]++
}

func (b Bins) multiply(by float64) {
	for i, n := range b {
		b[i] = int(math.Round(float64(n) * by))
	}
}

// Step is one stretch of time. Counts are of the stretch, levels are those at one instant of it.
type Step struct {
	Arrived int64         // due
	Applied int64         // and refused
	At      time.Duration // when somebody looked at the levels
	Ready   int64         // in the work queue
	Unacked int64         // with workers
	Waiting int64         // in tiers
	WorkAge time.Duration // of the message that is next in the work queue, since it came there
	Age     time.Duration // of the oldest unsettled message, since it was due
}

// ParkedInAll returns how many messages were parked, for whatever reason.
func (o *Outcome) ParkedInAll() int64 {
	sum := int64(0)
	for _, n := range o.Parked {
		sum += n
	}
	return sum
}

// longestSojourn bounds the histogram: the longest span of a load and its drain that a plan asks for lies below.
const longestSojourn = 7 * 24 * time.Hour

// sojournDigits keep a share of 1 % apart; more would not stay in the processor's cache.
const sojournDigits = 2

// stepAt returns the step of an instant, which may lie ahead.
func (s *simulation) stepAt(at time.Duration) *Step {
	i := int(at / s.c.Step)
	for i >= len(s.out.Steps) {
		s.out.Steps = append(s.out.Steps, Step{})
	}
	return &s.out.Steps[i]
}

// look notes the levels at all instants up to one at which somebody looks.
func (s *simulation) look(until time.Duration) {
	for s.lookAt <= until {
		step := s.stepAt(s.lookAt - 1)
		step.At, step.Ready, step.Unacked, step.Waiting = s.lookAt, int64(s.ready.len()), int64(s.unacked), int64(s.waiting)
		if s.ready.len() > 0 {
			step.WorkAge = s.lookAt - s.ready.first().at
		}
		due, ok := s.openMessages.oldest()
		if !ok {
			due = s.due // it may be on its way to the queue
		}
		step.Age = max(0, s.lookAt-due)
		s.lookAt += s.c.Step
	}
}
