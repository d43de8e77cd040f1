package sim

import (
	"slices"
	"time"

	"spillway/workers/retry"
	"spillway/workers/service"
)

// noFailure is the failure class of a successful attempt.
const noFailure retry.Class = 0

// failureOf returns the failure class of an attempt.
func failureOf(result service.SimulatedResult, databaseDown bool) retry.Class {
	switch result {
	case service.None, service.Refused:
		if databaseDown {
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

// retryOrPark applies the retry budget to a failed attempt. It returns for how long the handler must still wait, and
// whether that is a sleep before it requeues the message.
func (s *simulation) retryOrPark(handler *slot, d delivery, failure retry.Class) (wait time.Duration, sleeps bool) {
	c := handler.class
	m := d.message
	age := s.config.ageOf(c, s.now-s.unfinished.dueTime(m))
	decision := s.config.Budget.Decide(retry.Failure{
		Class:   failure,
		Attempt: m.attempt(),
		Born:    s.now - age,
		Now:     s.now,
		Spread:  retry.Spread("", m.seq(), m.attempt(), s.jitterSeed),
	})

	if !decision.Park && !s.workers[handler.worker].tokens.Spend(s.now) {
		decision = s.config.Budget.Over(decision, c.bulkhead.tokens)
	}

	if decision.Park {
		if s.config.Batch.Size > 0 && s.resultInBatch(handler, m) == service.Permanent {
			decision.Reason = retry.PermanentFailure
		}
		for _, r := range c.results {
			r.Parked[decision.Reason]++
		}
		c.timing.record(s, handler, d, age, false)
		s.finish(c, m)
		return s.config.Parking, false
	}

	for _, r := range c.results {
		r.Retries++
		if !s.config.ReturnsAtDelivery {
			r.Returned.increment((s.now + decision.Delay) / r.Bin)
		}
	}

	switch s.config.Return {
	case AfterSleep, InPlace:
		delay := s.config.stretched(decision.Delay)
		s.unfinished.addDelay(m, delay, delay)
		return delay, true
	case Immediately:
		s.beginRequeue(&s.workers[handler.worker], m.retried())
	default:
		s.enqueueRetry(c, m.retried(), decision)
	}
	return 0, false
}

// endRetrySleep ends a handler's wait after a failed attempt, and requeues the messages that it has slept for.
func (s *simulation) endRetrySleep(slotIndex int32) {
	handler := &s.slots[slotIndex]
	w := &s.workers[handler.worker]
	for _, d := range handler.messages {
		if s.config.Return == InPlace { // it stays unacked
			w.buffered.pushFirst(delivery{queued{s.now, d.retried()}, s.now, s.now})
			handler.size--
		} else {
			s.beginRequeue(w, d.retried())
		}
	}
	s.restOrFree(slotIndex)
	s.deliverReady(w.queue)
}

// requeued is a retry that its worker has rejected.
type requeued struct {
	message
	worker *worker
}

// beginRequeue rejects a message. Its handler does not wait for the broker, but its next delivery does.
func (s *simulation) beginRequeue(w *worker, m message) {
	if s.config.AckRoundTrip == 0 {
		s.requeue(w, m)
		return
	}

	s.requeued.push(requeued{m, w})
	s.events.add(event{s.now + s.config.AckRoundTrip, tagOf(requeueArrives, 0, 0)})
}

func (s *simulation) endRequeue() {
	r := s.requeued.pop()
	s.requeue(r.worker, r.message)
	s.deliverReady(r.worker.queue)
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

// simulatedDelay returns how long a retry stays in its tier. A shortened delay keeps its jitter, which separates the
// messages of a failed batch.
func (c *Config) simulatedDelay(decision retry.Decision) time.Duration {
	if c.MaxDelay == 0 || decision.Delay <= c.MaxDelay {
		return decision.Delay
	}

	const mostJitter = 1.5 // the longest route of a tier, relative to its shortest
	i := slices.IndexFunc(c.Budget.Tiers, func(t retry.Tier) bool { return t.Name == decision.Tier })
	jitter := min(mostJitter, float64(decision.Delay)/float64(c.Budget.Tiers[i].Routes[0].Delay))
	return min(decision.Delay, time.Duration(jitter*float64(c.MaxDelay)))
}

// enqueueRetry puts a failed message into the tier of its delay. It stays there for the simulated delay, which
// Config.MaxDelay may shorten, but ages by the whole one.
func (s *simulation) enqueueRetry(c *class, m message, decision retry.Decision) {
	delay := s.config.simulatedDelay(decision)
	ageAdded := decision.Delay
	if c.isSteady { // ageOf will divide its age by the stretch (see stretch.go), which must leave the real delay
		ageAdded = s.config.stretched(decision.Delay)
	}
	s.unfinished.addDelay(m, ageAdded, delay)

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

	returnsAt := s.now + delay
	if s.config.Return == ByBroker { // for a copy, that round trip is a part of Config.FailedAttempt
		returnsAt += s.config.AckRoundTrip
	}

	t := &s.tiers[tierIndex]
	t.messages.push(queued{returnsAt, m})
	t.mostWaiting = max(t.mostWaiting, t.messages.len())
	s.inTiers++

	if t.messages.len() == 1 {
		s.scheduleExpiry(tierIndex)
	}
}

// scheduleExpiry schedules the expiry of the message at the head of a tier. On some brokers, one timer returns the due
// retries of all tiers and then pauses for Broker.TimerGap. A retry that falls due meanwhile waits for its next run.
func (s *simulation) scheduleExpiry(tierIndex int32) {
	t := &s.tiers[tierIndex]
	at := max(t.messages.first().at, t.freeAt, s.now)
	if at > s.timerRanAt {
		at = max(at, s.timerRanAt+s.config.Broker.TimerGap)
	}
	s.events.add(event{at, tagOf(tierExpires, int(tierIndex), 0)})
}

// expireTierHead moves the message at the head of a tier back to the work queue.
func (s *simulation) expireTierHead(tierIndex int32) {
	t := &s.tiers[tierIndex]
	m := t.messages.pop().message
	s.inTiers--
	s.timerRanAt = s.now

	c := s.classOf(m)
	level := 0 // a message that the broker has held back has no priority
	if s.config.Return != ByBroker {
		t.freeAt = s.now + s.config.DeadLetterGap
		level = c.level
	}

	if t.messages.len() > 0 {
		s.scheduleExpiry(tierIndex)
	}
	s.deliverReady(s.broker.enqueue(c, m, level, s.now))
}
