package sim_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"reflect"
	"testing"
	"time"

	"spillway/internal/model/queueing"
	"spillway/internal/model/sim"
	"spillway/internal/testutil/must"
	"spillway/loadgen/arrival"
	"spillway/workers/breaker"
	"spillway/workers/retry"
	"spillway/workers/service"
)

// exponential returns exponentially distributed service times, as in M/M/c.
func exponential(mean time.Duration) sim.Times {
	times := make(sim.Times, sim.TimesLevels)
	for i := range times {
		times[i] = time.Duration(-float64(mean) * math.Log((float64(i)+0.5)/sim.TimesLevels))
	}
	return times
}

func flat(tb testing.TB, rate float64, span time.Duration) arrival.Shape {
	tb.Helper()
	return must.Get(arrival.NewFlat(rate, span))(tb)
}

// tiers is a typical backoff: 5 s, 30 s and 5 min, each in three queues with slightly different
// delays.
func tiers(attempts int) retry.Budget {
	b := retry.Budget{Attempts: attempts, UnknownAttempts: 3}
	for _, d := range []time.Duration{5 * time.Second, 30 * time.Second, 5 * time.Minute} {
		b.Tiers = append(b.Tiers, retry.Tier{Name: d.String(), Routes: []retry.Route{
			{Key: d.String() + ".1", Delay: d * 8 / 10}, {Key: d.String() + ".2", Delay: d}, {Key: d.String() + ".3", Delay: d * 12 / 10},
		}})
	}
	return b
}

func TestPoolAndRateLimitBoundThroughput(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		change  func(*sim.Config)
		seconds float64 // for 2,000 messages
	}{
		"eight handlers":  {func(*sim.Config) {}, 2.5},
		"two connections": {func(c *sim.Config) { c.Pool = 2 }, 10},
		"a rate limit":    {func(c *sim.Config) { c.RateLimit = 100 }, 20},
		"failed attempts count against the limit": {func(c *sim.Config) {
			c.RateLimit, c.Fail, c.Return = 100, service.Shares{Transient: 0.2}, sim.Immediately
		}, 25},
		"new messages take half of the handlers": {func(c *sim.Config) { c.Load = flat(t, 400, time.Minute) }, 5},
	} {
		c := halfLoaded(t)
		c.Load, c.Backlog, c.Prefetch, c.AckBatch = nil, 2000, 8, 1
		row.change(&c)
		if o := run(t, c); math.Abs(o.Drained.Seconds()/row.seconds-1) > 0.05 || o.Left != 0 {
			t.Errorf("%s: drained in %s with %d left, want %v s", name, o.Drained, o.Left, row.seconds)
		}
	}
}

// halfLoaded is 400 msg/s for eight handlers of 10 ms: half their capacity.
func halfLoaded(tb testing.TB) sim.Config {
	tb.Helper()
	return sim.Config{
		Seed: 1, Load: flat(tb, 400, time.Minute), Arrivals: arrival.Constant,
		Workers: 2, Prefetch: 50, Concurrency: 4, AckBatch: 16, AckInterval: 5 * time.Millisecond,
		Database: sim.Constant(10 * time.Millisecond), FailedAttempt: sim.Constant(2 * time.Millisecond), Budget: tiers(10),
		DeadLetterGap: 80 * time.Microsecond, DrainTimeout: time.Hour, Step: 100 * time.Millisecond,
	}
}

func run(tb testing.TB, c sim.Config) *sim.Result {
	tb.Helper()
	return must.Get(sim.Run(c))(tb)
}

func within(t *testing.T, what string, got, want, share float64) {
	t.Helper()
	if !(math.Abs(got-want) <= share*want) {
		t.Errorf("%s is %v, want %v within %v %%", what, got, want, share*100)
	}
}

func TestHalfLoadAppliesEveryMessageAtOnce(t *testing.T) {
	t.Parallel()
	o := run(t, halfLoaded(t))
	if o.Offered != 24_000 || o.Applied != 24_000 || o.Deliveries != 24_000 || o.Left != 0 || o.Retries != 0 {
		t.Errorf("offered %d, applied %d, delivered %d, left %d, retries %d; want 24000 applied at the first attempt",
			o.Offered, o.Applied, o.Deliveries, o.Left, o.Retries)
	}
	within(t, "longest sojourn, ms", float64(o.Sojourn.Max())/1e6, 10, 0.01)
	within(t, "share of handlers at work", o.Busy, 0.5, 0.01)
}

