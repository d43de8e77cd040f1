package recording

import (
	"maps"
	"slices"
	"time"
)

const day = 24 * time.Hour

// headGaps returns the gaps between the sorted valid times of the first rows.
func (f *file) headGaps() []time.Duration {
	var times []time.Duration
	notation := f.notation // a copy, since it learns from each time
	var previous instant
	for _, row := range f.head {
		at, err := notation.parseInstant(f.timeText(row.Cells))
		switch {
		case err != nil:
			continue
		case times == nil:
			times = append(times, 0)
		default:
			times = append(times, f.advance(times[len(times)-1], previous, at))
		}
		previous = at
	}

	slices.Sort(times)
	return gapsBetween(times)
}

// advance adds the time from one row to the next to a distance. Times of day and hours start again at midnight.
func (l *layout) advance(distance time.Duration, from, to instant) time.Duration {
	gap := to.since(from)
	if l.undated || (l.unit.scale == time.Hour && gap.Abs() == day-time.Hour) {
		gap -= gap.Round(day)
	}
	return max(-maxDistance, min(distance+gap, maxDistance))
}

func gapsBetween(times []time.Duration) (gaps []time.Duration) {
	for i := 1; i < len(times); i++ {
		gaps = append(gaps, times[i]-times[i-1])
	}
	return gaps
}

// followClock reports whether the gaps between sorted times are as regular as a clock makes them, and chance does not.
// Each time may have several rows, one for each series.
func followClock(gaps []time.Duration) bool {
	var steps []time.Duration
	frequency := map[int]int{} // of each number of rows that share a time
	rows := 1
	for _, gap := range gaps {
		if gap == 0 {
			rows++
			continue
		}
		steps = append(steps, gap)
		frequency[rows]++
		rows = 1
	}
	if len(steps) == 0 {
		return false
	}

	slices.Sort(steps)
	// Three in four times must have the same number of rows.
	isUniform := 4*slices.Max(slices.Collect(maps.Values(frequency))) >= 3*len(steps)
	return isUniform && (areEven(steps) || areOnGrid(steps))
}

// areEven reports whether three quarters of the sorted steps are about the same. Below a second they must be equal,
// since a paced client is almost as even.
func areEven(steps []time.Duration) bool {
	median := steps[len(steps)/2]
	tolerance := median / 4
	if median < time.Second-time.Second/10 {
		tolerance = time.Microsecond
	}

	even := 0
	for _, step := range steps {
		if (step - median).Abs() <= tolerance {
			even++
		}
	}
	return len(steps) >= 2 && 4*even >= 3*len(steps)
}

// areOnGrid reports whether the sorted steps are multiples of one, as in a series with many rows missing. Any log in
// whole seconds has those of a second, so then half of them must be one.
func areOnGrid(steps []time.Duration) bool {
	const minSteps = 9 // fewer are multiples of some seconds by chance
	areMultiplesOf := func(grid time.Duration) bool {
		return !slices.ContainsFunc(steps, func(step time.Duration) bool { return step%grid != 0 })
	}
	isTelling := steps[0] > time.Second || steps[len(steps)/2] == time.Second
	return areMultiplesOf(time.Minute) || (len(steps) >= minSteps && isTelling && areMultiplesOf(steps[0]))
}

// commonStep returns the most frequent gap other than 0, in whole seconds. It is 0 for gaps of less than half a second.
func commonStep(gaps []time.Duration) (step time.Duration) {
	frequency := map[time.Duration]int{}
	for _, gap := range gaps {
		if gap != 0 {
			frequency[gap.Round(time.Second)]++
		}
	}
	most := 0
	for gap, n := range frequency {
		if n > most || (n == most && gap < step) {
			step = gap
			most = n
		}
	}
	return step
}

// stepsIn returns the number of steps in a gap, and whether it is whole. Scrapes and rounded serial
// dates are not exact, so a gap may be off by a tenth of a step.
func stepsIn(gap, step time.Duration) (steps int, even bool) {
	rounded := gap.Round(step)
	return int(rounded / step), (gap - rounded).Abs() <= step/10
}
