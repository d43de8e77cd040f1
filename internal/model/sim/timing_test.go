package sim_test

import (
	"math"
	"testing"
	"time"

	"spillway/internal/model/sim"
	"spillway/internal/testutil/must"
)

func TestTiming_namesWhereTheOldestMessageWaited(t *testing.T) {
	t.Parallel()
	backlog := func(c *sim.Config) {
		c.Load = nil
		c.Backlog = 400
	}
	crowd := func(c *sim.Config) { // a handler for each message, so that none waits for one
		backlog(c)
		c.Concurrency = 400
		c.Prefetch = 400
	}

	for stage, change := range map[sim.Stage]func(*sim.Config){
		sim.InCall:      func(c *sim.Config) { c.Load = flat(t, 1, time.Minute) },
		sim.InQueue:     backlog,
		sim.InWorker:    func(c *sim.Config) { backlog(c); c.Prefetch = 400 },
		sim.AtRateLimit: func(c *sim.Config) { crowd(c); c.RateLimit = 50 },
		sim.AtPool:      func(c *sim.Config) { crowd(c); c.Pool = 1 },
		sim.AtRowLock:   func(c *sim.Config) { crowd(c); c.RowOf = func(int64) int { return 0 } },
		sim.AtServers:   func(c *sim.Config) { crowd(c); c.Capacity = 50 },
		sim.InLinger: func(c *sim.Config) {
			c.Load = flat(t, 0.2, time.Minute)
			c.Batch = sim.Batch{Size: 2, Linger: time.Second}
		},
		sim.InRetryDelay: func(c *sim.Config) { c.Fail.Transient = 0.1 },
		sim.InOutage: func(c *sim.Config) {
			c.Load = flat(t, 1, 20*time.Minute)
			c.Outages = []sim.Outage{{From: time.Second, For: 10 * time.Minute}}
		},
	} {
		c := halfLoaded(t)
		c.Database = sim.Constant(10 * time.Millisecond)
		c.Workers, c.Concurrency, c.Prefetch, c.AckBatch = 1, 1, 1, 1
		c.Load = flat(t, 10, time.Minute)
		c.Budget.Attempts = 1000
		c.Budget.MaxAge = time.Hour
		change(&c)

		timing := must.Get(sim.Run(c))(t).Timings[0]
		if shares := timing.Oldest.Shares(); shares[stage] < 0.6 {
			t.Errorf("stage %d: the shares are %.2f", stage, shares)
		}
		if sum, age := timing.Oldest.Total(), float64(timing.OldestAge); math.Abs(sum-age) > 1e-3*age {
			t.Errorf("stage %d: the stages add up to %v of %v", stage, time.Duration(sum), timing.OldestAge)
		}
	}
}
