package plan

import (
	"slices"
	"strconv"
	"time"

	"spillway/workers/retry"
)

// Retries are the retry settings of a consumer. A zero field is unknown.
type Retries struct {
	Delays   []time.Duration // of the first retry, the second, and so on; further retries use the last
	Attempts int
}

// WithDefaults fills in the unknown fields from other.
func (r Retries) WithDefaults(other Retries) Retries {
	if len(r.Delays) == 0 {
		r.Delays = other.Delays
	}
	if r.Attempts == 0 {
		r.Attempts = other.Attempts
	}
	return r
}

// Equal reports whether the delays and the attempts are the same.
func (r Retries) Equal(other Retries) bool {
	return r.Attempts == other.Attempts && slices.Equal(r.Delays, other.Delays)
}

// DelayAfter returns the delay after the given number of failed attempts, from 1.
func (r Retries) DelayAfter(failures int) time.Duration {
	return r.Delays[min(failures, len(r.Delays))-1]
}

// LongestSurvivedOutage returns the longest outage that leaves an attempt to a message that failed
// at its start.
func (r Retries) LongestSurvivedOutage() (sum time.Duration) {
	for failures := 1; failures < r.Attempts; failures++ {
		sum += r.DelayAfter(failures)
	}
	return sum
}

// FailuresIn returns how many attempts an outage costs a message that failed at its start.
func (r Retries) FailuresIn(outage time.Duration) int {
	failures := 1
	for age := time.Duration(0); len(r.Delays) > 0 && failures < MaxAttempts; failures++ {
		if age += r.DelayAfter(failures); age > outage {
			break
		}
	}
	return failures
}

// AsBudget returns the settings as the simulator takes them.
func (r Retries) AsBudget() retry.Budget {
	b := retry.Budget{Attempts: r.Attempts}
	for i, d := range r.Delays {
		b.Tiers = append(b.Tiers, retry.Tier{Routes: []retry.Route{{Key: strconv.Itoa(i), Delay: d}}})
	}
	return b
}

// ScaledBy returns the settings with every delay multiplied.
func (r Retries) ScaledBy(by float64) Retries {
	out := Retries{Attempts: r.Attempts}
	for _, d := range r.Delays {
		out.Delays = append(out.Delays, seconds(d.Seconds()*by))
	}
	return out
}

// TiersValue returns the delays as a value of topology.tiers.
func (r Retries) TiersValue() string { return "[" + DelayNames(r.Delays) + "]" }

func (r Retries) String() string { return RetriesText(r.Delays, r.Attempts) }

// roundDelays are the delays that a plan may add, in increasing order.
var roundDelays = []time.Duration{
	time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour,
}

// AlternativeDelays returns the lists of delays to try, those closest to the current ones first:
// the current delays, then those cut off at a shorter last delay, then those with a longer delay
// added, and last each single delay. For a service with one delay, the single delays come before
// the longer lists.
//
// The lists do not depend on the request, so an easier request never has fewer options.
func AlternativeDelays(current []time.Duration) (lists [][]time.Duration) {
	current = DistinctDelays(current)
	add := func(list ...time.Duration) {
		if len(list) > 0 && !slices.ContainsFunc(lists, func(other []time.Duration) bool { return slices.Equal(list, other) }) {
			lists = append(lists, list)
		}
	}

	// upTo keeps the current delays below last, and appends last: [5s 30s 5m] up to 1m is [5s 30s 1m].
	upTo := func(last time.Duration) []time.Duration {
		cut, _ := slices.BinarySearch(current, last)
		return append(slices.Clone(current[:cut]), last)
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

	if len(current) == 1 { // a service with one delay prefers another single one
		for _, only := range lasts {
			add(only)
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

// ShorterFirstDelays returns the lists of delays to try for a latency, those closest to the current ones first. They
// shorten the first delay, then the first two, and so on, and keep the later ones. The last one always stays: [5s 30s 5m]
// becomes [1s 30s 5m] or [1s 2s 5s 5m]. As a last resort, single delays follow.
func ShorterFirstDelays(current []time.Duration) (lists [][]time.Duration) {
	r := Retries{Delays: current}
	for count := 1; count <= len(roundDelays); count++ {
		kept := current[min(count, len(current)-1):]
		for from := len(roundDelays) - count; from >= 0; from-- {
			first := roundDelays[from : from+count]
			shortensLast := first[count-1] < r.DelayAfter(count)
			if shortensLast && noneLonger(first, r) {
				lists = append(lists, slices.Concat(first, kept))
			}
		}
	}

	for _, only := range slices.Backward(roundDelays) {
		if only <= current[0] && only < current[len(current)-1] {
			lists = append(lists, []time.Duration{only})
		}
	}
	return lists
}

func noneLonger(delays []time.Duration, than Retries) bool {
	for i, delay := range delays {
		if delay > than.DelayAfter(i+1) {
			return false
		}
	}
	return true
}

// DistinctDelays returns the delays in increasing order, each once.
func DistinctDelays(delays []time.Duration) []time.Duration {
	return slices.Compact(slices.Sorted(slices.Values(delays)))
}

// TriedDelaysText names the range of the delays that a plan may add.
func TriedDelaysText() string {
	return "delays from " + DelayNames(roundDelays[:1]) + " to " + DelayNames(roundDelays[len(roundDelays)-1:])
}

// BadLuck is the threshold for rare outcomes: a plan ignores an outcome that is expected to affect fewer messages than
// this. Such an outcome occurs in fewer than 1 of 100 scenarios.
const BadLuck = 0.01

// EnoughAttempts returns the attempts with which the delays outlast an outage. It adds spare ones for
// chance failures after the outage, until those would park a message in fewer than 1 of 100 outages.
func EnoughAttempts(delays []time.Duration, outage time.Duration, rate, failShare float64) int {
	const slack = 1.05 // an outage does not end on time
	attempts := Retries{Delays: delays}.FailuresIn(seconds(slack*outage.Seconds())) + 1
	for spare := 1; attempts < MaxAttempts && ParkedIn(outage, rate, failShare, spare) >= BadLuck; spare++ {
		attempts++
	}
	return min(MaxAttempts, max(attempts, AttemptsFor(rate, failShare)))
}

// Row returns the settings as a RetryRow, without predicted figures.
func (r Retries) Row(name string, instances int) RetryRow {
	row := RetryRow{
		Name:            name,
		Instances:       instances,
		DelaysSeconds:   []float64{},
		Attempts:        r.Attempts,
		SurvivesSeconds: r.LongestSurvivedOutage().Seconds(),
	}

	for _, d := range r.Delays {
		row.DelaysSeconds = append(row.DelaysSeconds, d.Seconds())
	}
	return row
}
