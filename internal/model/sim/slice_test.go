package sim_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"spillway/internal/model/sim"
	"spillway/internal/testutil/must"
	"spillway/loadgen/arrival"
	"spillway/loadgen/random"
	"spillway/workers/breaker"
	"spillway/workers/service"
)

// The systems of this file have calls of 20 ms, and one limit of about 200 msg/s.
const (
	callTime = 20 * time.Millisecond
	limited  = 200.0
)

// limit gives a system of 64 handlers a limit, and returns it in messages per second.
type limit struct {
	name  string
	apply func(c *sim.Config, r *rand.Rand) float64
}

func rowsWith(hotShare float64, rows int) func(int64) int {
	return func(seq int64) int {
		if random.Chance(1, uint64(seq)) < hotShare {
			return 0
		}
		return 1 + int(random.Chance(2, uint64(seq))*float64(rows))
	}
}

func limits() []limit {
	calls := 1 / callTime.Seconds()
	return []limit{
		{"handlers", func(c *sim.Config, r *rand.Rand) float64 {
			q := &c.Queues[0]
			q.Workers, q.Concurrency = 2+r.IntN(3), 2+r.IntN(2)
			return float64(q.Handlers()) * calls
		}},
		{"prefetch", func(c *sim.Config, _ *rand.Rand) float64 {
			c.AckRoundTrip = 14 * callTime
			c.Queues[0].Prefetch = 8
			return 64 * calls / 15
		}},
		{"several queues", func(c *sim.Config, r *rand.Rand) float64 {
			c.Queues[0] = sim.Queue{Count: 3 + r.IntN(4), Workers: 1, Concurrency: 2, Prefetch: 4, AckBatch: 1}
			return float64(c.Queues[0].Handlers()) * calls
		}},
		{"rate limit", func(c *sim.Config, _ *rand.Rand) float64 { c.RateLimit = limited; return limited }},
		{"rate limit of a queue", func(c *sim.Config, _ *rand.Rand) float64 { c.Queues[0].RateLimit = limited; return limited }},
		{"servers", func(c *sim.Config, _ *rand.Rand) float64 { c.Capacity = limited; return limited }},
		{"confirm window", func(c *sim.Config, r *rand.Rand) float64 {
			c.ConfirmWindow, c.PublishDelay = float64(2+r.IntN(4)), callTime
			return c.ConfirmWindow * calls
		}},
		{"slots", func(c *sim.Config, r *rand.Rand) float64 {
			c.WorkSlots = 3 + r.IntN(4)
			return float64(c.WorkSlots) * calls
		}},
		{"pool", func(c *sim.Config, r *rand.Rand) float64 {
			c.Pool, c.Database = 3+r.IntN(4), sim.Constant(callTime)
			return float64(c.Pool) * calls
		}},
		{"pool around calls", func(c *sim.Config, r *rand.Rand) float64 {
			c.Pool, c.RowOf = 3+r.IntN(4), rowsWith(0, 100_000)
			return float64(c.Pool) * calls
		}},
		{"hot row", func(c *sim.Config, r *rand.Rand) float64 {
			share := 0.15 + 0.2*r.Float64()
			c.RowOf = rowsWith(share, 1000)
			return calls / share
		}},
		{"one row", func(c *sim.Config, _ *rand.Rand) float64 { c.RowOf = rowsWith(1, 0); return calls }},
		{"quota", func(c *sim.Config, _ *rand.Rand) float64 { c.Quota = limited; return limited }},
		{"batches", func(c *sim.Config, r *rand.Rand) float64 {
			c.Batch = sim.Batch{Size: 3, Linger: callTime}
			c.Queues[0].Workers, c.Queues[0].Concurrency = 1+r.IntN(3), 1
			return float64(c.Queues[0].Handlers()) * 3 * calls
		}},
		{"batches under a quota", func(c *sim.Config, _ *rand.Rand) float64 {
			c.Batch = sim.Batch{Size: 10, Linger: 5 * callTime}
			c.Queues[0] = sim.Queue{Count: 1, Workers: 1, Concurrency: 8, Prefetch: 80, AckBatch: 16}
			c.Quota = limited / 10
			return limited
		}},
	}
}

