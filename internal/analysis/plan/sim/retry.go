package sim

import (
	"time"

	"spillway/workers/breaker"
	"spillway/workers/retry"
	"spillway/workers/service"
)

// gate is the breaker in front of the handlers.
type gate struct {
	breaker *breaker.Breaker // nil is none
	shut    bool             // somebody was refused
	armed   bool             // an event will ask again
	turn    int32            // the worker that was let in last
}

// enter asks for the right to begin one handler.
func (s *simulation) enter() (breaker.Ticket, bool) {
	if s.gate.breaker == nil {
		return breaker.Ticket{}, true
	}
	ticket, ok, wait := s.gate.breaker.Allow(s.now)
	if ok {
		return ticket, true
	}
	s.gate.shut = true
	if wait > 0 && !s.gate.armed {
		s.gate.armed = true
		s.events.add(event{s.now + wait, tagOf(gateOpens, 0, 0)})
	}
	return ticket, false
}

// report tells the breaker how a handler fared, and lets in who waits when that may have changed something. What is not the
// database's doing gives the permission back without a word, as the workers do.
func (s *simulation) report(t breaker.Ticket, of retry.Class) {
	if s.gate.breaker == nil {
		return
	}
	switch of {
	case noFailure, retry.Transient:
		s.gate.breaker.Done(t, of == noFailure, s.now)
	default:
		s.gate.breaker.Cancel(t, s.now)
	}
	if s.gate.shut {
		s.startAll()
	}
}

// noFailure is the class of a handler that has done its work.
const noFailure retry.Class = 0

// class returns what kind of failure a handler met, if any; away says that the database is, now.
func (h *slot) class(away bool) retry.Class {
	switch {
	case !h.away && !away && (h.fate == service.None || h.fate == service.Refused):
		return noFailure
	case h.fate == service.Permanent:
		return retry.Permanent
	case h.fate == service.Unknown:
		return retry.Unknown
	default:
		return retry.Transient
	}
}

// fail lets the budget decide about a message whose attempt failed. It reports true when the handler stays busy with it.
func (s *simulation) fail(n int32, h *slot, class retry.Class) (sleeps bool) {
	seq, attempt := h.seq(), h.attempt()
	d := s.c.Budget.Decide(retry.Failure{
		Class: class, Attempt: attempt, Born: s.openMessages.due(h.message), Now: s.now, Spread: retry.Spread("", seq, attempt, s.jitter),
	})
	if !d.Park && !s.tokens.Spend(s.now) {
		d = s.c.Budget.Over(d, s.c.Tokens)
	}
	if d.Park {
		s.out.Parked[d.Reason]++
		s.openMessages.settle(h.message)
		return false
	}
	s.out.Retries++
	h.message++ // the attempt that is next
	s.out.Returned.count((s.now + d.Delay) / s.out.Bin)
	switch s.c.Return {
	case AfterSleep:
		s.busy += d.Delay
		s.events.add(event{s.now + d.Delay, tagOf(sleeperWakes, int(n), 0)})
		return true
	case AtOnce:
		s.ready.pushFirst(queued{s.now, h.message})
	default:
		s.wait(h.message, d)
	}
	return false
}

// wake ends a handler's sleep: its message is the next to be delivered.
func (s *simulation) wake(n int32) {
	s.ready.pushFirst(queued{s.now, s.slots[n].message})
	s.leave(n)
	s.deliver()
}

// route is what tells one tier queue from another.
type route struct {
	key   string
	delay time.Duration
}

// tier is a queue without consumers, whose messages go back when their time is over. A message behind one that has to stay
// stays too: that is RabbitMQ's way, and shows where delays differ within a queue.
type tier struct {
	messages ring[queued]
	freeAt   time.Duration // when the broker may let the next go
}

// wait puts a message into its tier.
func (s *simulation) wait(m message, d retry.Decision) {
	to := route{d.Key, d.Delay}
	if s.c.Return == BySharedQueue {
		to = route{}
	}
	i, known := s.routes[to]
	if !known {
		i = int32(len(s.tiers))
		s.routes[to] = i
		s.tiers = append(s.tiers, tier{})
	}
	t := &s.tiers[i]
	t.messages.push(queued{s.now + d.Delay, m})
	s.waiting++
	if t.messages.len() == 1 {
		s.arm(i)
	}
}

// arm sets the instant at which the first message of a tier goes.
func (s *simulation) arm(i int32) {
	t := &s.tiers[i]
	s.events.add(event{max(t.messages.first().at, t.freeAt), tagOf(tierLetsGo, int(i), 0)})
}

// letGo moves the first message of a tier back to the work queue.
func (s *simulation) letGo(i int32) {
	t := &s.tiers[i]
	m := t.messages.pop().message
	s.waiting--
	if s.c.Return != ByBroker {
		t.freeAt = s.now + s.c.DeadLetter
	}
	if t.messages.len() > 0 {
		s.arm(i)
	}
	s.ready.push(queued{s.now, m})
	s.deliver()
}
