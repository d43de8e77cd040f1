package solve

import (
	"slices"
	"time"

	"spillway/internal/model"
)

// This file has the steps of the remedies that change the retry delays, which every model has.

// NextDelays returns the design that follows an obstacle's under ShorterDelays, LongerLastDelay or SingleDelay. current are
// the user's delays, and isAllowed says whether the system can have those of a design.
func NextDelays(r Remedy, at *Obstacle, current []time.Duration, hasOutage bool, isAllowed func(Design) bool) []Design {
	if len(current) == 0 {
		return nil
	}
	lists := delayLists(r, current, hasOutage)

	own := slices.IndexFunc(lists, func(list []time.Duration) bool { return slices.Equal(list, at.Delays) })
	hasOtherRemedy := own < 0 && at.Delays != nil
	if hasOtherRemedy && r != SingleDelay { // only a single delay replaces any others
		return nil
	}

	for _, list := range lists[own+1:] {
		if next := at.With(func(d *Design) { d.Delays = list }); isAllowed(next[0]) {
			return next
		}
	}
	return nil
}

// EveryDelays returns a design for each list of delays that a plan may choose for an outage.
func EveryDelays(current []time.Duration) (designs []Design) {
	for _, r := range []Remedy{ShorterDelays, LongerLastDelay, SingleDelay} {
		const hasOutage = true
		for _, list := range delayLists(r, current, hasOutage) {
			designs = append(designs, Design{Delays: list, Remedies: []Remedy{r}})
		}
	}
	return designs
}

// delayLists returns the steps of a remedy, the closest to the current delays first. They do not depend on the
// objectives, so an easier question never has fewer options.
func delayLists(r Remedy, current []time.Duration, hasOutage bool) (lists [][]time.Duration) {
	if r == ShorterDelays && !hasOutage {
		return shorterFirstDelays(current)
	}

	current = model.DistinctDelays(current)
	longest := slices.Max(current)
	for _, last := range model.DistinctDelays(slices.Concat(RoundDelays, current)) {
		below, _ := slices.BinarySearch(current, last)
		upToLast := append(slices.Clone(current[:below]), last) // [5s 30s 5m] up to 1m is [5s 30s 1m]
		switch {
		case r == ShorterDelays && last < longest:
			lists = slices.Insert(lists, 0, upToLast)
		case r == LongerLastDelay && last > longest:
			lists = append(lists, upToLast)
		case r == SingleDelay && last > current[0]:
			lists = append(lists, []time.Duration{last})
		}
	}
	return lists
}

// RoundDelays are the delays that a plan may add, in increasing order.
var RoundDelays = []time.Duration{
	time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour,
}

// shorterFirstDelays returns the lists of delays to try for a latency, those closest to the current ones first. They
// shorten the first delay, then the first two, and so on, and keep the later ones. The last one always stays: [5s 30s 5m]
// becomes [1s 30s 5m] or [1s 2s 5s 5m]. As a last resort, single delays follow.
func shorterFirstDelays(current []time.Duration) (lists [][]time.Duration) {
	r := model.Retries{Delays: current}
	for count := 1; count <= len(RoundDelays); count++ {
		kept := current[min(count, len(current)-1):]
		for from := len(RoundDelays) - count; from >= 0; from-- {
			first := RoundDelays[from : from+count]
			shortensLast := first[count-1] < r.DelayAfter(count)
			if shortensLast && noneLonger(first, r) {
				lists = append(lists, slices.Concat(first, kept))
			}
		}
	}

	for _, only := range slices.Backward(RoundDelays) {
		if only <= current[0] && only < current[len(current)-1] {
			lists = append(lists, []time.Duration{only})
		}
	}
	return lists
}

func noneLonger(delays []time.Duration, than model.Retries) bool {
	for i, delay := range delays {
		if delay > than.DelayAfter(i+1) {
			return false
		}
	}
	return true
}
