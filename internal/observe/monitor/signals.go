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
	"spillway/internal/sys/notify"
	"spillway/internal/validate"
)

// signals tracks what no other part does: reconnects, consumer cancellations, the circuit breaker,
// and the time for which the broker blocked publishers. It implements event.LinkObserver and
// event.BreakerObserver, and is safe for concurrent use.
type signals struct {
	*linkErrors
	reconnects   atomic.Int64
	cancels      atomic.Int64
	breakerOpens atomic.Int64

	offered func() int64 // returns the number of messages that were due so far
	backlog func() int64 // returns the number of messages at the broker

	mu              sync.Mutex               // guards all below
	blocked         stopwatch[time.Duration] // runs while any connection is blocked
	blockedMessages stopwatch[int64]         // counts the messages that become due during that time
	blockedLinks    map[string]int           // number of blocked connections, by role
	firstBacklog    *int64                   // when a connection was first blocked
	breaker         stopwatch[time.Duration] // runs while the breaker is open or half-open
	breakerState    string
}

func newSignals(offered, backlog func() int64) *signals {
	return &signals{linkErrors: newLinkErrors(), offered: offered, backlog: backlog, blockedLinks: map[string]int{}, breakerState: "closed"}
}

// stopwatch sums how far a clock or a counter advances while a condition holds.
type stopwatch[T ~int64] struct {
	running bool
	since   T
	total   T
}

func (s *stopwatch[T]) set(on bool, at T) {
	if s.running && !on {
		s.total += at - s.since
	}
	if !s.running && on {
		s.since = at
	}
	s.running = on
}

func (s *stopwatch[T]) sum(now T) T {
	if s.running {
		return s.total + now - s.since
	}
	return s.total
}

// Reconnected implements event.LinkObserver.
func (s *signals) Reconnected(string, time.Duration) { s.reconnects.Add(1) }

// ConsumerCancelled implements event.LinkObserver.
func (s *signals) ConsumerCancelled(time.Duration) { s.cancels.Add(1) }

// Blocked implements event.LinkObserver. Time counts once even if several connections are blocked.
func (s *signals) Blocked(role string, blocked bool, at time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if blocked {
		s.blockedLinks[role]++
		s.firstBacklog = cmp.Or(s.firstBacklog, new(s.backlog()))
	} else {
		s.blockedLinks[role]--
	}
	if s.blockedLinks[role] <= 0 {
		delete(s.blockedLinks, role)
	}
	s.blocked.set(len(s.blockedLinks) > 0, at)
	s.blockedMessages.set(len(s.blockedLinks) > 0, s.offered())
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

// Reconnects returns the number of reconnects.
func (s *signals) Reconnects() int64 { return s.reconnects.Load() }

func (s *signals) breakerNow() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.breakerState
}

// BlockedFor returns the total time for which any publishing connection was blocked.
func (s *signals) BlockedFor(now time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.blocked.sum(now)
}

// BacklogAtFirstBlock returns the number of confirmed and unfinished messages when the broker first blocked a
// connection, or nil if it never did.
func (s *signals) BacklogAtFirstBlock() *int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.firstBacklog
}

// dueWhileBlocked returns the number of messages that were due while any publishing connection was blocked.
func (s *signals) dueWhileBlocked() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.blockedMessages.sum(s.offered())
}

// breakerOpenFor returns the total time for which the breaker was open or half-open.
func (s *signals) breakerOpenFor(now time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.breaker.sum(now)
}

// linkErrors records why connections failed and why publishes were not confirmed. The clients retry
// after such errors instead of returning them, so they are kept here for the findings. It
// implements part of event.LinkObserver and is safe for concurrent use.
type linkErrors struct {
	added chan struct{} // capacity 1; signals a new entry in links

	mu          sync.Mutex // guards all below
	links       map[string]*linkState
	unconfirmed map[broker.Outcome]string // first known reason for each outcome
}

// linkState is the state of one client's connection.
type linkState struct {
	role          string
	everConnected bool          // the client has connected at least once
	reason        string        // current error; "" while connected
	outageStart   time.Duration // start of the current outage
	lastAttempt   time.Duration // time of the latest attempt

	drops      int    // open connections that closed with an error
	dropReason string // error of the first drop
}

// isDown reports whether the client's last connection, or its last attempt to connect, ended with an error.
func (l *linkState) isDown() bool { return l.reason != "" }

func newLinkErrors() *linkErrors {
	return &linkErrors{added: make(chan struct{}, 1), links: map[string]*linkState{}, unconfirmed: map[broker.Outcome]string{}}
}

// ConnChanged implements event.LinkObserver.
func (e *linkErrors) ConnChanged(link event.ConnState) {
	e.mu.Lock()
	defer e.mu.Unlock()
	l := e.links[link.Name]
	if l == nil {
		l = &linkState{role: link.Role}
		e.links[link.Name] = l
		notify.Send(e.added)
	}
	failed := link.Why != ""
	wasConnected := l.everConnected && !l.isDown()
	if !l.isDown() { // if this event is a failure, it starts an outage
		l.outageStart = link.At
	}
	if wasConnected && failed {
		l.drops++
		l.dropReason = cmp.Or(l.dropReason, link.Why)
	}
	l.everConnected = l.everConnected || !failed
	l.reason = link.Why
	l.lastAttempt = link.At
}

