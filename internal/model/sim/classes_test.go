package sim_test

import (
	"fmt"
	"testing"
	"time"

	"spillway/internal/model/queueing"
	"spillway/internal/model/sim"
	"spillway/internal/testutil/must"
	"spillway/loadgen/arrival"
	"spillway/loadgen/random"
	"spillway/workers/service"
)

func work(t *testing.T, distribution string, mean time.Duration) service.Time {
	t.Helper()
	return must.Get(service.NewTime(distribution, mean, 0, time.Hour, 0, 1))(t)
}

// ideal returns a system without round trips, in which a share of the random arrivals is of the first of two classes.
func ideal(t *testing.T, rate, share float64, span time.Duration, classes ...sim.Class) sim.Config {
	t.Helper()
	c := halfLoaded(t)
	c.Load = flat(t, rate, span)
	c.Arrivals = arrival.Poisson
	c.Database = sim.Constant(time.Nanosecond)
	c.Queues = []sim.Queue{{Count: 1, Workers: 1, Prefetch: 1, Concurrency: 1, AckBatch: 1}}
	c.Classes = classes
	c.ClassOf = func(seq int64) int {
		if random.Chance(7, uint64(seq)) < share {
			return 0
		}
		return 1
	}
	return c
}

func meanSeconds(o *sim.Result) float64 { return o.Sojourn.Mean() / 1e9 }

// A. Cobham, Priority assignment in waiting line problems, Operations Research 2(1), 1954.
func TestPriorities_agreeWithCobham(t *testing.T) {
	t.Parallel()
	const urgent, other = 0.01, 0.04 // seconds
	for _, rate := range []float64{15, 24} {
		o := run(t, ideal(t, rate, 0.3, 5*time.Hour,
			sim.Class{Priority: 9, Work: work(t, service.Fixed, 10*time.Millisecond)},
			sim.Class{Work: work(t, "exponential", 40*time.Millisecond)}))
		residual := (0.3*rate*urgent*urgent + 0.7*rate*2*other*other) / 2
		high := 0.3 * rate * urgent
		all := high + 0.7*rate*other
		within(t, "the wait of the urgent class", meanSeconds(o.Classes[0])-urgent, residual/(1-high), 0.05)
		within(t, "the wait of the other class", meanSeconds(o.Classes[1])-other, residual/((1-high)*(1-all)), 0.05)
	}
}

func TestQueues_eachAgreesWithErlangC(t *testing.T) {
	t.Parallel()
	c := ideal(t, 200, 0.75, 5*time.Hour,
		sim.Class{Work: work(t, "exponential", 20*time.Millisecond)},
		sim.Class{Queue: 1, Work: work(t, "exponential", 160*time.Millisecond)})
	c.Queues = []sim.Queue{
		{Count: 1, Workers: 4, Prefetch: 1, Concurrency: 1, AckBatch: 1},
		{Count: 1, Workers: 2, Prefetch: 5, Concurrency: 5, AckBatch: 1},
	}
	o := run(t, c)
	for i, s := range []queueing.Station{{Arrivals: 150, Service: 0.02, Handlers: 4}, {Arrivals: 50, Service: 0.16, Handlers: 10}} {
		want := queueing.ErlangC(s.Handlers, s.Arrivals*s.Service) / (s.Capacity() - s.Arrivals)
		within(t, fmt.Sprint("the wait in queue ", i), meanSeconds(o.Classes[i])-s.Service, want, 0.05)
	}
}

// backlogOf returns 2,000 messages that wait for eight handlers.
func backlogOf(t *testing.T, mean time.Duration) sim.Config {
	t.Helper()
	c := halfLoaded(t)
	c.Load = nil
	c.Backlog = 2000
	c.Database = sim.Constant(time.Microsecond)
	c.Work = work(t, service.Fixed, mean)
	return c
}

func TestCalls_haveTheCapacityOfArithmetic(t *testing.T) {
	t.Parallel()
	ownRow := func(seq int64) int { return int(seq) }
	for name, row := range map[string]struct {
		change  func(*sim.Config)
		seconds float64
	}{
		"full batches":         {func(c *sim.Config) { c.Batch = sim.Batch{Size: 10, PerMessage: time.Millisecond} }, 2000.0 / 80 * 0.11},
		"batches that linger":  {func(c *sim.Config) { c.Batch, c.AckBatch = sim.Batch{Size: 100, Linger: time.Second}, 1 }, 2000.0 / 100 * 1.1},
		"a limit at the quota": {func(c *sim.Config) { c.Quota, c.RateLimit = 50, 50 }, 40},
		"a call in a pool":     {func(c *sim.Config) { c.RowOf, c.Pool = ownRow, 2 }, 100},
		"a call in one lock":   {func(c *sim.Config) { c.RowOf = func(int64) int { return 0 } }, 200},
		"a call before a pool": {func(c *sim.Config) { c.Pool = 2 }, 25},
	} {
		c := backlogOf(t, 100*time.Millisecond)
		row.change(&c)
		o := run(t, c)
		within(t, name, o.Drained.Seconds(), row.seconds, 0.05) // the last batches may not fill
		if o.Applied != 2000 || o.Retries != 0 {
			t.Errorf("%s: %d applied after %d retries", name, o.Applied, o.Retries)
		}
	}
}

