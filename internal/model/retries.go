package model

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
	for failures := 1; failures < r.Attempts && len(r.Delays) > 0; failures++ {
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
		out.Delays = append(out.Delays, Seconds(d.Seconds()*by))
	}
	return out
}

// TiersValue returns the delays as a value of topology.tiers.
func (r Retries) TiersValue() string { return "[" + DelayNames(r.Delays) + "]" }

func (r Retries) String() string { return RetriesText(r.Delays, r.Attempts) }

// DistinctDelays returns the delays in increasing order, each once.
func DistinctDelays(delays []time.Duration) []time.Duration {
	return slices.Compact(slices.Sorted(slices.Values(delays)))
}

// BadLuck is the threshold for rare outcomes: a plan ignores an outcome that is expected to affect fewer messages than
// this. Such an outcome occurs in fewer than 1 of 100 scenarios.
const BadLuck = 0.01

// EnoughAttempts returns the attempts with which the delays outlast an outage. It adds spare ones for
// chance failures after the outage, until those would park a message in fewer than 1 of 100 outages.
func EnoughAttempts(delays []time.Duration, outage time.Duration, rate, failShare float64) int {
	const slack = 1.05 // an outage does not end on time
	attempts := Retries{Delays: delays}.FailuresIn(Seconds(slack*outage.Seconds())) + 1
	for spare := 1; attempts < MaxAttempts && ParkedIn(outage, rate, failShare, spare) >= BadLuck; spare++ {
		attempts++
	}
	return min(MaxAttempts, max(attempts, AttemptsFor(rate, failShare)))
}
