package event_test

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/event"
)

type stateLog []string

func (l *stateLog) BreakerChanged(state string, _ time.Duration) { *l = append(*l, state) }

func TestBreakerGroup_isOpenWhileAnyMemberIs(t *testing.T) {
	t.Parallel()
	var reported stateLog
	run := event.NewBreakerGroup(&reported)
	process := event.NewBreakerGroup(run.Join())
	a, b, killed := process.Join(), process.Join(), run.Join()

	a.BreakerChanged("open", 0)
	b.BreakerChanged("open", 0)
	killed.BreakerChanged("open", 0)
	a.BreakerChanged("half-open", 0)
	a.BreakerChanged("closed", 0)
	killed.Leave(0)
	b.BreakerChanged("half-open", 0)
	b.BreakerChanged("closed", 0)
	if want := (stateLog{"open", "open", "open", "half-open", "closed"}); !slices.Equal(reported, want) {
		t.Errorf("got %v, want %v", reported, want)
	}
}
