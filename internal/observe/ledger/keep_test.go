package ledger_test

import (
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
)

func TestLedger_Keep(t *testing.T) {
	t.Parallel()
	b := setup(t)
	check := func(keep, backlog int, oldest time.Duration) {
		t.Helper()
		b.Keep(keep, 100*ms)
		if v := b.View(100 * ms); v.Backlog != backlog || v.Work != oldest {
			t.Fatalf("of at most %d there are %d, the oldest for %v; want %d and %v", keep, v.Backlog, v.Work, backlog, oldest)
		}
	}
	for seq := range int64(10) {
		b.confirmed(seq, time.Duration(seq)*10*ms)
	}
	check(20, 10, 100*ms)
	check(4, 4, 40*ms)
	check(6, 4, 40*ms) // more than there are
	b.Parked(event.Parked{Seq: 7})
	check(2, 2, 20*ms)
	b.arrive(10, 100*ms) // not confirmed yet
	b.confirmed(11, 100*ms)
	check(0, 1, 0)
	b.settle(10, 100*ms, broker.Confirmed)
	check(0, 0, 0)
}

func TestKeep_skipsDrainedMessages(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for seq := range int64(10) {
		b.confirmed(seq, time.Duration(seq/5)*time.Minute)
	}
	now := time.Minute + time.Second
	b.SetDepths(now, ledger.QueueDepths{CountsOnly: true}) // the first five are gone
	if b.Keep(2, now); b.View(now).Backlog != 2 {
		t.Errorf("%d are left, want 2", b.View(now).Backlog)
	}
}
