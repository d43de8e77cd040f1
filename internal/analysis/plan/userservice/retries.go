package userservice

import (
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/workers/retry"
)

// Retries are the retry settings of a service. A zero field is unknown.
type Retries struct {
	Delays   []time.Duration // of the first retry, the second, and so on; further retries use the last
	Attempts int
}

// withDefaults fills in the unknown fields from other.
func (r Retries) withDefaults(other Retries) Retries {
	if len(r.Delays) == 0 {
		r.Delays = other.Delays
	}
	if r.Attempts == 0 {
		r.Attempts = other.Attempts
	}
	return r
}

func (r Retries) equal(other Retries) bool {
	return r.Attempts == other.Attempts && slices.Equal(r.Delays, other.Delays)
}

// delayAfter returns the delay after the given number of failed attempts, from 1.
func (r Retries) delayAfter(failures int) time.Duration {
	return r.Delays[min(failures, len(r.Delays))-1]
}

// longestSurvivedOutage returns the longest outage that leaves an attempt to a message that failed
// at its start.
func (r Retries) longestSurvivedOutage() (sum time.Duration) {
	for failures := 1; failures < r.Attempts; failures++ {
		sum += r.delayAfter(failures)
	}
	return sum
}

// failuresIn returns how many attempts an outage costs a message that failed at its start.
func (r Retries) failuresIn(outage time.Duration) int {
	failures := 1
	for age := time.Duration(0); len(r.Delays) > 0 && failures < plan.MaxAttempts; failures++ {
		if age += r.delayAfter(failures); age > outage {
			break
		}
	}
	return failures
}

// asBudget returns the settings as the simulator takes them.
func (r Retries) asBudget() retry.Budget {
	b := retry.Budget{Attempts: r.Attempts}
	for i, d := range r.Delays {
		b.Tiers = append(b.Tiers, retry.Tier{Routes: []retry.Route{{Key: strconv.Itoa(i), Delay: d}}})
	}
	return b
}

func (r Retries) scaledBy(by float64) Retries {
	out := Retries{Attempts: r.Attempts}
	for _, d := range r.Delays {
		out.Delays = append(out.Delays, seconds(d.Seconds()*by))
	}
	return out
}

// tiersValue returns the delays as a value of topology.tiers.
func (r Retries) tiersValue() string { return "[" + plan.DelayNames(r.Delays) + "]" }

func (r Retries) String() string { return plan.RetriesText(r.Delays, r.Attempts) }

// roundDelays are the delays that a plan may add, in increasing order.
var roundDelays = []time.Duration{
	time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour,
}

// alternativeDelays returns the lists of delays to try, those closest to the current ones first:
// the current delays, then those cut off at a shorter last delay, then those with a longer delay
// added, and last each single delay. For a service with one delay, the single delays come before
// the longer lists.
//
// The lists do not depend on the request, so an easier request never has fewer options.
func alternativeDelays(current []time.Duration) (lists [][]time.Duration) {
	current = distinctDelays(current)
	add := func(list ...time.Duration) {
		if len(list) > 0 && !slices.ContainsFunc(lists, func(other []time.Duration) bool { return slices.Equal(list, other) }) {
			lists = append(lists, list)
		}
	}
	upTo := func(last time.Duration) []time.Duration {
		shorter, _ := slices.BinarySearch(current, last)
		return append(slices.Clone(current[:shorter]), last)
	}
	add(current...)
	lasts := slices.Sorted(slices.Values(slices.Concat(roundDelays, current)))
	shorter := lasts
	if len(current) > 0 {
		shorter = lasts[:slices.Index(lasts, current[len(current)-1])]
	}
	for _, last := range slices.Backward(shorter) {
		add(upTo(last)...)
	}
	for i := 0; i < len(lasts) && len(current) == 1; i++ {
		add(lasts[i])
	}
	for _, last := range lasts {
		add(upTo(last)...)
	}
	for _, only := range lasts {
		add(only)
	}
	return lists
}
