package ledger_test

import (
	"testing"
	"time"

	"spillway/internal/observe/ledger"
)

func TestEmptied_withLateCounts(t *testing.T) {
	t.Parallel()
	b := bundle{ledger.New(nil, 0, 0).WithLateCounts(time.Minute)}
	b.confirmed(0, time.Second)
	for _, step := range []struct {
		at      time.Duration
		backlog int
	}{{time.Minute, 1}, {2 * time.Minute, 0}} {
		b.Emptied(step.at)
		if got := b.View(step.at).Backlog; got != step.backlog {
			t.Errorf("backlog %d after %v, want %d", got, step.at, step.backlog)
		}
	}
}