func TestRandomArrivalsWaitAsErlangSays(t *testing.T) {
	t.Parallel()
	c := halfLoaded(t)
	c.Load, c.Arrivals, c.Database = flat(t, 680, 5*time.Minute), arrival.Poisson, exponential(10*time.Millisecond)
	c.Workers, c.Concurrency, c.Prefetch, c.AckBatch = 1, 8, 5000, 1 // one queue for eight handlers: M/M/8
	o := run(t, c)
	station := queueing.Station{Arrivals: 680, Service: 0.01, Handlers: 8, ArrivalVariation: 1, ServiceVariation: 1}
	within(t, "mean sojourn, ms", o.Sojourn.Mean()/1e6, 1000*(station.Wait()+0.01), 0.08)
}

func TestAMessageHasOneFate(t *testing.T) {
	t.Parallel()
	for name, way := range map[string]sim.ReturnMode{
		"tiers": sim.ByTier, "one shared queue": sim.BySharedQueue, "held by the broker": sim.ByBroker, "at once": sim.Immediately, "asleep": sim.AfterSleep,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := halfLoaded(t)
			c.Return = way
			c.Fail = service.Shares{Transient: 0.05, Permanent: 0.01, Refused: 0.02, Unknown: 0.01}
			c.Budget.Tiers = c.Budget.Tiers[:1]
			c.Budget.Tiers[0].Routes = []retry.Route{{Key: "5s", Delay: 50 * time.Millisecond}}
			c.Outages = []sim.Outage{{From: 20 * time.Second, For: time.Second}}
			o := run(t, c)
			if o.Left != 0 || o.Applied+o.Refused+o.TotalParked() != 24_000 {
				t.Errorf("applied %d, refused %d, parked %v, left %d of 24000", o.Applied, o.Refused, o.Parked, o.Left)
			}
			if o.Deliveries != o.Offered+o.Retries {
				t.Errorf("%d deliveries of %d messages with %d retries", o.Deliveries, o.Offered, o.Retries)
			}
			within(t, "refused", float64(o.Refused), 480, 0.15)
			within(t, "parked as permanent", float64(o.Parked[retry.PermanentFailure]), 240, 0.2)
		})
	}
}

func TestAnOutageBehindABreakerIsABacklog(t *testing.T) {
	t.Parallel()
	c := halfLoaded(t)
	c.Load = flat(t, 400, 4*time.Minute)
	c.Outages = []sim.Outage{{From: time.Minute, For: time.Minute}}
	c.Breaker = &breaker.Settings{FailureRatio: 0.5, Window: 5 * time.Second, MinSamples: 20, OpenFor: time.Second, Probes: 3}
	o := run(t, c)
	if o.Left != 0 || o.TotalParked() != 0 {
		t.Errorf("left %d, parked %v; want every message applied", o.Left, o.Parked)
	}
	within(t, "retries until half of 5 s had failed, and the probes of two workers", float64(o.Retries), 2.5*400+2*3*57, 0.02)
	within(t, "backlog at the end of the outage", float64(o.Steps[1199].Ready+o.Steps[1199].Unacked), 400*60, 0.02)
	drained := 0
	for i, s := range o.Steps {
		if s.Ready > 0 {
			drained = i
		}
	}
	// 24,000 messages drain at 800 - 400 per second, once a probe has reached the database.
	within(t, "drain time, s", float64(drained)/10-120, queueing.DrainTime(24_000, 800, 400), 0.05)
	within(t, "time with the breaker open, s", o.BreakerOpen.Seconds(), 58, 0.02)
}

// At 24 msg/s, one worker makes 120 calls in the window, and each of eight makes 15.
func TestBreaker_seesOnlyTheCallsOfItsWorker(t *testing.T) {
	t.Parallel()
	for workers, opens := range map[int]int64{1: 1, 2: 2, 8: 0} {
		c := halfLoaded(t)
		c.Load, c.Workers = flat(t, 24, 10*time.Second), workers
		c.Budget.Attempts = 1
		c.Outages = []sim.Outage{{For: 10 * time.Second}}
		c.Breaker = &breaker.Settings{FailureRatio: 0.5, Window: 5 * time.Second, MinSamples: 20, OpenFor: time.Minute, Probes: 3}
		if got := run(t, c).BreakerOpens; got != opens {
			t.Errorf("the breakers of %d workers opened %d times, want %d", workers, got, opens)
		}
	}
}

func TestAnOutageWithoutABreakerComesBackFromTheTiers(t *testing.T) {
	t.Parallel()
	c := halfLoaded(t)
	c.Load = flat(t, 100, 20*time.Minute) // an eighth of the handlers' capacity, so nothing queues
	c.Outages = []sim.Outage{{From: time.Minute, For: 10 * time.Minute}}
	o := run(t, c)
	if o.Left != 0 || o.TotalParked() != 0 {
		t.Errorf("left %d, parked %v", o.Left, o.Parked)
	}
	end := o.Steps[6599]
	within(t, "messages in tiers at the end of the outage", float64(end.Waiting), 100*600, 0.02)
	oldest := time.Duration(0)
	for _, s := range o.Steps {
		oldest = max(oldest, s.Age)
	}
	// The last message to return failed shortly before the end and waits in the longest tier, 6
	// min.
	within(t, "greatest age, min", oldest.Minutes(), 16, 0.03)
}

