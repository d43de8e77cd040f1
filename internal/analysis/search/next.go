package search

import (
	"math"
	"slices"
	"strconv"
)

// Next returns the next value to test, or false when the interval is narrow enough, the runs are
// used up, or no rate will do. Otherwise it never ends a search whose lowest failed value rests on one noisy run.
func (s *Search) Next() (value float64, more bool) {
	if s.NoRate() != nil {
		return 0, false
	}
	low, high := s.Answer()
	value, more = s.narrowInterval(low, high)
	// Noise that began with the last run may be brief, so that run is repeated at once. Otherwise the repeat waits until
	// the end, since it is needless if a lower value fails too.
	isTimeToRepeat := !more || s.noiseJustBegan()
	if s.restsOnOneNoisyRun(high) && isTimeToRepeat {
		return high, true
	}
	return value, more
}

// narrowInterval returns the next value to test between low and high, which are the results of Answer. It doubles
// or halves the value until one has held and one has failed, and then bisects at the geometric mean. A guess from
// nearGuess takes precedence over all three.
//
// Noise matters most at the ends of the interval, so an end whose only run was not decisive is tested again, and a
// third time if the two runs disagree.
func (s *Search) narrowInterval(low, high float64) (value float64, more bool) {
	noneHeld := low == 0
	noneFailed := math.IsInf(high, 1)
	switch guess := s.nearGuess(low, high); {
	case len(s.Probes) >= s.maxProbes():
		return 0, false
	case len(s.Probes) == 0:
		return s.First, true
	case s.Tied(high):
		return high, true
	case s.Max > 0 && low >= s.Max:
		return s.retestAtMax(low, high)
	case guess > 0:
		return guess, true
	case noneFailed:
		return s.Clamp(low * max(stepFactor, s.leap)), true
	case noneHeld && high > s.Min && !s.isLowerValueFutile(high):
		return s.Clamp(high / stepFactor), true
	case low > 0 && high/low > s.Resolution:
		return s.Clamp(math.Sqrt(low * high)), true
	default:
		return s.endToRetest(low, high)
	}
}

// futileAfter is the number of values, each half the one before, that must fail without a growing
// backlog before lower values count as futile.
const futileAfter = 3

// isLowerValueFutile reports whether the next lower value would need a long run and still fail,
// because load is not the cause of the failures. It covers the failures whose cause
// NoRate cannot prove, such as parked messages. It is called only while every value has failed.
func (s *Search) isLowerValueFutile(high float64) bool {
	needsLongRun := high/stepFactor < s.SlowBelow
	failedWithoutBacklog := slices.DeleteFunc(s.Values(), s.fellBehind)
	return needsLongRun && len(failedWithoutBacklog) >= futileAfter
}

// fellBehind reports whether the backlog grew in a run of the value.
func (s *Search) fellBehind(value float64) bool {
	return slices.ContainsFunc(s.Probes, func(p Probe) bool { return p.Value == value && p.FellBehind })
}

// Clamp rounds a value to three significant digits and limits it to the bounds.
func (s *Search) Clamp(value float64) float64 {
	value, _ = strconv.ParseFloat(strconv.FormatFloat(value, 'g', significantDigits, 64), 64) // a formatted float always parses
	value = max(s.Min, value)
	if s.Max > 0 {
		value = min(value, s.Max)
	}
	return value
}

// endToRetest returns an end of the interval whose only run was not decisive, or false if there is
// none.
func (s *Search) endToRetest(low, high float64) (value float64, more bool) {
	for _, end := range []float64{low, high} {
		if probes := s.probesAt(end); len(probes) == 1 && !probes[0].Decisive {
			return end, true
		}
	}
	return 0, false
}

// retestAtMax is endToRetest for a search whose maximum has held. The longest outage takes too long to repeat.
func (s *Search) retestAtMax(low, high float64) (value float64, more bool) {
	if !s.IsRate() {
		return 0, false
	}
	return s.endToRetest(low, high)
}

// StartFrom starts the search at the result of a previous one, since similar loads have similar
// limits.
func (s *Search) StartFrom(previous *Search) {
	low, _ := previous.Answer()
	s.First = max(low, s.Min)
}

// Remaining estimates the values still to be tested, assuming that the limit is in the middle of the
// remaining range. It is used for progress estimates.
func (s *Search) Remaining() []float64 {
	var ahead []float64
	guess := *s
	guess.Probes = slices.Clone(s.Probes)
	limit := s.guessLimit()
	for value, more := guess.Next(); more; value, more = guess.Next() {
		p := Probe{Value: value, Holds: value <= limit, FellBehind: value > limit, Goodput: &limit}
		p.Decisive = s.IsRate() && value*(1-decisiveGrowth) > limit
		guess.Probes = append(guess.Probes, p)
		ahead = append(ahead, value)
	}
	return ahead
}

// guessLimit guesses where the limit is. Without a guess that fits the runs, it assumes that the limit is within one step
// of the values tested so far or, before any run, just below First.
func (s *Search) guessLimit() float64 {
	low, high := s.Answer()
	guess, _ := s.guess(high)
	switch halfStep := math.Sqrt(stepFactor); {
	case low < guess && guess < high:
		return guess
	case len(s.Probes) == 0:
		return s.First / halfStep
	case math.IsInf(high, 1):
		return low * halfStep
	case low == 0:
		return high / halfStep
	default:
		return math.Sqrt(low * high)
	}
}
