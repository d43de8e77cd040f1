package traffic

import (
	"math"
	"slices"
	"time"

	"spillway/internal/profile"
	"spillway/internal/settings"
)

// PeakRate returns the highest rate of a load's schedule, in messages per second. It is infinite for a closed loop.
// A backlog does not count.
func (fs Files) PeakRate(l *profile.Load) (peak float64) {
	switch {
	case l.Closed():
		return math.Inf(1)
	case len(l.Shape) == 0:
		return l.Rate
	}

	for i, span := range settings.Spans(l) {
		part := &l.Shape[i]
		peak = max(peak, l.Rate*part.HighestLevel(), fs[part.File].busiestSecond(span))
	}
	return peak
}

// busiestSecond returns the most arrivals that a replay of span has in one second.
func (f File) busiestSecond(span time.Duration) float64 {
	times := f.Times[:f.arrivalsWithin(span)]
	most := 0
	for i, at := range times {
		inSecond, _ := slices.BinarySearch(times[i:], at+time.Second)
		most = max(most, inSecond)
	}
	return float64(most)
}