func TestTiersGiveBackNoFasterThanDeadLettersTravel(t *testing.T) {
	t.Parallel()
	c := halfLoaded(t)
	c.Outages = []sim.Outage{{From: 0, For: 10 * time.Second}}
	c.Budget.Tiers = c.Budget.Tiers[1:2]
	c.Budget.Tiers[0].Routes = c.Budget.Tiers[0].Routes[1:2]
	c.DeadLetterGap = 10 * time.Millisecond // 100 per second
	o := run(t, c)
	waiting := func(second int) int64 { return o.Steps[10*second-1].Waiting }
	within(t, "messages that left in 5 s", float64(waiting(35)-waiting(40)), 500, 0.01)
}

func TestALowPrefetchStarvesHandlers(t *testing.T) {
	t.Parallel()
	c := halfLoaded(t)
	c.Load, c.AckRoundTrip = flat(t, 780, time.Minute), 5*time.Millisecond
	ample := run(t, c)
	c.Prefetch, c.AckBatch = 4, 4
	scarce := run(t, c)
	if ample.End > 61*time.Second || scarce.End < 80*time.Second {
		t.Errorf("800/s of handlers are through after %s with a prefetch of 50 and after %s with 4; want a minute and far more", ample.End, scarce.End)
	}
}

func TestTheCapacityBoundsWhatHandlersGetThrough(t *testing.T) {
	t.Parallel()
	c := halfLoaded(t)
	c.Capacity = 200
	o := run(t, c)
	within(t, "seconds for 24000 messages", o.End.Seconds(), 120, 0.01)
}

func TestATokenBudgetParksWhatIsOverIt(t *testing.T) {
	t.Parallel()
	c := halfLoaded(t)
	c.Outages = []sim.Outage{{From: 20 * time.Second, For: 10 * time.Second}}
	c.Tokens = retry.TokenSettings{Ratio: 0.1}
	o := run(t, c)
	if o.Parked[retry.BudgetExhausted] < 3000 || o.Left != 0 {
		t.Errorf("parked %v, left %d; want most of the 4000 messages of the outage over the budget", o.Parked, o.Left)
	}
}

func TestTheSameSeedGivesTheSameAnswer(t *testing.T) {
	t.Parallel()
	c := halfLoaded(t)
	c.Arrivals, c.Database = arrival.Poisson, exponential(10*time.Millisecond)
	c.Outages = []sim.Outage{{From: 20 * time.Second, For: 5 * time.Second}}
	c.Fail = service.Shares{Transient: 0.1}
	first, again := run(t, c), run(t, c)
	if !reflect.DeepEqual(first, again) || !bytes.Equal(written(t, first), written(t, again)) {
		t.Error("two runs of one configuration differ")
	}
	c.Seed = 2
	if bytes.Equal(written(t, first), written(t, run(t, c))) {
		t.Error("another seed changes nothing")
	}
}

func written(t *testing.T, o *sim.Result) []byte {
	t.Helper()
	return must.Get(json.Marshal(o))(t)
}

func TestWhatCannotBeIsRefused(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(*sim.Config){
		"no workers":           func(c *sim.Config) { c.Workers = 0 },
		"no prefetch":          func(c *sim.Config) { c.Prefetch = 0 },
		"no handlers":          func(c *sim.Config) { c.Concurrency = 0 },
		"acks beyond prefetch": func(c *sim.Config) { c.AckBatch = 51 },
		"acks never sent":      func(c *sim.Config) { c.AckInterval = 0 },
		"no steps":             func(c *sim.Config) { c.Step = 0 },
		"stalls without end":   func(c *sim.Config) { c.Stalls.Lengths = sim.Constant(time.Second) },
		"capacity unknown":     func(c *sim.Config) { c.Capacity = math.NaN() },
		"no service time":      func(c *sim.Config) { c.Database = nil },
		"unknown arrivals":     func(c *sim.Config) { c.Arrivals = "uneven" },
	} {
		c := halfLoaded(t)
		spoil(&c)
		if _, err := sim.Run(c); !errors.Is(err, sim.ErrConfig) {
			t.Errorf("%s: %v, want ErrConfig", name, err)
		}
	}
}

