package ledger_test

import (
	"testing"
	"time"

	"spillway/internal/event"
	"spillway/internal/observe/ledger"
	"spillway/internal/validate/account"
)

// retriesCounted returns a ledger whose consumers report only completions, with messages 0 to n-1 at the
// broker.
func retriesCounted(n int64) bundle {
	b := bundle{ledger.New([]string{"5s", "30s"}, 0, 6*time.Second)}
	b.SetDepths(0, ledger.QueueDepths{})
	for seq := range n {
		b.confirmed(seq, 0)
	}
	return b
}

func TestLedger_SetDepths(t *testing.T) {
	t.Parallel()
	b := retriesCounted(10)
	b.SetDepths(time.Second, ledger.QueueDepths{Ready: 2, Held: 3, Tiers: map[string]int{"5s": 1, "30s": 2}, Parked: 2})
	v := b.View(time.Second)
	if v.Backlog != 2 || v.Held != 3 || v.RetryDebt != 3 || v.InTier["5s"] != 1 || v.InTier["30s"] != 2 {
		t.Errorf("%+v, want what was counted", v)
	}
	if v.Retry != ledger.UnknownAge || v.Tiers["5s"] != ledger.UnknownAge || v.Work != time.Second {
		t.Errorf("ages %+v, want none of a tier", v)
	}
	for seq := range int64(9) {
		b.apply(seq)
	}
	if v := b.View(time.Second); v.Backlog+v.Held+v.RetryDebt != 0 {
		t.Errorf("%+v: more are waiting than there are, of which one was parked", v)
	}
	b.SetDepths(2*time.Second, ledger.QueueDepths{})
	b.Parked(event.Parked{Seq: 9, At: time.Second})
	if v := b.View(3 * time.Second); v.Unsettled != 0 || v.Parking != 2*time.Second {
		t.Errorf("%+v, want one parked 2 s ago and nothing else", v)
	}
}

func TestSetDepths_gracePeriod(t *testing.T) {
	t.Parallel()
	b := retriesCounted(1)
	signs := func(at time.Duration) ledger.DrainStatus {
		b.Emptied(at) // an empty work queue alone must not end the drain
		s := ledger.DrainState{View: b.View(at), IdleFor: at - 2*time.Second}
		return s.Status()
	}
	b.SetDepths(2*time.Second, ledger.QueueDepths{Ready: 1})
	for _, step := range []struct {
		what string
		at   time.Duration
		held int
		want ledger.DrainStatus
	}{
		{"the service holds it, but the statistics lag", 7 * time.Second, 0, ledger.Draining},
		{"the statistics have caught up", 8 * time.Second, 1, ledger.Draining},
		{"the service still holds it", 20 * time.Second, 1, ledger.Draining},
		{"the service released it, and may have moved it", 22 * time.Second, 0, ledger.Silent},
		{"no queue has shown it for nine seconds", 30 * time.Second, 0, ledger.Drained},
	} {
		b.SetDepths(step.at, ledger.QueueDepths{Held: step.held})
		if got := signs(step.at); got != step.want {
			t.Errorf("%s: %v, want %v", step.what, got, step.want)
		}
	}
}

func TestAccount_unreadQueues(t *testing.T) {
	t.Parallel()
	b := retriesCounted(10)
	truth := account.NewTruth(b.Span())
	for seq := range int64(4) {
		truth.Effects(seq, 1, 0)
	}
	for _, row := range []struct{ parked, queued, wantParked, wantQueued, wantLost int64 }{
		{0, 0, 0, 0, 6}, {2, 1, 2, 1, 3}, {2, 100, 2, 4, 0}, {100, 100, 6, 0, 0},
	} {
		truth.Unread(row.parked, row.queued)
		a := b.Account(truth)
		if a.Parked != row.wantParked || a.Queued != row.wantQueued || a.Lost != row.wantLost || a.Applied != 4 || a.Balance() != nil {
			t.Errorf("%+v: %+v, %v", row, a, a.Balance())
		}
	}
	truth.Unchecked()
	truth.Unread(1, 2)
	if a := b.Account(truth); a.Parked != 1 || a.Queued != 2 || a.Settled != 3 || a.Balance() != nil {
		t.Errorf("unwatched: %+v", a)
	}
}

func TestSetDepths_uncheckedEffects(t *testing.T) {
	t.Parallel()
	b := retriesCounted(5)
	b.SetDepths(20*time.Second, ledger.QueueDepths{Ready: 1, Held: 2, Tiers: map[string]int{"5s": 3}, CountsOnly: true})
	if v := b.View(20 * time.Second); v.Unsettled != 20*time.Second || v.Held != 2 || v.RetryDebt != 3 {
		t.Errorf("%+v, want what the broker says", v)
	}
	b.SetDepths(21*time.Second, ledger.QueueDepths{Held: 2, CountsOnly: true})
	if v := b.View(21 * time.Second); v.Unsettled != 0 || v.Held != 2 {
		t.Errorf("%+v, want all gone but what the service has now", v)
	}
}
