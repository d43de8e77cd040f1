package monitor

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// signals counts what an operator would watch and no other part keeps: links, the breaker, and blocked time. It implements
// event.LinkObserver and event.BreakerObserver, and is safe for concurrent use.
type signals struct {
	*troubles
	reconnects   atomic.Int64
	cancels      atomic.Int64
	breakerOpens atomic.Int64

	mu           sync.Mutex     // guards all below
	blocked      stopwatch      // any link blocked
	blockedLinks map[string]int // by role, how many are blocked
	breaker      stopwatch      // open or half-open
	breakerState string
}

func newSignals() *signals {
	return &signals{troubles: newTroubles(), blockedLinks: map[string]int{}, breakerState: "closed"}
}

// stopwatch sums the time during which something holds.
type stopwatch struct {
	running bool
	since   time.Duration
	total   time.Duration
}

func (s *stopwatch) set(on bool, at time.Duration) {
	if s.running && !on {
		s.total += at - s.since
	}
	if !s.running && on {
		s.since = at
	}
	s.running = on
}

func (s *stopwatch) sum(now time.Duration) time.Duration {
	if s.running {
		return s.total + now - s.since
	}
	return s.total
}

// Reconnected implements event.LinkObserver.
func (s *signals) Reconnected(string, time.Duration) { s.reconnects.Add(1) }

// ConsumerCancelled implements event.LinkObserver.
func (s *signals) ConsumerCancelled(time.Duration) { s.cancels.Add(1) }

// Blocked implements event.LinkObserver: the time counts once, however many links are blocked.
func (s *signals) Blocked(role string, blocked bool, at time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if blocked {
		s.blockedLinks[role]++
	} else if s.blockedLinks[role]--; s.blockedLinks[role] <= 0 {
		delete(s.blockedLinks, role)
	}
	s.blocked.set(len(s.blockedLinks) > 0, at)
}

// BreakerChanged implements event.BreakerObserver.
func (s *signals) BreakerChanged(state string, at time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if state == "open" {
		s.breakerOpens.Add(1)
	}
	s.breakerState = state
	s.breaker.set(state != "closed", at)
}

// Reconnects returns how often a connection was had again.
func (s *signals) Reconnects() int64 { return s.reconnects.Load() }

func (s *signals) breakerNow() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.breakerState
}

// BlockedFor returns for how long a producing link was blocked so far.
func (s *signals) BlockedFor(now time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.blocked.sum(now)
}

// breakerOpenFor returns for how long the breaker was not closed so far.
func (s *signals) breakerOpenFor(now time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.breaker.sum(now)
}

// troubles is why connections could not be had and publishes were not confirmed. The loops that try again know it and go on; here it
// is kept for the result. It implements that part of event.LinkObserver and is safe for concurrent use.
type troubles struct {
	came chan struct{} // one token: somebody is new among the links

	mu          sync.Mutex // guards all below
	links       map[string]*linkState
	unconfirmed map[broker.Outcome]string // why the first of each outcome was, as far as somebody said
}

// linkState is one who connects.
type linkState struct {
	role   string
	opened bool          // at least once
	why    string        // it is not open now; "" is no trouble
	since  time.Duration // when it was first without a connection after the last one
	last   time.Duration // when it last failed to get one

	drops      int    // open connections that ended with an error
	dropReason string // of the first
}

func newTroubles() *troubles {
	return &troubles{came: make(chan struct{}, 1), links: map[string]*linkState{}, unconfirmed: map[broker.Outcome]string{}}
}

// Linked implements event.LinkObserver.
func (t *troubles) Linked(e event.Link) {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.links[e.Name]
	if l == nil {
		l = &linkState{role: e.Role}
		t.links[e.Name] = l
		select {
		case t.came <- struct{}{}:
		default: // a token is there already
		}
	}
	if l.why == "" {
		l.since = e.At
	}
	if l.opened && l.why == "" && e.Why != "" {
		l.drops, l.dropReason = l.drops+1, cmp.Or(l.dropReason, e.Why)
	}
	l.opened, l.why, l.last = l.opened || e.Why == "", e.Why, e.At
}

