package model

import (
	"fmt"
	"math"
	"slices"
)

// This file shortens long traffic, because a simulation has a fixed number of samples, and covers at most 104 days.
// The largest backlog comes from the busiest window of some length: a minute, an hour or a week, depending on the
// capacity. So it is enough to keep the days that hold the busiest window of each length. All times are in seconds.

const (
	// maxWholeTraffic is the longest traffic that is simulated as it is.
	maxWholeTraffic = 32 * Day
	// maxHardDays is the most days that are kept. It leaves the simulation time for the drain.
	maxHardDays = 64
	// longestWindow is the longest backlog that the choice of days considers.
	longestWindow = 7 * Day
	// windowRatio is the ratio of one length of a window to the next shorter one.
	windowRatio = 1.02
	// hardDayMargin is the factor by which a window must be busier than those of the days chosen so far.
	hardDayMargin = 1.01
)

// HardestDays returns the days of long traffic that hold its busiest windows, joined in their order, and
// their numbers from 1. It returns traffic of up to maxWholeTraffic unchanged, and no numbers.
func (t Traffic) HardestDays() (hardest *Traffic, numbers []int, err error) {
	if t.Span() <= maxWholeTraffic {
		return &t, nil, nil
	}

	days := int(math.Ceil(t.End() / Day.Seconds()))
	split := t.joinDays(slices.Repeat([]bool{true}, days)) // now no step lasts beyond its day
	chosen := make([]bool, days)

	// The shortest window, which is the peak, comes first, so that hardDayMargin cannot exclude it. The other lengths
	// follow from long to short, since the days of a long window often hold the shorter ones too.
	shortest := split.ShortestStep()
	split.chooseBusiestWindow(shortest, chosen)
	for length := longestWindow.Seconds(); length > shortest; length /= windowRatio {
		split.chooseBusiestWindow(length, chosen)
	}

	for day, isChosen := range chosen {
		if isChosen {
			numbers = append(numbers, day+1)
		}
	}

	if len(numbers) > maxHardDays {
		return nil, nil, fmt.Errorf("its peaks are spread over %d days, and a plan simulates at most %d; export the busiest month", len(numbers), maxHardDays)
	}

	joined := t.joinDays(chosen)
	joined.hardDays = len(numbers)
	return &joined, numbers, nil
}

// chooseBusiestWindow slides a window of the given length over the ends of the steps, and marks in chosen the days of
// the window with the most messages. It marks none if the chosen days already hold a window that is nearly as busy.
func (t Traffic) chooseBusiestWindow(length float64, chosen []bool) {
	starts := t.stepStarts
	before := t.messagesBefore
	dayOf := func(step int) int { return int(starts[step] / Day.Seconds()) }
	var most, mostInChosen float64
	var busiestDays []bool // a subslice of chosen, so that setting it marks the days
	first := 0             // the step in which the window starts
	for end := 1; end < len(starts); end++ {
		from := max(0, starts[end]-length)
		for starts[first+1] <= from {
			first++
		}

		rate := (before[first+1] - before[first]) / (starts[first+1] - starts[first]) // rateOf would copy t
		messages := before[end] - before[first] - rate*(from-starts[first])
		if messages <= mostInChosen {
			continue
		}

		days := chosen[dayOf(first) : dayOf(end-1)+1]
		if !slices.Contains(days, false) {
			mostInChosen = messages
		}

		if messages > most {
			most = messages
			busiestDays = days
		}
	}

	if most <= hardDayMargin*mostInChosen {
		return
	}

	for i := range busiestDays {
		busiestDays[i] = true
	}
}

// joinDays returns the traffic of the chosen days.
func (t Traffic) joinDays(chosen []bool) Traffic {
	joined := Traffic{smoothingError: t.smoothingError, Averaged: t.Averaged}
	for day, isChosen := range chosen {
		if isChosen {
			joined.addPart(t, float64(day)*Day.Seconds(), float64(day+1)*Day.Seconds())
		}
	}
	return joined
}
