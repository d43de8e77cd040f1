package workers

import (
	"slices"
	"testing"
	"time"
)

type stateLog []string

func (l *stateLog) BreakerChanged(state string, _ time.Duration) { *l = append(*l, state) }

func TestBreakerStates_areOpenWhileAnyIs(t *testing.T) {
	t.Parallel()
	var reported stateLog
	states := &breakerStates{observer: &reported, current: make([]string, 2), worst: "closed"}
	a, b := bulkheadBreaker{states, 0}, bulkheadBreaker{states, 1}
	a.BreakerChanged("open", 0)
	b.BreakerChanged("open", 0)
	a.BreakerChanged("half-open", 0)
	a.BreakerChanged("closed", 0)
	b.BreakerChanged("half-open", 0)
	b.BreakerChanged("closed", 0)
	if want := (stateLog{"open", "open", "half-open", "closed"}); !slices.Equal(reported, want) {
		t.Errorf("got %v, want %v", reported, want)
	}
}
