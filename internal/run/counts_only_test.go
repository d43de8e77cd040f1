package run

import (
	"sync"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/profile"
	"spillway/internal/validate/account"
)

func TestCountsOnly_countsButAuditsNothing(t *testing.T) {
	t.Parallel()
	var c countsOnly
	for _, e := range []event.Settled{
		{Seq: 0, Outcome: broker.Confirmed, Final: true}, {Seq: 1, Outcome: broker.Nacked}, {Seq: 1, Outcome: broker.Confirmed, Final: true},
		{Seq: 2, Outcome: broker.Returned, Final: true}, {Seq: 3, Outcome: broker.Confirmed, Final: true},
	} {
		c.Settled(e)
	}
	c.Shed(4, 0)
	c.Acked(2, 0)
	counts := c.Counts()
	if counts.Offered != 5 || counts.Publishes != 5 || counts.Republished != 1 || counts.Confirmed != 3 || counts.Acked != 2 {
		t.Errorf("counts %+v, want 5 offered, 5 publishes of which 1 again, 3 confirmed, 2 acked", counts)
	}
	if v := c.View(time.Second); v.Backlog != 1 || v.At != time.Second {
		t.Errorf("backlog %d at %v, want 1 at 1s", v.Backlog, v.At)
	}
	c.Acked(1, 0)
	if v := c.View(0); v.Backlog != 0 {
		t.Errorf("backlog %d after the last ack", v.Backlog)
	}
	a := c.Account(account.NewTruth(c.Span()))
	if a.Offered != 5 || a.Shed != 1 || a.Confirmed != 3 || a.Returned != 1 || a.NotAudited != 5 || len(a.Violations(&profile.Expect{})) != 0 {
		t.Errorf("account %+v, want 5 offered, 1 shed, 3 confirmed, 1 returned, none audited", a)
	}
	if err := a.Balance(); err != nil {
		t.Error(err)
	}
	if a.Validate() == nil {
		t.Error("an account without observers is valid, want an error")
	}
}

// Prometheus interprets a counter that decreases as a reset.
func TestCountsOnly_totalsNeverDecrease(t *testing.T) {
	t.Parallel()
	var c countsOnly
	var settling sync.WaitGroup
	for range 2 {
		settling.Go(func() {
			for range 100_000 {
				c.Settled(event.Settled{Outcome: broker.Nacked})
				c.Settled(event.Settled{Outcome: broker.Confirmed, Final: true})
			}
		})
	}
	defer settling.Wait()
	for before := c.Counts(); before.Offered < 200_000; {
		now := c.Counts()
		if now.Offered < before.Offered || now.Publishes < before.Publishes || now.Republished < before.Republished {
			t.Fatalf("offered, published, published again: %d, %d, %d after %d, %d, %d", now.Offered, now.Publishes, now.Republished,
				before.Offered, before.Publishes, before.Republished)
		}
		before = now
	}
}