// AwaitConnections waits until n clients have connected or failed to, or ctx is done. It returns
// how many have. Only one goroutine may call it.
func (e *linkErrors) AwaitConnections(ctx context.Context, n int) (attempted int) {
	for {
		e.mu.Lock()
		attempted = len(e.links)
		e.mu.Unlock()
		if attempted >= n {
			return attempted
		}
		select {
		case <-e.added:
		case <-ctx.Done():
			return attempted
		}
	}
}

// ConnectErrors returns the errors of the clients that have never connected.
func (e *linkErrors) ConnectErrors() (reasons []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, l := range e.links {
		if !l.everConnected {
			reasons = append(reasons, l.reason)
		}
	}
	return reasons
}

// Unconfirmed implements event.LinkObserver. It keeps the first reason for each outcome. These explain the
// producer's counts (see warnFailures), so the workers' retry and parking publishes are left out.
func (e *linkErrors) Unconfirmed(role string, outcome broker.Outcome, why string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if role != "republisher" && why != "" && e.unconfirmed[outcome] == "" {
		e.unconfirmed[outcome] = why
	}
}

// linkRoles lists the client roles in reporting order, with the words that findings use for them.
var linkRoles = [...]struct{ role, plural, pastVerb string }{
	{"producer", "publishers", "published"},
	{"relay", "relays", "published"},
	{"worker", "workers", "consumed"},
	{"republisher", "retry and parking publishers", "connected"},
	{"subscriber", "subscribers", "consumed"},
}

// minOutage is how long a client must have failed to reconnect to cause a finding. After a fault,
// the last clients reconnect within seconds, possibly after the work is done.
const minOutage = 5 * time.Second

// notReconnected is the message format of the finding with the code "not-reconnected".
const notReconnected = "%d of %d %s lost their connection and did not reconnect: %s"

// findDisconnected records clients that never connected, or that were disconnected for the rest of
// the load. The run then had fewer clients than its profile specifies.
func (e *linkErrors) findDisconnected(loadEnd time.Duration, addFinding func(code, format string, args ...any) *result.Finding) {
	e.eachRole(func(l *linkState) bool { return !l.everConnected }, func(n, total int, plural, pastVerb, reason string) {
		addFinding(result.CodeNeverConnected, "%d of %d %s never %s: %s", n, total, plural, pastVerb, reason)
	})
	e.eachRole(func(l *linkState) bool { return l.stayedDisconnected() && l.outageStart+minOutage <= loadEnd }, func(n, total int, plural, _, reason string) {
		addFinding(result.CodeNotReconnected, notReconnected, n, total, plural, reason)
	})
}

// stayedDisconnected reports whether a client lost its connection and failed to reconnect until the
// end.
func (l *linkState) stayedDisconnected() bool {
	return l.everConnected && l.isDown() && l.lastAttempt-l.outageStart >= minOutage
}

// warnFailures records clients that lost their connection only near or after the end of the load, and the
// reasons for unconfirmed messages.
func (e *linkErrors) warnFailures(f *validate.Findings, loadEnd time.Duration, m *result.Messages) {
	e.eachRole(func(l *linkState) bool { return l.stayedDisconnected() && l.outageStart+minOutage > loadEnd }, func(n, total int, plural, _, reason string) {
		f.Warn(result.CodeNotReconnected, notReconnected, n, total, plural, reason)
	})
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, o := range [...]struct {
		outcome  broker.Outcome
		messages int64
	}{{broker.Returned, m.Returned}, {broker.Nacked, m.Nacked}, {broker.Unknown, m.Unknown}} {
		if reason := e.unconfirmed[o.outcome]; reason != "" && o.messages > 0 {
			f.Warn(result.CodePublishesFailed, "%d messages ended as %s",
				o.messages, o.outcome).
				WithDetail("first error: %s", reason)
		}
	}
}

// warnDrops reports why open connections closed, for a run without faults.
func (e *linkErrors) warnDrops(f *validate.Findings) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, r := range linkRoles {
		drops := 0
		reason := ""
		for _, name := range slices.Sorted(maps.Keys(e.links)) {
			if l := e.links[name]; l.role == r.role {
				drops += l.drops
				reason = cmp.Or(reason, l.dropReason)
			}
		}
		if drops > 0 {
			f.Warn(result.CodeDisconnected, "%d connection(s) of %s closed, although the profile has no fault: %s",
				drops, r.plural, reason).
				WithDetail("this can explain duplicates, delays and a backlog")
		}
	}
}

// eachRole calls f for every role that has matching clients. It passes the number of those clients, the
// number of all clients in the role, the role's words from linkRoles, and the current error of one
// matching client.
func (e *linkErrors) eachRole(matches func(*linkState) bool, f func(n, total int, plural, pastVerb, reason string)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, r := range linkRoles {
		n := 0
		total := 0
		reason := ""
		for _, l := range e.links {
			if l.role != r.role {
				continue
			}
			total++
			if matches(l) {
				n++
				reason = l.reason
			}
		}
		if n > 0 {
			f(n, total, r.plural, r.pastVerb, reason)
		}
	}
}