// situation gives a system with some capacity its load.
type situation struct {
	name  string
	apply func(t *testing.T, c *sim.Config, r *rand.Rand, capacity float64)
}

// span is the length of a drawn load.
const span = 20 * time.Minute

func situations() []situation {
	below := func(t *testing.T, c *sim.Config, r *rand.Rand, capacity float64) {
		c.Load = flat(t, capacity*(0.3+0.3*r.Float64()), span)
	}
	return []situation{
		{"below saturation", below},
		{"above saturation", func(t *testing.T, c *sim.Config, r *rand.Rand, capacity float64) {
			c.Load = flat(t, capacity*(1.2+0.5*r.Float64()), span)
		}},
		{"backlog", func(t *testing.T, c *sim.Config, r *rand.Rand, capacity float64) {
			below(t, c, r, capacity)
			c.Backlog = int64(capacity * span.Seconds() / 4)
		}},
		{"outage", func(t *testing.T, c *sim.Config, r *rand.Rand, capacity float64) {
			below(t, c, r, capacity)
			c.Outages = []sim.Outage{{From: span / 10, For: span / 4}}
			c.Budget.Tiers = c.Budget.Tiers[:2]
			if c.Budget.Attempts = 4; r.IntN(2) == 0 {
				c.Budget.Attempts = 100
				c.Queues[0].Breaker = &breaker.Settings{FailureRatio: 0.5, Window: 5 * time.Second, MinSamples: 20, OpenFor: time.Second, Probes: 3}
			}
		}},
	}
}

func TestScaledDown_hasTheFiguresOfTheWhole(t *testing.T) {
	t.Parallel()
	compareDrawnSystems(t, 1)
}

func compareDrawnSystems(t *testing.T, seed uint64) {
	t.Helper()
	for i, l := range limits() {
		for k, s := range situations() {
			t.Run(fmt.Sprintf("%s/%s/seed %d", l.name, s.name, seed), func(t *testing.T) {
				t.Parallel()
				r := rand.New(rand.NewPCG(seed, uint64(i<<8|k)))
				c := halfLoaded(t)
				c.Seed, c.Arrivals, c.HasConstantRate, c.QueueOf = seed, arrival.Poisson, true, inTurn
				c.Queues = []sim.Queue{{Count: 1, Workers: 8, Concurrency: 8, Prefetch: 16, AckBatch: 1}}
				c.Work, c.Database = work(t, service.Fixed, callTime), sim.Constant(10*time.Microsecond)
				c.Step = time.Second
				s.apply(t, &c, r, l.apply(&c, r))

				whole := run(t, c)
				compareWithWhole(t, "RunSlice", must.Get(sim.RunSlice(c, 3+5*r.Float64()))(t), whole)
				compareWithWhole(t, "RunCoarse", must.Get(sim.RunCoarse(c, 8+8*r.Float64()))(t), whole)
			})
		}
	}
}

func compareWithWhole(t *testing.T, name string, scaled, whole *sim.Result) {
	t.Helper()
	const tolerance = 0.15
	if scaled.Slices == 1 && name == "RunCoarse" && sim.OldestAge(whole.Steps) > time.Minute {
		t.Errorf("%s simulated every message", name)
	}
	within(t, name+": throughput", appliedUnderLoad(scaled), appliedUnderLoad(whole), tolerance)
	within(t, name+": drain time", scaled.Drained.Seconds(), whole.Drained.Seconds(), tolerance)

	// A known limit: if a quota refuses calls, the few messages that it refuses at every attempt are only roughly
	// right, and long ages may be overstated by up to a half.
	hasRefusals := whole.OverQuota > 0
	parked, wantParked := float64(scaled.TotalParked()), float64(whole.TotalParked())
	if areFew := max(parked, wantParked) < 0.005*float64(whole.Offered); !hasRefusals || !areFew {
		within(t, name+": parked", parked, wantParked, tolerance)
	}

	oldest := func(o *sim.Result) float64 { return max(o.LongestSojourn, sim.OldestAge(o.Steps)).Seconds() }
	percentile := func(o *sim.Result, q float64) float64 { return time.Duration(o.Sojourn.ValueAtPercentile(q)).Seconds() }
	compareAge := func(what string, got, want float64) {
		switch {
		case hasRefusals && want < got && got < 1.5*want:
		case want > 10:
			within(t, name+": "+what, got, want, tolerance)
		case got < (1-tolerance)*want:
			t.Errorf("%s: %s is %.3f s, which understates %.3f s", name, what, got, want)
		}
	}

	compareAge("p99", percentile(scaled, 99), percentile(whole, 99))
	if median := percentile(whole, 50); median < 1 { // a longer one is on the edge of a backlog, where any error is magnified
		compareAge("p50", percentile(scaled, 50), median)
	}
	if oldest(whole) > 10 {
		compareAge("oldest age", oldest(scaled), oldest(whole))
	} else { // the maximum of random waits varies by half between two whole simulations
		compareAge("oldest age", oldest(scaled), percentile(whole, 99.99))
	}
}

