package plan

import (
	"fmt"
	"math"
	"slices"
)

// This file shortens long traffic, because a simulation has a fixed number of samples, and takes at
// most 104 days. A backlog depends on the most messages that arrive within each length of time, so the
// days that hold those stand for all. All times are in seconds.

const (
	// maxWholeTraffic is the longest traffic that is simulated as it is.
	maxWholeTraffic = 32 * Day
	// maxHardDays leaves room for the drain after them.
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
	// The peak comes first, so that no margin applies to it. Long windows then cover many shorter ones.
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

// chooseBusiestWindow chooses the days of the window that has the most messages, among those of one length
// that end with a step, unless the days chosen so far have nearly as many.
func (t Traffic) chooseBusiestWindow(length float64, chosen []bool) {
	starts := t.stepStarts
	before := t.messagesBefore
	dayOf := func(step int) int { return int(starts[step] / Day.Seconds()) }
	var most, mostInChosen float64
	var busiestDays []bool // part of chosen
	first := 0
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
