package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"
	"time"

	"spillway/internal/result"
)

// Traffic is a rate that changes in steps. It implements arrival.Shape.
type Traffic struct {
	stepStarts     []float64 // in seconds; the last entry is the end of the last step
	messagesBefore []float64 // number of messages before each entry of stepStarts

	// smoothingError is the largest difference, in messages, between the steps and the recording.
	smoothingError float64
	// Averaged is true if the steps are the means of intervals, which do not show how messages arrive.
	Averaged bool
}

// Limits of recorded traffic. Its steps last a second or more.
const (
	maxTrafficSpan  = 32 * Day
	maxTrafficSteps = 50_000
)

// RecordedTraffic converts recorded arrivals to traffic. arrivals must be sorted offsets from the
// first arrival. If mean is above 0, the traffic is scaled to that mean rate.
func RecordedTraffic(arrivals []time.Duration, mean float64) (*Traffic, error) {
	span := arrivals[len(arrivals)-1].Truncate(time.Second) + time.Second
	if span > maxTrafficSpan {
		return nil, fmt.Errorf("it lasts %s, and a plan takes at most %d days; if its times are not seconds, name the column time_ms, time_us or time_ns",
			result.DurationText(span.Seconds()), maxTrafficSpan/Day)
	}
	t := countArrivals(arrivals, span, 0)
	for tolerance := 1.0; len(t.stepStarts) > maxTrafficSteps+1; tolerance *= math.Sqrt2 {
		t = countArrivals(arrivals, span, tolerance)
	}
	if mean > 0 {
		t = t.Times(mean / t.Mean())
	}
	return &t, nil
}

// countArrivals counts the arrivals of each second. It joins seconds to one step as long as a
// constant rate stays within tolerance messages of the recording, so a burst keeps steps of its own.
// It gives up once there are more than maxTrafficSteps.
func countArrivals(arrivals []time.Duration, span time.Duration, tolerance float64) Traffic {
	t := Traffic{stepStarts: []float64{0}, messagesBefore: []float64{0}, smoothingError: tolerance}
	lowest := math.Inf(-1) // the range of rates that fit every second of the open step
	highest := math.Inf(1)
	counted := 0
	for now := time.Second; now <= span && len(t.stepStarts) <= maxTrafficSteps; now += time.Second {
		before := counted
		for counted < len(arrivals) && arrivals[counted] < now {
			counted++
		}
		if rate := (float64(counted) - t.Messages()) / (now.Seconds() - t.End()); rate < lowest || rate > highest {
			t.stepStarts = append(t.stepStarts, now.Seconds()-1)
			t.messagesBefore = append(t.messagesBefore, float64(before))
			lowest = math.Inf(-1)
			highest = math.Inf(1)
		}
		messages := float64(counted) - t.Messages()
		length := now.Seconds() - t.End()
		lowest = max(lowest, (messages-tolerance)/length)
		highest = min(highest, (messages+tolerance)/length)
	}
	t.stepStarts = append(t.stepStarts, span.Seconds())
	t.messagesBefore = append(t.messagesBefore, float64(counted))
	return t
}

// ConstantTraffic returns traffic with one step.
func ConstantTraffic(rate float64, length time.Duration) (t Traffic) {
	t.Add(rate, length.Seconds())
	return t
}

// IsConstant reports whether the traffic has one step.
func (t Traffic) IsConstant() bool { return len(t.stepStarts) == 2 }

// FinalRate returns the rate of the last step.
func (t Traffic) FinalRate() float64 { return t.rateOf(len(t.stepStarts) - 2) }

// Add appends a step.
func (t *Traffic) Add(rate, length float64) {
	if len(t.stepStarts) == 0 {
		t.stepStarts = []float64{0}
		t.messagesBefore = []float64{0}
	}
	t.stepStarts = append(t.stepStarts, t.End()+length)
	t.messagesBefore = append(t.messagesBefore, t.Messages()+rate*length)
}