func TestASliceTellsOfTheWhole(t *testing.T) {
	t.Parallel()
	c := halfLoaded(t)
	c.Load, c.Workers = flat(t, 2_000, 100*time.Second), 10 // a capacity of 4,000/s
	c.Outages = []sim.Outage{{From: 20 * time.Second, For: 20 * time.Second}}
	whole := run(t, c)
	for _, n := range []float64{5, 20} { // whole workers, and fractions of one
		slice := must.Get(sim.RunSlice(c, n))(t)
		if slice.Slices != n || slice.Events > whole.Events/int64(n)*2 {
			t.Errorf("%v slices and %d events of %d, want %v and as much fewer", slice.Slices, slice.Events, whole.Events, n)
		}
		within(t, "applied", float64(slice.Applied), float64(whole.Applied), 0.001)
		within(t, "retries", float64(slice.Retries), float64(whole.Retries), 0.02)
		within(t, "end, s", slice.End.Seconds(), whole.End.Seconds(), 0.02)
		at := 40*10 - 1
		within(t, "in tiers at the outage's end", float64(slice.Steps[at].Waiting), float64(whole.Steps[at].Waiting), 0.02)
		within(t, "age at the outage's end, s", slice.Steps[at].Age.Seconds(), whole.Steps[at].Age.Seconds(), 0.02)
	}
}

// Each of 10 workers has 10 retries per second, and a breaker of 500 samples. A slice of a worker has its share of both, and
// any slice has its share of the commits of one database.
func TestASliceHasItsShareOfWhatIsShared(t *testing.T) {
	t.Parallel()
	c := halfLoaded(t)
	c.Load, c.Workers = flat(t, 2_000, 40*time.Second), 10
	c.Outages = []sim.Outage{{From: 0, For: 40 * time.Second}}
	c.Tokens = retry.TokenSettings{Ratio: 1e-9, Floor: 10}
	c.Breaker = &breaker.Settings{FailureRatio: 1, Window: 5 * time.Second, MinSamples: 500, OpenFor: 2 * time.Hour, Probes: 1}
	c.Capacity = 500
	for _, n := range []float64{1, 10, 20} {
		slice := must.Get(sim.RunSlice(c, n))(t)
		within(t, "retries in 5 s, of a window of 10 s", float64(slice.Retries), 1000, 0.01)
		within(t, "messages before the breakers opened, and those that workers hold", float64(slice.Deliveries), 5_000+10*50, 0.01)
	}
	c.Outages, c.Breaker = nil, nil
	slice := must.Get(sim.RunSlice(c, 10))(t)
	within(t, "seconds for 80000 commits", slice.End.Seconds(), 160, 0.01)
}

// A service with 4 slots of 10 ms has a capacity of 400/s. Above that, callers time out and the
// work on their requests is wasted.
func TestImpatientHandlersKeepAnOverloadAlive(t *testing.T) {
	t.Parallel()
	c := halfLoaded(t)
	work := must.Get(service.NewTime(service.Fixed, 10*time.Millisecond, 0, 0, 0, 1))(t)
	c.Load, c.Workers, c.Concurrency = flat(t, 380, time.Minute), 4, 16
	c.Work, c.WorkSlots, c.Database = work, 4, sim.Constant(time.Millisecond)
	patient := run(t, c)
	within(t, "longest sojourn, ms", float64(patient.Sojourn.Max())/1e6, 11, 0.02)
	c.Budget.Tiers = c.Budget.Tiers[:1]
	c.Timeout = 100 * time.Millisecond
	c.Outages = []sim.Outage{{From: 10 * time.Second, For: 5 * time.Second, Fail: service.Shares{Transient: 1}}}
	c.DrainTimeout = 0
	impatient := run(t, c)
	last := impatient.Steps[len(impatient.Steps)-20:]
	applied := int64(0)
	for _, s := range last {
		applied += s.Applied
	}
	if applied > 380 { // over two seconds: half of the arrivals
		t.Errorf("%d messages applied in the last 2 s, 40 s after the trouble; want an overload that outlasts it", applied)
	}
}

// Every attempt fails after 2 ms, so the one message is parked after three of them, two delays and two round trips.
func TestARejectedMessageReturnsAfterARoundTrip(t *testing.T) {
	t.Parallel()
	const delay, roundTrip = 50 * time.Millisecond, 100 * time.Millisecond
	for mode, delays := range map[sim.ReturnMode]time.Duration{sim.Immediately: 0, sim.AfterSleep: 2 * delay, sim.ByBroker: 2 * delay} {
		c := halfLoaded(t)
		c.Load, c.Backlog, c.Return, c.AckRoundTrip = nil, 1, mode, roundTrip
		c.Fail = service.Shares{Transient: 1}
		c.Budget = retry.Budget{Attempts: 3, Tiers: []retry.Tier{{Name: "short", Routes: []retry.Route{{Key: "short", Delay: delay}}}}}
		if got, want := run(t, c).Drained, 3*2*time.Millisecond+delays+2*roundTrip; got != want {
			t.Errorf("mode %d: parked after %s, want %s", mode, got, want)
		}
	}
}