func appliedUnderLoad(o *sim.Result) (sum float64) {
	for _, step := range o.Steps[:min(len(o.Steps), int(span/o.Step))] {
		sum += float64(step.Applied)
	}
	return sum
}

// A class that keeps up has its own short waits, although the other one falls behind for an hour.
func TestRunSlice_keepsTheShortWaitsOfASteadyClass(t *testing.T) {
	t.Parallel()
	c := ideal(t, 200, 0.5, time.Hour,
		sim.Class{Work: work(t, "exponential", 20*time.Millisecond)},
		sim.Class{Queue: 1, Work: work(t, service.Fixed, 200*time.Millisecond)})
	c.HasConstantRate = true
	c.Batch = sim.Batch{Size: 2, Linger: 10 * time.Millisecond}
	c.Queues = slices.Repeat([]sim.Queue{{Count: 1, Workers: 1, Prefetch: 16, Concurrency: 8, AckBatch: 1}}, 2)
	whole, slice := run(t, c), must.Get(sim.RunSlice(c, 8))(t)

	if slice.Slices < 8 {
		t.Errorf("it simulated 1/%v of the messages, want at most 1/8", slice.Slices)
	}
	for i := range c.Classes {
		p99 := func(o *sim.Result) float64 { return float64(o.Classes[i].Sojourn.ValueAtPercentile(99)) }
		within(t, fmt.Sprint("the p99 of class ", i), p99(slice), p99(whole), 0.1)
	}
}

func TestMaxDelay_agesAMessageByItsWholeDelay(t *testing.T) {
	t.Parallel()
	c := halfLoaded(t)
	c.Fail.Transient = 0.3
	c.Budget.MaxAge = 4 * time.Minute
	whole := run(t, c)
	c.MaxDelay = time.Second
	short := run(t, c)

	if short.End > 70*time.Second || whole.End < 5*time.Minute {
		t.Errorf("the simulations end after %s and %s", short.End, whole.End)
	}
	within(t, "mean sojourn", short.Sojourn.Mean(), whole.Sojourn.Mean(), 0.02)
	within(t, "oldest age", sim.OldestAge(short.Steps).Seconds(), sim.OldestAge(whole.Steps).Seconds(), 0.02)
	within(t, "parked for their age", float64(short.TotalParked()), math.Pow(0.3, 4)*24_000, 0.15)
}

func TestBacklog_theFirstWorkerFillsItsPrefetch(t *testing.T) {
	t.Parallel()
	for prefetch, seconds := range map[int]float64{250: 18, 60: 9, 1: 4.5} {
		c := backlogOf(t, 150*time.Millisecond)
		c.Backlog, c.Workers, c.Concurrency, c.Prefetch, c.AckBatch = 120, 4, 1, prefetch, 1
		within(t, fmt.Sprint("the drain time with a prefetch of ", prefetch), run(t, c).Drained.Seconds(), seconds, 0.01)
	}
}

func TestConfirmWindow_limitsADistantPublisher(t *testing.T) {
	t.Parallel()
	for window, seconds := range map[float64]float64{1: 240, 2: 120, 5: 60} {
		c := halfLoaded(t)
		c.PublishDelay, c.ConfirmWindow = 10*time.Millisecond, window
		within(t, fmt.Sprint("the time to publish with a window of ", window), run(t, c).End.Seconds(), seconds, 0.01)
	}
}

