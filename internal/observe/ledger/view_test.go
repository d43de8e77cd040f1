package ledger_test

import (
	"testing"
	"time"

	"spillway/internal/event"
	"spillway/internal/observe/ledger"
)

func TestView_unreportedMessages(t *testing.T) {
	t.Parallel()
	b := retriesCounted(3)
	b.SetPoller(func() ledger.PollState { return ledger.PollState{Wire: true, Unreported: 3, Copied: time.Minute} })
	for seq := range int64(3) {
		b.Delivered(event.Delivered{Seq: seq, Attempt: 1})
		b.SettledByService(seq, true)
	}
	signs := ledger.DrainState{View: b.View(time.Minute)}
	if v := signs.View; v.Backlog+v.Held != 0 || v.Unsettled != 0 || v.Unreported != 3 || signs.Status() != ledger.Draining {
		t.Errorf("%+v, ending %v; want only unreported messages, which do not age", v, signs.Status())
	}
	b.SetDepths(time.Minute, ledger.QueueDepths{Tiers: map[string]int{"5s": 2}})
	if v := b.View(time.Minute); v.RetryDebt != 2 || v.Unreported != 1 || v.Unsettled != time.Minute {
		t.Errorf("%+v, want two of them ageing in the tier", v)
	}
}

func TestView_subtractsPollLag(t *testing.T) {
	t.Parallel()
	b := retriesCounted(1)
	b.SetPoller(func() ledger.PollState { return ledger.PollState{Lag: 900 * time.Millisecond} })
	if v := b.View(time.Second); v.Unsettled != 100*time.Millisecond {
		t.Errorf("age %v, want 100 ms", v.Unsettled)
	}
}
