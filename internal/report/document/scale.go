package document

import (
	"math"
	"slices"
)

// scale maps values to an axis that begins and ends at a tick.
type scale struct {
	ticks []float64 // at least two, ascending
	log   bool
}

// maxIntervals is the maximum number of intervals on a linear axis. With more, the tick labels
// would not fit on a phone.
const maxIntervals = 5

func newScale(values []float64, log bool) scale {
	s := scale{log: log}
	highest := min(slices.Max(values), maxPlotted)
	if log {
		first := math.Floor(math.Log10(slices.Min(values)))
		for e := first; e <= max(first+1, math.Ceil(math.Log10(highest))); e++ {
			s.ticks = append(s.ticks, math.Pow(10, e))
		}
		return s
	}
	if highest < 1/maxPlotted {
		highest = 1
	}
	power := math.Pow(10, math.Floor(math.Log10(highest/maxIntervals)))
	step := 10 * power
	for _, factor := range []float64{5, 2, 1} {
		if factor*power*maxIntervals >= highest {
			step = factor * power
		}
	}
	for i := 0.0; i <= math.Ceil(highest/step); i++ {
		s.ticks = append(s.ticks, i*step)
	}
	return s
}

// position returns the position of a value on the axis, from 0 to 1.
func (s scale) position(x float64) float64 {
	low := s.ticks[0]
	high := s.ticks[len(s.ticks)-1]
	if s.log {
		return math.Log(x/low) / math.Log(high/low)
	}
	return x / high
}

// percentOf returns a position from 0 to 1 as a percentage with two decimals.
func percentOf(share float64) float64 { return math.Round(10000*max(0, min(1, share))) / 100 }