// Then returns a copy with one more step.
func (t Traffic) Then(rate, length float64) Traffic {
	t.stepStarts = slices.Clip(t.stepStarts)
	t.messagesBefore = slices.Clip(t.messagesBefore)
	t.Add(rate, length)
	return t
}

// Times returns a copy with all rates multiplied.
func (t Traffic) Times(factor float64) Traffic {
	t.smoothingError *= factor
	t.messagesBefore = slices.Clone(t.messagesBefore)
	for i := range t.messagesBefore {
		t.messagesBefore[i] *= factor
	}
	return t
}

// End returns the length in seconds.
func (t Traffic) End() float64 { return t.stepStarts[len(t.stepStarts)-1] }

// Messages returns the number of all messages.
func (t Traffic) Messages() float64 { return t.messagesBefore[len(t.messagesBefore)-1] }

// Mean returns the mean rate.
func (t Traffic) Mean() float64 { return t.Messages() / t.End() }

// stepOf returns the index of the last step that begins at or before x. starts is either
// stepStarts, for a time, or messagesBefore, for a number of messages.
func stepOf(starts []float64, x float64) int {
	return max(0, min(len(starts)-2, sort.Search(len(starts), func(i int) bool { return starts[i] > x })-1))
}

func (t Traffic) rateOf(step int) float64 {
	return (t.messagesBefore[step+1] - t.messagesBefore[step]) / (t.stepStarts[step+1] - t.stepStarts[step])
}

// Before returns the number of messages that arrive before a time, given in seconds.
func (t Traffic) Before(at float64) float64 {
	at = max(0, min(at, t.End()))
	i := stepOf(t.stepStarts, at)
	return t.messagesBefore[i] + t.rateOf(i)*(at-t.stepStarts[i])
}

// Between returns the mean rate of a period.
func (t Traffic) Between(from, to float64) float64 {
	return (t.Before(to) - t.Before(from)) / (to - from)
}

// Rate implements arrival.Shape.
func (t Traffic) Rate(at time.Duration) float64 { return t.rateOf(stepOf(t.stepStarts, at.Seconds())) }

// Integral implements arrival.Shape.
func (t Traffic) Integral(to time.Duration) float64 { return t.Before(to.Seconds()) }

// Span implements arrival.Shape.
func (t Traffic) Span() time.Duration { return seconds(t.End()) }

// Invert implements arrival.Shape. A simulation calls it for each message, so it avoids the other
// methods, each of which copies t.
func (t Traffic) Invert(n float64) time.Duration {
	starts := t.stepStarts
	before := t.messagesBefore
	if n >= before[len(before)-1] {
		return t.Span()
	}
	i := stepOf(before, n)
	rate := (before[i+1] - before[i]) / (starts[i+1] - starts[i])
	return seconds(starts[i] + (n-before[i])/rate)
}

// Extremes returns the rates of the quietest and of the busiest minute.
func (t Traffic) Extremes() (lowest, highest float64) {
	window := min(time.Minute.Seconds(), t.End())
	lowest = math.Inf(1)
	for _, at := range t.stepStarts {
		for _, from := range []float64{min(at, t.End()-window), max(0, at-window)} {
			rate := t.Between(from, from+window)
			lowest = min(lowest, rate)
			highest = max(highest, rate)
		}
	}
	return lowest, highest
}

// Resolution of the search for the worst moment.
const (
	fluidSteps   = 2000
	fluidMoments = 250
)

