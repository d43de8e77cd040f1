package workers_test

import (
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// log records the workers' events.
type log struct {
	mu          sync.Mutex
	delivered   []event.Delivered
	handled     []event.Handled
	retried     []event.Retried
	parked      []event.Parked
	risked      int
	released    int
	notAdmitted int // released deliveries that report a wait for admission
	acked       int
	republished map[broker.Outcome]int
	answered    []time.Duration // publish time of each copy
	reconnected map[string]int
	cancelled   int
	links       []event.ConnState
	states      []string
	blocked     []string // roles
}

func (l *log) note(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

func (l *log) Delivered(e event.Delivered)       { l.note(func() { l.delivered = append(l.delivered, e) }) }
func (l *log) Handled(e event.Handled)           { l.note(func() { l.handled = append(l.handled, e) }) }
func (l *log) Retried(e event.Retried)           { l.note(func() { l.retried = append(l.retried, e) }) }
func (l *log) Parked(e event.Parked)             { l.note(func() { l.parked = append(l.parked, e) }) }
func (l *log) Risked(int64, time.Duration)       { l.note(func() { l.risked++ }) }
func (l *log) Acked(n int, _ time.Duration)      { l.note(func() { l.acked += n }) }
func (l *log) ConsumerCancelled(_ time.Duration) { l.note(func() { l.cancelled++ }) }

func (l *log) Released(e event.Released) {
	l.note(func() {
		if l.released++; e.Admission > 0 {
			l.notAdmitted++
		}
	})
}

func (l *log) Republished(o broker.Outcome, at time.Duration) {
	l.note(func() {
		l.republished[o]++
		l.answered = append(l.answered, at)
	})
}

func (l *log) Reconnected(role string, _ time.Duration) { l.note(func() { l.reconnected[role]++ }) }

func (l *log) Blocked(role string, _ bool, _ time.Duration) {
	l.note(func() { l.blocked = append(l.blocked, role) })
}

func (l *log) ConnChanged(e event.ConnState) { l.note(func() { l.links = append(l.links, e) }) }

func (l *log) Unconfirmed(string, broker.Outcome, string) {}

func (l *log) BreakerChanged(state string, _ time.Duration) {
	l.note(func() { l.states = append(l.states, state) })
}

// read returns a number from the log.
func (l *log) read(f func(*log) int) (n int) {
	l.note(func() { n = f(l) })
	return n
}