// Gather returns when n connections are open or were refused, or ctx ends; it says how many they are then. One goroutine may call it.
func (t *troubles) Gather(ctx context.Context, n int) (known int) {
	for {
		t.mu.Lock()
		known = len(t.links)
		t.mu.Unlock()
		if known >= n {
			return known
		}
		select {
		case <-t.came:
		case <-ctx.Done():
			return known
		}
	}
}

// Unconfirmed implements event.LinkObserver.
func (t *troubles) Unconfirmed(role string, outcome broker.Outcome, why string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if role != "republisher" && why != "" && t.unconfirmed[outcome] == "" {
		t.unconfirmed[outcome] = why
	}
}

// linkRoles are those who connect, in the order of the report, with what they are there for.
var linkRoles = [...]struct{ role, are, did string }{
	{"producer", "publishers", "published"},
	{"relay", "relays", "published"},
	{"worker", "workers", "consumed"},
	{"republisher", "publishers of retries and parkings", "connected"},
	{"subscriber", "subscribers", "consumed"},
}

// longAway is how long somebody must have failed to connect for a finding: after a fault the last ones come back within seconds, and may find
// nothing left to do.
const longAway = 5 * time.Second

// lost is what is said of those who did not come back.
const lost = "%d of %d %s lost their connection and did not get it back: %s"

// distrust names who did not work, or not to the end of the load: the run had fewer of them than its profile says.
func (t *troubles) distrust(loadEnd time.Duration, found func(code, format string, args ...any)) {
	t.each(func(l *linkState) bool { return !l.opened }, func(n, of int, are, did, why string) {
		found("never-connected", "%d of %d %s never %s: %s", n, of, are, did, why)
	})
	t.each(func(l *linkState) bool { return l.gone() && l.since+longAway <= loadEnd }, func(n, of int, are, _, why string) {
		found("not-reconnected", lost, n, of, are, why)
	})
}

// gone reports whether somebody who had a connection has failed to get one again until the end.
func (l *linkState) gone() bool { return l.opened && l.why != "" && l.last-l.since >= longAway }

// warn names who was away when the run ended, and not long before the end of the load, and why publishes failed whose messages are missing.
func (t *troubles) warn(f *verdict.Findings, loadEnd time.Duration, m *result.Messages) {
	t.each(func(l *linkState) bool { return l.gone() && l.since+longAway > loadEnd }, func(n, of int, are, _, why string) {
		f.Warn("not-reconnected", lost, n, of, are, why)
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, o := range [...]struct {
		outcome  broker.Outcome
		messages int64
	}{{broker.Returned, m.Returned}, {broker.Nacked, m.Nacked}, {broker.Unknown, m.Unknown}} {
		if why := t.unconfirmed[o.outcome]; why != "" && o.messages > 0 {
			f.Warn("publishes-failed", "%d messages ended %s; of the first publish that did, this is known: %s",
				o.messages, o.outcome, why)
		}
	}
}

// warnDrops says why open connections ended, for a run in which no fault explains that.
func (t *troubles) warnDrops(f *verdict.Findings) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range linkRoles {
		drops, reason := 0, ""
		for _, name := range slices.Sorted(maps.Keys(t.links)) {
			if l := t.links[name]; l.role == r.role {
				drops, reason = drops+l.drops, cmp.Or(reason, l.dropReason)
			}
		}
		if drops > 0 {
			f.Warn(result.CodeDisconnected, "%d connection(s) of %s ended, although the profile has no fault: %s; this can explain duplicates, delays and a backlog",
				drops, r.are, reason)
		}
	}
}

// each calls f for every role of which some are as chosen, with their number, that of all, and what one of them was told last.
func (t *troubles) each(chosen func(*linkState) bool, f func(n, of int, are, did, why string)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range linkRoles {
		n, of, why := 0, 0, ""
		for _, l := range t.links {
			if l.role != r.role {
				continue
			}
			of++
			if chosen(l) {
				n, why = n+1, l.why
			}
		}
		if n > 0 {
			f(n, of, r.are, r.did, why)
		}
	}
}
