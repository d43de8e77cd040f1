package sim_test

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/model/sim"
	"spillway/workers/service"
)

// longerThan returns the fraction of messages that took longer than the given time.
func longerThan(o *sim.Result, d time.Duration) float64 {
	longer := int64(0)
	for _, bar := range o.Sojourn.Distribution() {
		if bar.From > int64(d) {
			longer += bar.Count
		}
	}
	return float64(longer) / float64(o.Sojourn.TotalCount())
}

// Servers that stall for 100 ms every 2 s delay a twentieth of all requests, half of those by 50 ms
// or more. A handler with work of its own makes two requests, at different times.
func TestServersThatStandStillHoldUpWhoNeedsThem(t *testing.T) {
	t.Parallel()
	for work, share := range map[time.Duration]float64{0: 0.025, 200 * time.Millisecond: 0.05} {
		c := halfLoaded(t)
		c.Load, c.Concurrency, c.Prefetch = flat(t, 400, 20*time.Minute), 100, 200 // enough for all arrivals during a stall
		c.Stalls = sim.Stalls{Lengths: sim.Constant(100 * time.Millisecond), Between: 1900 * time.Millisecond}
		var err error
		if c.Work, err = service.NewTime(service.Fixed, work, 0, 0, 0, 1); err != nil {
			t.Fatal(err)
		}
		o := run(t, c)
		if o.Applied != 480_000 || o.Left != 0 {
			t.Errorf("applied %d, left %d of 480000", o.Applied, o.Left)
		}
		within(t, "share that waits for half a stall", longerThan(o, work+60*time.Millisecond), share, 0.15)
	}
}

func TestAMessageIsOldBeforeTheBrokerHasWrittenIt(t *testing.T) {
	t.Parallel()
	c := halfLoaded(t)
	c.Load = flat(t, 5, 2*time.Minute) // the handlers rarely have anything to commit
	c.Stalls = sim.Stalls{Lengths: sim.Constant(time.Second), Between: 9 * time.Second}
	oldest := time.Duration(0)
	for _, s := range run(t, c).Steps {
		if s.Ready+s.Unacked == 0 {
			oldest = max(oldest, s.Age)
		}
	}
	if oldest < 700*time.Millisecond || oldest > time.Second {
		t.Errorf("a message on its way to the queue is up to %s old, want nearly a stall of 1 s", oldest)
	}
}

func TestRunsOfOneSeedHaveTheirMessagesInCommonAndNothingElse(t *testing.T) {
	t.Parallel()
	c := halfLoaded(t)
	c.Arrivals, c.Database = "poisson", exponential(10*time.Millisecond)
	c.Outages = []sim.Outage{{From: 20 * time.Second, For: 5 * time.Second}}
	first := run(t, c)
	c.Replicate = 1
	second := run(t, c)
	if !slices.Equal(first.Arrived, second.Arrived) {
		t.Error("other messages arrived")
	}
	if slices.Equal(first.Returned, second.Returned) || first.Sojourn.Equals(second.Sojourn) || first.Steps[0].At == second.Steps[0].At {
		t.Error("retries came back at the same times, handlers took as long, or somebody looked at the same instants")
	}
}
