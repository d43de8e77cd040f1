package sim

import "math"

const (
	// Stretching lengthens each attempt. That is negligible in an age of at least minAgeInAttempts
	// times the longest attempt.
	minAgeInAttempts = 30
	// refinement is the ratio between the messages of a rough simulation and those of a fine one.
	refinement = 8
)

// RunCoarse simulates 1/n of the messages, like RunSlice, but n may exceed the number of handlers,
// as for an outage of a day. That keeps the utilisation, the backlog and its age. Short latencies are
// overestimated, so percentiles mean nothing. If even the oldest age is short, it simulates again
// with more messages.
func RunCoarse(c Config, n float64) (*Result, error) {
	if err := c.prepare(); err != nil {
		return nil, err
	}
	handlers := c.largestQueueUnits(math.Inf(1))

	o, err := runScaledDown(c, n)
	if err != nil || n <= handlers || OldestAge(o.Steps) >= minAgeInAttempts*o.LongestAttempt {
		return o, err
	}
	return runScaledDown(c, max(handlers, n/refinement))
}