func TestQuota_refusesWhatExceedsItsBucket(t *testing.T) {
	t.Parallel()
	c := backlogOf(t, 0)
	c.Quota = 50
	c.Budget.Attempts = 1
	o := run(t, c)
	if o.OverQuota != o.TotalParked() || float64(o.Applied) > 50*(1+o.End.Seconds()) || o.Applied < 50 {
		t.Errorf("%d applied in %s, %d refused and %d parked", o.Applied, o.End, o.OverQuota, o.TotalParked())
	}
}

func TestBatches_aPermanentFailureFailsAllOrOne(t *testing.T) {
	t.Parallel()
	for _, mode := range []sim.ReturnMode{sim.ByTier, sim.Immediately, sim.AfterSleep} {
		c := backlogOf(t, time.Millisecond)
		c.Return = mode
		c.Budget.Attempts = 2
		c.Fail.Permanent = 0.01
		c.Batch = sim.Batch{Size: 10, Isolate: true}
		each := run(t, c)
		c.Batch.Isolate = false
		all := run(t, c)
		if each.Retries != 0 || each.TotalParked() == 0 || all.Retries < 9*each.TotalParked() || all.Left+each.Left != 0 {
			t.Errorf("mode %d: with each, %d parked and %d retries; with all, %d retries", mode, each.TotalParked(), each.Retries, all.Retries)
		}
	}
}

// campaign returns a class with a queue of three handlers, beside a backlog of 40,000 in five queues of seven.
func campaign(t *testing.T) sim.Config {
	t.Helper()
	c := ideal(t, 100, 1, 2*time.Minute,
		sim.Class{Name: "reset", Work: work(t, service.Fixed, 20*time.Millisecond)},
		sim.Class{Name: "mail", Queue: 1, Work: work(t, service.Fixed, 70*time.Millisecond)})
	c.Backlog = 40_000
	c.QueueOf = inTurn
	c.ClassOf = func(seq int64) int { return map[bool]int{true: 1}[seq < 40_000] }
	c.Queues = []sim.Queue{
		{Count: 1, Workers: 3, Prefetch: 1, Concurrency: 1, AckBatch: 1},
		{Count: 5, Workers: 1, Prefetch: 7, Concurrency: 7, AckBatch: 1},
	}
	return c
}

func TestRunSlice_keepsTheCapacityOfEachQueue(t *testing.T) {
	t.Parallel()
	for _, n := range []float64{1, 2, 4, 9, 35} {
		c := campaign(t)
		o := must.Get(sim.RunSlice(c, n))(t)
		within(t, fmt.Sprint("the drain time in a slice of ", n), o.Classes[1].Drained.Seconds(), 80, 0.01)
		c.Load = flat(t, 300, 2*time.Minute) // twice what its handlers can do
		o = must.Get(sim.RunSlice(c, n))(t)
		within(t, fmt.Sprint("the oldest age of an overload in a slice of ", n), sim.OldestAge(o.Classes[0].Steps).Seconds(), 120, 0.1)
	}
}

func TestOutage_ofOneClassSparesAnotherQueue(t *testing.T) {
	t.Parallel()
	c := campaign(t)
	c.Timeout = time.Second
	c.Outages = []sim.Outage{{From: 10 * time.Second, For: 20 * time.Second, Fail: service.Shares{Delay: time.Minute, Class: "mail"}}}
	o := run(t, c)
	if reset, mail := o.Classes[0], o.Classes[1]; reset.Retries != 0 || reset.LongestSojourn > time.Second || mail.Retries == 0 || mail.Retries != o.Retries {
		t.Errorf("resets took up to %s, with %d retries; mails had %d", reset.LongestSojourn, reset.Retries, mail.Retries)
	}
	c.Pool = 20
	c.RowOf = func(seq int64) int { return int(seq) }
	if reset := run(t, c).Classes[0]; reset.LongestSojourn < 10*time.Second {
		t.Errorf("with a pool that the hanging calls hold, resets took only %s", reset.LongestSojourn)
	}
}

func inTurn(seq int64, queues int) int { return int(seq % int64(queues)) }
