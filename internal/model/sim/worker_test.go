package sim_test

import (
	"testing"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/testutil/must"
	"spillway/workers/service"
)

// threePods drain 3,000 messages with 6 handlers each, whose calls take 120 ms: 150 msg/s.
func threePods(t *testing.T) sim.Config {
	t.Helper()
	c := backlogOf(t, 120*time.Millisecond)
	c.Backlog = 3000
	c.Queues = []sim.Queue{{Count: 1, Workers: 3, Concurrency: 6, Prefetch: 6, AckBatch: 1}}
	return c
}

func TestWorkers_haveTheThroughputOfPods(t *testing.T) {
	t.Parallel()
	throughout := func(fail service.Shares) []sim.Outage { return []sim.Outage{{For: time.Hour, Fail: fail}} }
	for name, row := range map[string]struct {
		change func(*sim.Config)
		rate   float64
	}{
		"two connections each, for 30 ms": {func(c *sim.Config) { c.DatabaseShare, c.Queues[0].Connections = 0.25, 2 }, 150},
		"one connection each":             {func(c *sim.Config) { c.DatabaseShare, c.Queues[0].Connections = 0.25, 1 }, 3 / 0.03},
		"two shared connections":          {func(c *sim.Config) { c.DatabaseShare, c.Pool = 0.25, 2 }, 2 / 0.03},
		"one is five times as slow":       {func(c *sim.Config) { c.WorkerFaults = throughout(service.Shares{Factor: 5, Workers: 1}) }, 110},
		"and all are twice as slow": {func(c *sim.Config) {
			c.WorkerFaults, c.Outages = throughout(service.Shares{Factor: 5, Workers: 1}), throughout(service.Shares{Factor: 2})
		}, 55},
		"a class of 10 calls a second": {func(c *sim.Config) { c.Classes = []sim.Class{{Work: c.Work, RateLimit: 10}} }, 30},
	} {
		c := threePods(t)
		row.change(&c)
		within(t, name, 3000/run(t, c).Drained.Seconds(), row.rate, 0.03)

		c.Backlog = 60_000
		within(t, name+", scaled down", 60_000/must.Get(sim.RunSlice(c, 9))(t).Drained.Seconds(), row.rate, 0.03)
	}
}

// A worker of 10 msg/s gets a third of 60, so its prefetch fills, and a message waits for all of it.
func TestSlowWorker_holdsItsPrefetch(t *testing.T) {
	t.Parallel()
	for prefetch, seconds := range map[int]float64{48: 4.8, 6: 0.6} {
		c := threePods(t)
		c.Backlog, c.Load, c.Queues[0].Prefetch = 0, flat(t, 60, time.Minute), prefetch
		c.WorkerFaults = []sim.Outage{{For: time.Hour, Fail: service.Shares{Factor: 5, Workers: 1}}}
		within(t, "the longest sojourn", run(t, c).LongestSojourn.Seconds(), seconds, 0.02)
	}
}

// The first 20 messages pass their limit at 1 a second. The last one needs only a place in the prefetch.
func TestClassLimit_holdsThePrefetchButNoHandler(t *testing.T) {
	t.Parallel()
	for prefetch, seconds := range map[int]float64{21: 0.12, 11: 9.24} {
		c := threePods(t)
		c.Backlog = 21
		c.Queues = []sim.Queue{{Count: 1, Workers: 1, Concurrency: 1, Prefetch: prefetch, AckBatch: 1}}
		c.Classes = []sim.Class{{Work: c.Work, RateLimit: 1}, {Work: c.Work}}
		c.ClassOf = func(seq int64) int { return int(seq / 20) }
		within(t, "the sojourn of the other class", run(t, c).Classes[1].LongestSojourn.Seconds(), seconds, 0.06)
	}
}

// In an outage of 10 s, one message uses up its attempts of 3 s each before the next gets any.
func TestInPlace_retriesBeforeTheNextMessage(t *testing.T) {
	t.Parallel()
	c := threePods(t)
	c.Backlog, c.Return = 20, sim.InPlace
	c.Queues = []sim.Queue{{Count: 1, Workers: 1, Concurrency: 1, Prefetch: 20, AckBatch: 1}}
	c.Budget = model.Retries{Delays: []time.Duration{3 * time.Second}, Attempts: 2}.AsBudget()
	c.Outages = []sim.Outage{{For: 10 * time.Second}}
	if o := run(t, c); o.TotalParked() != 3 || o.Applied != 17 || o.Deliveries != 20 {
		t.Errorf("%d parked and %d applied in %d deliveries, want 3 and 17 in 20", o.TotalParked(), o.Applied, o.Deliveries)
	}
}
