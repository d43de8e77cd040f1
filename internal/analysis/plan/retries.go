package plan

import (
	"slices"
	"strconv"
	"time"

	"spillway/workers/retry"
)

// retries are the retry settings of a user's service. A zero field is unknown.
type retries struct {
	delays   []time.Duration // of the first retry, the second, and so on; further retries use the last
	attempts int
}

func (r retries) known() bool { return r.attempts == 1 || r.attempts > 0 && len(r.delays) > 0 }

// or fills in the unknown fields from other.
func (r retries) or(other retries) retries {
	if len(r.delays) == 0 {
		r.delays = other.delays
	}
	if r.attempts == 0 {
		r.attempts = other.attempts
	}
	return r
}

func (r retries) equal(other retries) bool {
	return r.attempts == other.attempts && slices.Equal(r.delays, other.delays)
}

// delay returns the delay after the given number of failed attempts, from 1.
func (r retries) delay(failures int) time.Duration { return r.delays[min(failures, len(r.delays))-1] }

// survives returns the longest outage that leaves an attempt to a message that failed at its start.
func (r retries) survives() (sum time.Duration) {
	for failures := 1; failures < r.attempts; failures++ {
		sum += r.delay(failures)
	}
	return sum
}

// failuresIn returns how many attempts an outage costs a message that failed at its start.
func (r retries) failuresIn(outage time.Duration) int {
	failures := 1
	for age := time.Duration(0); len(r.delays) > 0 && failures < MaxAttempts; failures++ {
		if age += r.delay(failures); age > outage {
			break
		}
	}
	return failures
}

// budget returns the settings as the simulator takes them.
func (r retries) budget() retry.Budget {
	b := retry.Budget{Attempts: r.attempts}
	for i, d := range r.delays {
		b.Tiers = append(b.Tiers, retry.Tier{Routes: []retry.Route{{Key: strconv.Itoa(i), Delay: d}}})
	}
	return b
}

func (r retries) scaled(by float64) retries {
	out := retries{attempts: r.attempts}
	for _, d := range r.delays {
		out.delays = append(out.delays, seconds(d.Seconds()*by))
	}
	return out
}

// tiersValue returns the delays as a value of topology.tiers.
func (r retries) tiersValue() string { return "[" + DelayNames(r.delays) + "]" }

func (r retries) String() string {
	if r.attempts == 1 {
		return "no retries"
	}
	return "delays of " + DelayNames(r.delays) + " with " + strconv.Itoa(r.attempts) + " attempts"
}

// roundDelays are the delays that a plan may add, in increasing order.
var roundDelays = []time.Duration{
	time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour,
}

// alternatives returns the lists of delays to try, the closest to the current ones first: those, those up to a shorter last
// delay, those with a longer one added, and a single delay. They do not depend on the question, so an easier one has no fewer.
func alternatives(current []time.Duration) (lists [][]time.Duration) {
	current = slices.Compact(slices.Sorted(slices.Values(current)))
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
	for _, last := range slices.Backward(lasts) {
		if len(current) == 0 || last < current[len(current)-1] {
			add(upTo(last)...)
		}
	}
	for _, last := range lasts {
		add(upTo(last)...)
	}
	for _, only := range lasts {
		add(only)
	}
	return lists
}
