package event

import (
	"sync"
	"time"
)

// States of a circuit breaker, as package breaker names them.
const (
	breakerClosed   = "closed"
	breakerOpen     = "open"
	breakerHalfOpen = "half-open"
)

// BreakerGroup reports several breakers as one, which is open while any of them is. It reports each opening. A member may
// stand for another group. It is safe for concurrent use.
type BreakerGroup struct {
	observer BreakerObserver

	mu      sync.Mutex     // guards all below, and the state of each member
	members map[string]int // how many have each state
	worst   string
}

// NewBreakerGroup returns a group without members.
func NewBreakerGroup(observer BreakerObserver) *BreakerGroup {
	return &BreakerGroup{observer: observer, members: map[string]int{}, worst: breakerClosed}
}

// BreakerMember observes one breaker of a group.
type BreakerMember struct {
	group *BreakerGroup
	state string
}

// Join adds a closed breaker.
func (g *BreakerGroup) Join() *BreakerMember { return &BreakerMember{group: g, state: breakerClosed} }

// Leave ends the part of a breaker whose worker is gone.
func (m *BreakerMember) Leave(at time.Duration) { m.BreakerChanged(breakerClosed, at) }

// BreakerChanged implements BreakerObserver.
func (m *BreakerMember) BreakerChanged(state string, at time.Duration) {
	g := m.group
	g.mu.Lock()
	defer g.mu.Unlock()

	g.members[m.state]--
	g.members[state]++
	m.state = state

	worst := breakerClosed
	for _, worse := range []string{breakerHalfOpen, breakerOpen} {
		if g.members[worse] > 0 {
			worst = worse
		}
	}

	if worst != g.worst || state == breakerOpen {
		g.observer.BreakerChanged(worst, at)
	}
	g.worst = worst
}
