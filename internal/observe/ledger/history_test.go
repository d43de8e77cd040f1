package ledger_test

import (
	"testing"
	"time"

	"spillway/internal/event"
	"spillway/internal/observe/ledger"
)

func TestHistory(t *testing.T) {
	t.Parallel()
	for name, unit := range map[string]time.Duration{"short run": time.Second, "slots are merged": time.Hour} {
		h := ledger.NewHistory()
		h.Done(3*unit, 4*unit)
		h.Done(1*unit, 5*unit)
		h.Dropped(6*unit, 8*unit)
		h.Open(9 * unit)
		for at, units := range []int{0, 0, 1, 2, 3, 0, 0, 1, 0, 0, 1} {
			if got, want := h.Age(time.Duration(at)*unit), time.Duration(units)*unit; got != want {
				t.Errorf("%s: age at %d is %v, want %v", name, at, got, want)
			}
		}
		if ended, done := h.Count(5*unit, 9*unit); ended != 2 || done != 1 {
			t.Errorf("%s: %d ended and %d done, want 2 and 1", name, ended, done)
		}
		if first, second := h.LongestEnded(0, 6*unit), h.LongestEnded(6*unit, 20*unit); first != 4*unit || second != 2*unit {
			t.Errorf("%s: messages ended at ages of up to %v, then %v", name, first, second)
		}
		if early, late := h.MaxAge(10*unit), h.MaxAge(20*unit); early != 4*unit || late != 11*unit {
			t.Errorf("%s: maximum ages %v and %v", name, early, late)
		}
	}
}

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