// WorstMoments returns the start times, no later than last, at which an outage does the most harm.
// The first gives the largest total wait. A second is added if another start gives a clearly older
// message. All times are in seconds.
//
// It treats the messages as a fluid that leaves a FIFO queue at the given capacity.
func (t Traffic) WorstMoments(capacity, outage, last float64) []float64 {
	step := t.End() / fluidSteps
	arrived := make([]float64, fluidSteps+1)
	for i := range arrived {
		arrived[i] = t.Before(float64(i) * step)
	}
	var harms []outageHarm
	for _, from := range t.candidateOutageStarts(outage, last) {
		harms = append(harms, outageHarm{from: from})
	}
	// All outages advance together, so that the CPU overlaps their calculations.
	for i := 1; i <= fluidSteps; i++ {
		now := float64(i) * step
		for j := range harms {
			h := &harms[j]
			down := 0.0
			if now > h.from && now-step < h.from+outage {
				down = max(0, min(now, h.from+outage)-max(now-step, h.from))
			}
			h.advance(arrived[:i+1], capacity*(step-down))
		}
	}
	longest := slices.MaxFunc(harms, func(a, b outageHarm) int { return cmp.Compare(a.waits, b.waits) })
	oldest := slices.MaxFunc(harms, func(a, b outageHarm) int { return cmp.Compare(a.ageSteps, b.ageSteps) })
	if oldest.ageSteps > longest.ageSteps+1 { // one step is rounding
		return []float64{longest.from, oldest.from}
	}
	return []float64{longest.from}
}

// outageHarm is the state of the fluid queue for one start of the outage.
type outageHarm struct {
	from       float64 // start of the outage, in seconds
	done       float64 // messages that have left the queue
	oldestStep int     // step in which the oldest waiting message arrived
	ageSteps   int     // largest age of a message so far
	waits      float64 // sum of the waiting messages over all steps so far
}

// advance adds a step in which up to handled messages leave the queue. arrived has the number of
// messages before each step, and ends with that after this one.
func (h *outageHarm) advance(arrived []float64, handled float64) {
	now := len(arrived) - 1
	h.done = min(arrived[now], h.done+handled)
	for h.oldestStep < now && arrived[h.oldestStep+1] <= h.done {
		h.oldestStep++
	}
	h.ageSteps = max(h.ageSteps, now-h.oldestStep)
	h.waits = h.waits + arrived[now] - h.done
}

// candidateOutageStarts returns the start times that WorstMoments tries: evenly spaced ones, the
// start of each step if there are few steps, and the step at which the most messages would arrive
// during the outage.
func (t Traffic) candidateOutageStarts(outage, last float64) (times []float64) {
	for i := range fluidMoments {
		times = append(times, last*float64(i)/fluidMoments)
	}
	starts := t.stepStarts[:stepOf(t.stepStarts, last)+1]
	if len(starts) <= fluidMoments {
		times = append(times, starts...)
	}
	return append(times, slices.MaxFunc(starts, func(a, b float64) int { return cmp.Compare(t.Between(a, a+outage), t.Between(b, b+outage)) }))
}

// Backlog describes the queue that builds up if traffic is handled in order at a fixed capacity.
type Backlog struct {
	Largest   float64 // messages, including an allowance for the smoothing of a recording
	LargestAt float64 // time of the largest backlog, in seconds
	Since     float64 // time at which that backlog began to build up
	AtEnd     float64 // messages left when the traffic ends
}

// BacklogAt calculates the backlog step by step, so that it misses no burst.
func (t Traffic) BacklogAt(capacity float64) (b Backlog) {
	emptyAt := 0.0
	for i := range len(t.stepStarts) - 1 {
		if b.AtEnd == 0 {
			emptyAt = t.stepStarts[i]
		}
		b.AtEnd = max(0, b.AtEnd+(t.rateOf(i)-capacity)*(t.stepStarts[i+1]-t.stepStarts[i]))
		if b.AtEnd > b.Largest {
			b.Largest = b.AtEnd
			b.LargestAt = t.stepStarts[i+1]
			b.Since = emptyAt
		}
	}
	b.Largest += 2 * t.smoothingError // the steps may have too many messages before a burst, and too few after it
	return b
}

// ShortestStep returns the seconds of the shortest step.
func (t Traffic) ShortestStep() float64 {
	shortest := t.End()
	for i := range len(t.stepStarts) - 1 {
		shortest = min(shortest, t.stepStarts[i+1]-t.stepStarts[i])
	}
	return shortest
}
