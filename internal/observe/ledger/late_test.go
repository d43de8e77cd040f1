package ledger_test

import (
	"testing"
	"time"

	"spillway/internal/event"
)

func TestPolled_lateReturnCountsAsInTier(t *testing.T) {
	t.Parallel()
	const s = time.Second
	b := setup(t)
	b.confirmed(0, 0)
	b.deliver(0, 1, s)
	b.Retried(event.Retried{Attempt: 1, Tier: "5s", At: s, Delay: 5 * s})

	for _, step := range []struct {
		name                string
		at                  time.Duration
		inWork, inTiers     int
		debt                int
		workAge, leftTierAt time.Duration
	}{
		{"a poll before the delay expires proves nothing", 5600 * ms, 0, 1, 0, 100 * ms, 6 * s},
		{"it is overdue beside an empty work queue", 7 * s, 0, 1, 1, 0, 7500 * ms},
		{"it is still overdue", 8 * s, 0, 1, 1, 0, 8500 * ms},
		{"the work queue has a message", 9 * s, 1, 1, 0, 1500 * ms, 8 * s},
		{"no queue has it, so a drain need not wait for it", 10 * s, 0, 0, 0, 2500 * ms, 8 * s},
	} {
		b.Polled(step.at, step.inWork, step.inTiers)
		now := step.at + 500*ms
		v, left := b.View(now), b.LeftTier(6*s, now)
		if v.RetryDebt != step.debt || v.Backlog != 1-step.debt || v.Work != step.workAge || left != step.leftTierAt {
			t.Errorf("%s: a debt of %d, a backlog of %d and %v; it left its tier at %v", step.name, v.RetryDebt, v.Backlog, v.Work, left)
		}
		if v.Overdue != step.debt {
			t.Errorf("%s: %d are overdue, want %d", step.name, v.Overdue, step.debt)
		}
	}
	if got := b.LeftTier(6*s, 6900*ms); got != 6*s {
		t.Errorf("a poll after its delivery has moved its return to %v", got)
	}
}

func TestPolled_ignoresLateCounts(t *testing.T) {
	t.Parallel()
	l := setup(t).WithLateCounts(time.Minute)
	l.Polled(7*time.Second, 0, 1)
	if got := l.LeftTier(6*time.Second, 8*time.Second); got != 6*time.Second {
		t.Errorf("it left its tier at %v, want when it was due", got)
	}
}
