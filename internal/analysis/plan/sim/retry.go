package sim

import (
	"time"

	"spillway/workers/breaker"
	"spillway/workers/retry"
	"spillway/workers/service"
)

// gate is the circuit breaker in front of the handlers. The gate is open when the breaker admits
// handlers, which is the opposite of an open breaker.
type gate struct {
	breaker    *breaker.Breaker // nil means no breaker
	blocked    bool             // the breaker has denied a handler, which waits for startAll
	armed      bool             // a gateOpens event is pending
	lastWorker int32            // index of the worker that was admitted last
}

// askBreaker asks the breaker for permission to start one handler.
func (s *simulation) askBreaker() (breaker.Ticket, bool) {
	if s.gate.breaker == nil {
		return breaker.Ticket{}, true
	}
	ticket, ok, wait := s.gate.breaker.Allow(s.now)
	if ok {
		return ticket, true
	}
	s.gate.blocked = true
	if wait > 0 && !s.gate.armed {
		s.gate.armed = true
		s.events.add(event{s.now + wait, tagOf(gateOpens, 0, 0)})
	}
	return ticket, false
}

// reportToBreaker passes a handler's result to the breaker, and then tries again to start any
// handlers that the breaker denied. As in the real workers, a failure that the database did not
// cause cancels the ticket, so the breaker does not count it.
func (s *simulation) reportToBreaker(t breaker.Ticket, class retry.Class) {
	if s.gate.breaker == nil {
		return
	}
	switch class {
	case noFailure, retry.Transient:
		s.gate.breaker.Done(t, class == noFailure, s.now)
	default:
		s.gate.breaker.Cancel(t, s.now)
	}
	if s.gate.blocked {
		s.startAll()
	}
}

// noFailure is the class of a successful attempt.
const noFailure retry.Class = 0

// failureClass returns the failure class of the attempt. down specifies whether the database is
// down now.
func (s *slot) failureClass(down bool) retry.Class {
	switch s.result {
	case service.None, service.Refused:
		if s.databaseDown || down {
			return retry.Transient
		}
		return noFailure
	case service.Permanent:
		return retry.Permanent
	case service.Unknown:
		return retry.Unknown
	default:
		return retry.Transient
	}
}

// retryOrPark applies the retry budget to a failed attempt. It reports whether the handler stays busy,
// sleeping for the retry delay.
func (s *simulation) retryOrPark(slotIndex int32, handler *slot, class retry.Class) (sleeps bool) {
	seq := handler.seq()
	attempt := handler.attempt()
	decision := s.config.Budget.Decide(retry.Failure{
		Class:   class,
		Attempt: attempt,
		Born:    s.unfinished.dueTime(handler.message),
		Now:     s.now,
		Spread:  retry.Spread("", seq, attempt, s.jitterSeed),
	})
	if !decision.Park && !s.tokens.Spend(s.now) {
		decision = s.config.Budget.Over(decision, s.config.Tokens)
	}
	if decision.Park {
		s.out.Parked[decision.Reason]++
		s.unfinished.finish(handler.message)
		return false
	}
	s.out.Retries++
	handler.message++ // increments the attempt number
	if !s.config.ReturnsAtDelivery {
		s.out.Returned.increment((s.now + decision.Delay) / s.out.Bin)
	}
	switch s.config.Return {
	case AfterSleep:
		s.busyTime += decision.Delay
		s.events.add(event{s.now + decision.Delay, tagOf(sleeperWakes, int(slotIndex), 0)})
		return true
	case Immediately:
		s.ready.pushFirst(queued{s.now, handler.message})
	default:
		s.enqueueRetry(handler.message, decision)
	}
	return false
}

// endRetrySleep ends a handler's sleep and requeues its message at the head of the work queue.
func (s *simulation) endRetrySleep(slotIndex int32) {
	s.ready.pushFirst(queued{s.now, s.slots[slotIndex].message})
	s.freeSlot(slotIndex)
	s.deliverReady()
}

// route identifies a tier queue.
type route struct {
	key   string
	delay time.Duration
}

// tier is a queue without consumers whose messages return to the work queue when their TTL expires.
// As in RabbitMQ, only the head can expire, which causes head-of-line blocking when delays differ
// within a queue.
type tier struct {
	messages    ring[queued]
	freeAt      time.Duration // earliest time of the next dead letter
	mostWaiting int
}

func (s *simulation) enqueueRetry(m message, decision retry.Decision) {
	to := route{decision.Key, decision.Delay}
	if s.config.Return == BySharedQueue {
		to = route{}
	}
	tierIndex, known := s.routes[to]
	if !known {
		tierIndex = int32(len(s.tiers))
		s.routes[to] = tierIndex
		s.tiers = append(s.tiers, tier{})
	}
	t := &s.tiers[tierIndex]
	t.messages.push(queued{s.now + decision.Delay, m})
	t.mostWaiting = max(t.mostWaiting, t.messages.len())
	s.inTiers++
	if t.messages.len() == 1 {
		s.scheduleExpiry(tierIndex)
	}
}

// scheduleExpiry schedules the expiry of the message at the head of a tier.
func (s *simulation) scheduleExpiry(tierIndex int32) {
	t := &s.tiers[tierIndex]
	s.events.add(event{max(t.messages.first().at, t.freeAt), tagOf(tierExpires, int(tierIndex), 0)})
}

// expireTierHead moves the message at the head of a tier back to the work queue.
func (s *simulation) expireTierHead(tierIndex int32) {
	t := &s.tiers[tierIndex]
	m := t.messages.pop().message
	s.inTiers--
	if s.config.Return != ByBroker {
		t.freeAt = s.now + s.config.DeadLetterGap
	}
	if t.messages.len() > 0 {
		s.scheduleExpiry(tierIndex)
	}
	s.ready.push(queued{s.now, m})
	s.deliverReady()
}
