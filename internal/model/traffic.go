package model

import (
	"math"
	"slices"
	"sort"
	"time"
)

// Traffic is a rate that changes in steps. It implements arrival.Shape.
type Traffic struct {
	stepStarts     []float64 // in seconds; the last entry is the end of the last step
	messagesBefore []float64 // number of messages before each entry of stepStarts

	// smoothingError is the largest difference, in messages, between the steps and the recording.
	smoothingError float64
	// hardDays is the number of days that HardestDays has kept; 0 for whole traffic.
	hardDays int
	// Averaged is true if the steps are the means of intervals, which do not show how messages arrive.
	Averaged bool
}

// maxTrafficSteps limits the steps of recorded arrivals, which last a second or more.
const maxTrafficSteps = 50_000

// RecordedTraffic converts recorded arrivals to traffic. arrivals must be sorted offsets from the
// first arrival. If mean is above 0, the traffic is scaled to that mean rate.
func RecordedTraffic(arrivals []time.Duration, mean float64) *Traffic {
	span := arrivals[len(arrivals)-1].Truncate(time.Second) + time.Second
	t := countArrivals(arrivals, span, 0)
	for tolerance := 1.0; len(t.stepStarts) > maxTrafficSteps+1; tolerance *= math.Sqrt2 {
		t = countArrivals(arrivals, span, tolerance)
	}
	if mean > 0 {
		t = t.Times(mean / t.Mean())
	}
	return &t
}

// countArrivals counts the arrivals of each second. It joins seconds to one step as long as a
// constant rate stays within tolerance messages of the recording, so a burst keeps steps of its own.
// It gives up once there are more than maxTrafficSteps.
func countArrivals(arrivals []time.Duration, span time.Duration, tolerance float64) Traffic {
	t := Traffic{stepStarts: []float64{0}, messagesBefore: []float64{0}, smoothingError: tolerance}
	open := newOpenStep(0, 0)
	counted := 0
	for now := time.Second; now <= span && len(t.stepStarts) <= maxTrafficSteps; now += time.Second {
		before := counted
		for counted < len(arrivals) && arrivals[counted] < now {
			counted++
		}

		if !open.fits(now.Seconds(), float64(counted)) { // the second that has just ended starts a new step
			open = newOpenStep(now.Seconds()-1, float64(before))
			t.stepStarts = append(t.stepStarts, open.start)
			t.messagesBefore = append(t.messagesBefore, open.messagesBefore)
		}

		open.extend(now.Seconds(), float64(counted), tolerance)
	}

	t.stepStarts = append(t.stepStarts, span.Seconds())
	t.messagesBefore = append(t.messagesBefore, float64(counted))
	return t
}

// openStep is the last step of the traffic while it still grows. Each second narrows the range of the constant rates
// that stay within the tolerance of the recording.
type openStep struct {
	start, messagesBefore   float64
	lowestRate, highestRate float64
}

func newOpenStep(start, messagesBefore float64) openStep {
	return openStep{start: start, messagesBefore: messagesBefore, lowestRate: math.Inf(-1), highestRate: math.Inf(1)}
}

// fits reports whether the step can last until end, by which time the whole traffic has had that many messages.
func (s *openStep) fits(end, messages float64) bool {
	rate := (messages - s.messagesBefore) / (end - s.start)
	return s.lowestRate <= rate && rate <= s.highestRate
}

func (s *openStep) extend(end, messages, tolerance float64) {
	inStep := messages - s.messagesBefore
	length := end - s.start
	s.lowestRate = max(s.lowestRate, (inStep-tolerance)/length)
	s.highestRate = min(s.highestRate, (inStep+tolerance)/length)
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

// Add appends a step of length seconds, at a rate in messages per second.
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

// MeanRate returns the messages per second in a period.
func (t Traffic) MeanRate(from, to float64) float64 {
	return (t.Before(to) - t.Before(from)) / (to - from)
}

// Rate implements arrival.Shape.
func (t Traffic) Rate(at time.Duration) float64 { return t.rateOf(stepOf(t.stepStarts, at.Seconds())) }

// Integral implements arrival.Shape.
func (t Traffic) Integral(to time.Duration) float64 { return t.Before(to.Seconds()) }

// Span implements arrival.Shape.
func (t Traffic) Span() time.Duration { return Seconds(t.End()) }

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
	return Seconds(starts[i] + (n-before[i])/rate)
}

// Extremes returns the rates of the quietest and of the busiest minute.
func (t Traffic) Extremes() (lowest, highest float64) {
	window := min(time.Minute.Seconds(), t.End())
	lowest = math.Inf(1)
	for _, at := range t.stepStarts {
		for _, from := range []float64{min(at, t.End()-window), max(0, at-window)} {
			rate := t.MeanRate(from, from+window)
			lowest = min(lowest, rate)
			highest = max(highest, rate)
		}
	}
	return lowest, highest
}

// ShortestStep returns the seconds of the shortest step.
func (t Traffic) ShortestStep() float64 {
	shortest := t.End()
	for i := range len(t.stepStarts) - 1 {
		shortest = min(shortest, t.stepStarts[i+1]-t.stepStarts[i])
	}
	return shortest
}

// Cut returns the traffic between two times, given in seconds.
func (t Traffic) Cut(from, to float64) (part Traffic) {
	part.addPart(t, from, to)
	return part
}

// addPart appends the steps of other traffic between two times.
func (t *Traffic) addPart(other Traffic, from, to float64) {
	starts := other.stepStarts
	for i := stepOf(starts, from); i < len(starts)-1 && starts[i] < to; i++ {
		t.Add(other.rateOf(i), min(to, starts[i+1])-max(from, starts[i]))
	}
}

// Levels returns the traffic between two times as Load.Levels, in shares of a rate.
func (t Traffic) Levels(from, to, rate float64) (levels []float64) {
	const steps = 100 // the most that a profile may have
	width := (to - from) / steps
	for i := range steps {
		mean := t.MeanRate(from+float64(i)*width, from+float64(i+1)*width)
		levels = append(levels, math.Round(1e4*mean/rate)/1e4)
	}
	return levels
}