// The backlog takes 20 s to publish, and 2.5 s to drain.
func TestConfirmWindow_agesABacklogWhileItIsPublished(t *testing.T) {
	t.Parallel()
	c := backlogOf(t, 10*time.Millisecond)
	c.PublishDelay, c.ConfirmWindow = 10*time.Millisecond, 1
	o := run(t, c)

	within(t, "the drain time", o.Drained.Seconds(), 2.5, 0.02)
	within(t, "the longest sojourn", o.LongestSojourn.Seconds(), 20, 0.02)
	within(t, "the mean sojourn", meanSeconds(o), (20+2.5)/2, 0.02)
}

func TestBatches_takeTheClassesInTheirOrderOfDelivery(t *testing.T) {
	t.Parallel()
	call := work(t, service.Fixed, 10*time.Millisecond)
	c := backlogOf(t, time.Millisecond)
	c.Classes = []sim.Class{{Name: "even", Work: call}, {Name: "odd", Work: call}}
	c.ClassOf = func(seq int64) int { return int(seq % 2) }
	c.Batch = sim.Batch{Size: 10}
	c.Workers, c.Concurrency, c.Prefetch, c.AckBatch = 1, 1, 2000, 1
	c.ConnectTime = time.Millisecond

	for _, class := range run(t, c).Classes {
		within(t, "the drain time of a class", class.Drained.Seconds(), 2, 0.02)
	}
}

func TestTimeout_coversTheDatabase(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*sim.Config){
		"after the call":     func(*sim.Config) {},
		"with a pool":        func(c *sim.Config) { c.Pool = 8 },
		"in the transaction": func(c *sim.Config) { c.RowOf = func(seq int64) int { return int(seq) } },
	} {
		for timeout, want := range map[time.Duration]int64{120 * time.Millisecond: 2000, 140 * time.Millisecond: 0} {
			c := backlogOf(t, 100*time.Millisecond)
			c.Database = sim.Constant(30 * time.Millisecond)
			c.Timeout = timeout
			c.Budget.Attempts = 1
			change(&c)

			if o := run(t, c); o.Timeouts != want || o.Applied != 2000-want {
				t.Errorf("%s, within %s: %d timed out and %d were applied, want %d timeouts", name, timeout, o.Timeouts, o.Applied, want)
			}
		}
	}
}

func TestBatches_areAckedWhenTheyEnd(t *testing.T) {
	t.Parallel()
	c := backlogOf(t, 10*time.Millisecond)
	c.Batch = sim.Batch{Size: 5}
	c.Workers, c.Concurrency, c.Prefetch, c.AckBatch, c.AckInterval = 1, 1, 8, 8, time.Second
	c.Batch.Linger = time.Second
	within(t, "the drain time", run(t, c).Drained.Seconds(), 2000/5*0.01, 0.01)
}

// In the order of arrival, none of eight handlers would wait for more than seven calls. At random, one loses
// 20 races among eight with a probability of (7/8)^20.
func TestRowLock_goesToARandomWaiter(t *testing.T) {
	t.Parallel()
	c := backlogOf(t, 100*time.Millisecond)
	c.RowOf = func(int64) int { return 0 }
	c.Timeout = 2 * time.Second
	o := run(t, c)

	within(t, "share of the attempts that time out", float64(o.Timeouts)/float64(o.Deliveries), math.Pow(7.0/8, 20), 0.2)
	if o.LongestAttempt > c.Timeout+110*time.Millisecond {
		t.Errorf("an attempt took %s", o.LongestAttempt)
	}
}

// Eight attempts begin in the fault, and each is slow when it gets the row.
func TestRowLock_aWaiterKeepsTheDelayOfItsStart(t *testing.T) {
	t.Parallel()
	c := backlogOf(t, 100*time.Millisecond)
	c.Backlog = 8
	c.Prefetch, c.AckBatch = 4, 1
	c.RowOf = func(int64) int { return 0 }
	c.Outages = []sim.Outage{{For: 500 * time.Millisecond, Fail: service.Shares{Delay: time.Second}}}
	within(t, "the drain time", run(t, c).Drained.Seconds(), 8*1.1, 0.01)
}
