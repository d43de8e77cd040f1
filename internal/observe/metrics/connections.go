package metrics

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/event"
	"spillway/workers/breaker"
)

// connMetrics holds the connection metrics.
type connMetrics struct {
	event.NopConnObserver
	reconnects family[prometheus.Counter]
	cancels    prometheus.Counter
	blocked    family[*stateTime]
}

// roles are the connection roles of package event.
var roles = []string{"producer", "relay", "worker", "republisher"}

func newConnMetrics(b *builder) connMetrics {
	current := b.gauges("blocked_connections", "Connections that the broker currently blocks because of an alarm.", "role", roles)
	seconds := b.counters("blocked_seconds_total",
		"Total time that connections were blocked. Updated when their number changes.", "role", roles)
	return connMetrics{
		reconnects: b.counters("reconnects_total", "Reconnections after a lost connection.", "role", roles),
		cancels:    b.counter("consumer_cancels_total", "Consumers that the broker cancelled."),
		blocked: familyOf(func(role ...string) *stateTime {
			return &stateTime{current: current.get(role[0]), seconds: seconds.get(role[0])}
		}, roles),
	}
}

// Reconnected counts a reconnection.
func (m *connMetrics) Reconnected(role string, _ time.Duration) { m.reconnects.get(role).Inc() }

// ConsumerCancelled counts a consumer that the broker cancelled.
func (m *connMetrics) ConsumerCancelled(time.Duration) { m.cancels.Inc() }

// Blocked records that the broker has blocked or unblocked a connection.
func (m *connMetrics) Blocked(role string, blocked bool, at time.Duration) {
	if blocked {
		m.blocked.get(role).change(1, at)
	} else {
		m.blocked.get(role).change(-1, at)
	}
}

// stateTime accumulates the time that items, such as connections, spend in a state.
type stateTime struct {
	current prometheus.Gauge // items currently in the state; may be nil
	seconds prometheus.Counter

	mu    sync.Mutex // guards count and since
	count int
	since time.Duration
}

// change accounts for the time since the last change, and adds delta to the count, which never goes
// below 0.
func (s *stateTime) change(delta int, at time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.update(s.count+delta, at)
}

// set makes the count 1 or 0.
func (s *stateTime) set(active bool, at time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.update(int(boolValue(active)), at)
}

// update accounts for the time since the last change, and sets the count. The caller holds mu.
func (s *stateTime) update(count int, at time.Duration) {
	if elapsed := at - s.since; elapsed > 0 { // events from several goroutines may be out of order
		s.seconds.Add(float64(s.count) * elapsed.Seconds())
		s.since = at
	}
	s.count = max(count, 0)
	if s.current != nil {
		s.current.Set(float64(s.count))
	}
}

// breakerMetrics holds the circuit breaker's metrics.
type breakerMetrics struct {
	states family[prometheus.Gauge]
	opens  prometheus.Counter
	open   *stateTime
}

func newBreakerMetrics(b *builder) breakerMetrics {
	c := breakerMetrics{
		states: b.gauges("breaker_state", "1 for the current state of the workers' circuit breakers, 0 for the others. The state is open while any of them is.",
			"state", stringsOf(breaker.States[:])),
		opens: b.counter("breaker_opens_total", "Times that a worker's circuit breaker opened, including from half-open."),
		open: &stateTime{seconds: b.counter("breaker_open_seconds_total",
			"Total time that any circuit breaker was open or half-open. Updated when the state changes.")},
	}
	setOneHot(c.states, breaker.Closed.String())
	return c
}

// BreakerChanged records the circuit breaker's new state.
func (m *breakerMetrics) BreakerChanged(state string, at time.Duration) {
	setOneHot(m.states, state)
	if state == breaker.Open.String() {
		m.opens.Inc()
	}
	m.open.set(state != breaker.Closed.String(), at)
}
