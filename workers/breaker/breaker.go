// Package breaker is the circuit breaker in front of the handlers. While their dependency is
// failing, it keeps handlers from starting, so that an outage wastes no attempts.
//
//	          failure ratio reached                OpenFor is over
//	closed -------------------------->  open  ------------------------>  half-open
//	  ^                                   ^                                |    |
//	  |                                   |        one probe failed        |    |
//	  |                                   +--------------------------------+    |
//	  |                            every probe succeeded                        |
//	  +-------------------------------------------------------------------------+
//
// The caller calls Allow before it starts a handler, and returns the ticket once, with Done or
// Cancel. Every state change starts a new generation, and tickets of older generations are ignored:
// a handler that started before the breaker opened can neither close nor reopen it. The caller
// decides what counts as a failure. A problem with the message itself, such as a permanent failure
// or a refusal, indicates nothing about the database, so the workers cancel its ticket.
//
// The package has no clock, locks or goroutines. Every method that needs the time takes it as now,
// an offset on one monotonic base. Time never moves backwards: a smaller now counts as the largest
// so far, since concurrent callers may read the clock in one order and arrive in another. The
// package imports no other spillway package, and the simulator runs it unchanged.
//
// Invariants: no ticket is issued while open; while half-open, at most Probes tickets are in
// flight, and no more than Probes handlers succeed before it closes.
package breaker

import (
	"slices"
	"time"
)

// Settings configures a breaker. Out-of-range values are clamped: a breaker needs at least one
// failure to open and at least one probe to close.
type Settings struct {
	FailureRatio float64       // opens when failures / results in the window reach it; 0 opens on the first failure
	Window       time.Duration // length of the sliding window; it advances in steps of a tenth
	MinSamples   int           // minimum number of results in the window before it can open
	OpenFor      time.Duration // how long it stays open before it probes
	Probes       int           // handlers let through while half-open; all must succeed to close
}

// State is the state of a breaker. The zero value is Closed, the initial state.
type State uint8

// States.
const (
	Closed State = iota
	Open
	HalfOpen
)

// States lists every state, in the order in which they are reported.
var States = [...]State{Closed, Open, HalfOpen}

// String returns the name used in events and metric labels, or "invalid" for an undefined value.
func (s State) String() string {
	if int(s) < len(States) {
		return [...]string{"closed", "open", "half-open"}[s]
	}
	return "invalid"
}

// Ticket is the permission to run one handler. Done and Cancel ignore the zero value.
type Ticket struct {
	generation uint64 // the breaker's generation when it issued the ticket; starts at 1
	number     uint64 // serial number within the breaker; starts at 1
}

// Breaker is a circuit breaker; create it with New. It is not safe for concurrent use.
type Breaker struct {
	settings     Settings
	state        State
	generation   uint64
	tickets      uint64 // number of tickets issued
	window       window // results while closed
	probes       []probe
	now          time.Duration // the latest time that a caller has passed
	openedAt     time.Duration // when it last opened, from closed or from half-open
	leftClosedAt time.Duration // when it last left closed
	totalOpen    time.Duration // total time open or half-open, up to the last close
	opens        int
}

// probe is one slot of the half-open state.
type probe struct {
	number    uint64 // number of the ticket that holds the slot; 0 if free
	succeeded bool
}

// New returns a closed breaker in generation 1.
func New(s Settings) *Breaker {
	s.MinSamples = max(s.MinSamples, 1)
	s.Probes = max(s.Probes, 1)
	s.OpenFor = max(s.OpenFor, 0)
	return &Breaker{settings: s, generation: 1, window: newWindow(s.Window), probes: make([]probe, s.Probes)}
}

// Allow requests permission to run one handler. If ok is false, wait is the minimum time before
// another call can succeed. A wait of 0 means that all probes are in flight: call again after the
// next Done or Cancel.
func (b *Breaker) Allow(now time.Duration) (t Ticket, ok bool, wait time.Duration) {
	b.advance(now)
	switch b.state {
	case Open:
		return Ticket{}, false, b.openedAt + b.settings.OpenFor - b.now
	case HalfOpen:
		slot := b.freeProbe()
		if slot == nil {
			return Ticket{}, false, 0
		}
		t = b.issueTicket()
		slot.number = t.number
		return t, true, 0
	default:
		return b.issueTicket(), true, 0
	}
}

// Done reports how the handler ended. It is called once for a ticket whose handler ran; the results
// of an older generation are ignored.
func (b *Breaker) Done(t Ticket, success bool, now time.Duration) {
	b.advance(now)
	if t.generation != b.generation {
		return
	}

	if b.state == HalfOpen {
		b.recordProbe(t, success)
		return
	}

	b.window.add(b.now, success)
	if !success && b.window.failing(b.settings) {
		b.leftClosedAt = b.now
		b.open()
	}
}

// Cancel returns a ticket without an outcome, and frees its probe slot.
func (b *Breaker) Cancel(t Ticket, now time.Duration) {
	b.advance(now)
	if slot := b.probeOf(t); slot != nil {
		*slot = probe{}
	}
}

// State returns the state at now.
func (b *Breaker) State(now time.Duration) State {
	b.advance(now)
	return b.state
}

// Opens returns how often it opened, from closed and from half-open alike.
func (b *Breaker) Opens() int { return b.opens }

// OpenFor returns the total time that the breaker has been open or half-open, up to now. It is a
// measurement, unlike Settings.OpenFor.
func (b *Breaker) OpenFor(now time.Duration) time.Duration {
	b.advance(now)
	if b.state == Closed {
		return b.totalOpen
	}
	return b.totalOpen + b.now - b.leftClosedAt
}

// advance updates b.now, and changes an open breaker to half-open once Settings.OpenFor has passed.
func (b *Breaker) advance(now time.Duration) {
	b.now = max(b.now, now)
	if b.state == Open && b.now-b.openedAt >= b.settings.OpenFor {
		b.change(HalfOpen)
	}
}

func (b *Breaker) change(to State) {
	b.state = to
	b.generation++
	clear(b.probes)
}

func (b *Breaker) open() {
	b.openedAt = b.now
	b.opens++
	b.change(Open)
}

func (b *Breaker) close() {
	b.totalOpen += b.now - b.leftClosedAt
	b.window = newWindow(b.settings.Window) // what failed before the outage ended must not open it again
	b.change(Closed)
}

// recordProbe records the result of a probe.
func (b *Breaker) recordProbe(t Ticket, success bool) {
	slot := b.probeOf(t)
	switch {
	case slot == nil: // already reported
	case !success:
		b.open()
	default:
		slot.succeeded = true
		if b.findProbe(func(p probe) bool { return !p.succeeded }) == nil {
			b.close()
		}
	}
}

func (b *Breaker) issueTicket() Ticket {
	b.tickets++
	return Ticket{generation: b.generation, number: b.tickets}
}

// freeProbe returns an unused probe slot, or nil.
func (b *Breaker) freeProbe() *probe {
	return b.findProbe(func(p probe) bool { return p.number == 0 })
}

// probeOf returns the slot of an in-flight probe, or nil for any other ticket.
func (b *Breaker) probeOf(t Ticket) *probe {
	if b.state != HalfOpen || t.generation != b.generation {
		return nil
	}
	return b.findProbe(func(p probe) bool { return p.number == t.number && !p.succeeded })
}

func (b *Breaker) findProbe(match func(probe) bool) *probe {
	if i := slices.IndexFunc(b.probes, match); i >= 0 {
		return &b.probes[i]
	}
	return nil
}
