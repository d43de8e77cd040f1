package metrics

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/event"
	"spillway/workers/breaker"
)

// links is the instruments of connections.
type links struct {
	event.NopLinks
	reconnects family[prometheus.Counter]
	cancels    prometheus.Counter
	blocked    family[*span]
}

// roles of connections, as package event names them.
var roles = []string{"producer", "relay", "worker", "republisher"}

func newLinks(b *builder) links {
	now := b.gauges("blocked_connections", "Connections that the broker blocks now because of an alarm.", "role", roles)
	seconds := b.counters("blocked_seconds_total",
		"Time that connections were blocked, summed. It moves when their number changes.", "role", roles)
	return links{
		reconnects: b.counters("reconnects_total", "Connections opened again after a loss.", "role", roles),
		cancels:    b.counter("consumer_cancels_total", "Consumers that the broker cancelled."),
		blocked:    familyOf(func(role ...string) *span { return &span{now: now.at(role[0]), seconds: seconds.at(role[0])} }, roles),
	}
}

// Reconnected implements event.LinkObserver.
func (l *links) Reconnected(role string, _ time.Duration) { l.reconnects.at(role).Inc() }

// ConsumerCancelled implements event.LinkObserver.
func (l *links) ConsumerCancelled(time.Duration) { l.cancels.Inc() }

// Blocked implements event.LinkObserver.
func (l *links) Blocked(role string, blocked bool, at time.Duration) {
	if blocked {
		l.blocked.at(role).change(1, at)
	} else {
		l.blocked.at(role).change(-1, at)
	}
}

// span is the time during which things were in some condition, added up over the things.
type span struct {
	now     prometheus.Gauge // how many are; nil shows none
	seconds prometheus.Counter

	mu    sync.Mutex // guards the next two
	count int
	since time.Duration
}

// change adds the time since the last change and then delta things; there are never fewer than none.
func (s *span) change(delta int, at time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.become(s.count+delta, at)
}

// set makes the count 1 or 0.
func (s *span) set(is bool, at time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.become(int(truth(is)), at)
}

// become adds the time since the last change; mu is held.
func (s *span) become(count int, at time.Duration) {
	if elapsed := at - s.since; elapsed > 0 { // events of several goroutines may come out of order
		s.seconds.Add(float64(s.count) * elapsed.Seconds())
		s.since = at
	}
	s.count = max(count, 0)
	if s.now != nil {
		s.now.Set(float64(s.count))
	}
}

// breakerMetrics is the instruments of the circuit breaker.
type breakerMetrics struct {
	states family[prometheus.Gauge]
	opens  prometheus.Counter
	open   *span
}

func newBreakerMetrics(b *builder) breakerMetrics {
	c := breakerMetrics{
		states: b.gauges("breaker_state", "1 for the state of the circuit breaker, 0 for the others.",
			"state", names(breaker.States[:])),
		opens: b.counter("breaker_opens_total", "How often the circuit breaker opened, also from half-open."),
		open: &span{seconds: b.counter("breaker_open_seconds_total",
			"Time that the circuit breaker was open or half-open. It moves when the state changes.")},
	}
	only(c.states, breaker.Closed.String())
	return c
}

// BreakerChanged implements event.BreakerObserver.
func (c *breakerMetrics) BreakerChanged(state string, at time.Duration) {
	only(c.states, state)
	if state == breaker.Open.String() {
		c.opens.Inc()
	}
	c.open.set(state != breaker.Closed.String(), at)
}
