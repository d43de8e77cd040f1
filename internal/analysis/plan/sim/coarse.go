package sim

import (
	"cmp"
	"math"
	"time"
)

const (
	// A batch lengthens each attempt. That is negligible if the oldest age is at least
	// minAgeInAttempts times the longest attempt.
	minAgeInAttempts = 30
	// Otherwise RunCoarse simulates again, with the batch size divided by refinement.
	refinement = 8
)

// RunCoarse simulates 1/n of the messages, like RunSlice, but n may exceed the number of handlers,
// as for an outage of a day. Each message then stands for a batch, whose attempts take that many
// times as long. That keeps the utilisation, the backlog and its age. Short latencies are
// overestimated, so percentiles mean nothing.
func RunCoarse(c Config, n float64) (*Result, error) {
	if err := c.prepare(); err != nil {
		return nil, err
	}
	batch := n / c.divisibleUnits(math.Inf(1))
	if batch <= 1 {
		return RunSlice(c, n)
	}
	o, err := runBatches(c, batch)
	if err != nil || OldestAge(o.Steps) >= minAgeInAttempts*o.LongestAttempt {
		return o, err
	}
	return runBatches(c, max(1, batch/refinement))
}

// runBatches simulates the smallest slice, in which each message stands for a batch of real ones.
func runBatches(c Config, batch float64) (*Result, error) {
	if err := c.prepare(); err != nil {
		return nil, err
	}
	parts := c.scaleDown(c.divisibleUnits(math.Inf(1)))
	c.divideRates(batch)
	c.stretch = batch
	c.Timeout = c.stretched(c.Timeout)
	c.AckInterval = c.stretched(c.AckInterval)
	c.AckRoundTrip = c.stretched(c.AckRoundTrip)
	c.Bin = c.stretched(cmp.Or(c.Bin, c.Step))
	c.Database = c.Database.Scaled(batch)
	c.FailedAttempt = c.FailedAttempt.Scaled(batch)
	c.Stalls = Stalls{c.Stalls.Lengths.Scaled(batch), c.stretched(c.Stalls.Between)}
	for i := range c.Queues {
		if q := &c.Queues[i]; q.Breaker != nil {
			q.Breaker = new(*q.Breaker)
			q.Breaker.Window = c.stretched(q.Breaker.Window)
			q.Breaker.OpenFor = c.stretched(q.Breaker.OpenFor)
		}
	}
	o, err := Run(c)
	if err != nil {
		return nil, err
	}
	o.scaleUp(parts * batch)
	return o, nil
}

func (c *Config) stretched(d time.Duration) time.Duration {
	if c.stretch == 0 {
		return d
	}
	return time.Duration(float64(d) * c.stretch)
}
