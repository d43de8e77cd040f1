package sim

import (
	"cmp"
	"time"

	"spillway/workers/breaker"
	"spillway/workers/retry"
	"spillway/workers/service"
)

// This file follows one call of a handler. startHandler waits for the rate limits, and beginAttempt draws the result and
// schedules the end. A call that needs a connection or a row's lock waits for it in pool.go. endHandler applies, retries
// or parks the messages. Every time passes through Config.stretched, which changes it only in a long simulation.

// slot holds the state of one running handler. It is unrelated to workSlots, which limit a dependency's concurrent calls.
type slot struct {
	messages []delivery // one, or a batch; after the call, those whose retry it sleeps for
	size     int32      // number of messages in the call
	class    *class

	worker       int32
	takenAt      time.Duration // when it got its messages
	lingered     time.Duration // for how long it had waited for its batch by then
	startedAt    time.Duration
	waits        callWaits
	delay        time.Duration // of a slow dependency, as at startedAt; a wait for a lock does not change it
	inDatabase   time.Duration // the last part of its work; see Class.DatabaseShare
	result       service.SimulatedResult
	databaseDown bool // the database was down when the handler started
	pooled       bool // the handler holds a connection of the pool
	ticket       breaker.Ticket
}

// schedule adds the next event of a handler, which is busy until then.
func (s *simulation) schedule(kind eventKind, slotIndex int32, at time.Duration) {
	s.busyTime += at - s.now
	s.events.add(event{at, tagOf(kind, int(slotIndex), 0)})
}

// limiter is a token bucket.
type limiter struct {
	rate   float64 // 0 means no limit
	burst  int
	fullAt time.Duration
}

// newRateLimit returns a limit on the starts of handlers. Like that of the workers, it allows a burst of 10 ms: at 1,000
// starts per second, 10 handlers start at once, and then one every millisecond.
func newRateLimit(rate float64) limiter { return limiter{rate: rate, burst: max(1, int(rate/100))} }

// take returns when the next token is available. The bucket is then full again one interval later.
func (l *limiter) take(now time.Duration) time.Duration {
	if l.rate == 0 {
		return now
	}
	interval := l.interval()
	l.fullAt = max(l.fullAt, now) + interval
	return max(now, l.fullAt-time.Duration(l.burst)*interval)
}

// interval returns the time between two tokens, or 0 without a limit.
func (l *limiter) interval() time.Duration {
	if l.rate == 0 {
		return 0
	}
	return time.Duration(float64(time.Second) / l.rate)
}

// startHandler starts a handler that has its messages.
func (s *simulation) startHandler(slotIndex int32) {
	handler := &s.slots[slotIndex]
	handler.size = int32(len(handler.messages))
	handler.class = s.classOf(handler.messages[0].message)
	handler.takenAt = s.now
	handler.waits = callWaits{}

	b := handler.class.bulkhead
	for _, m := range handler.messages {
		if m.attempt() == 1 {
			s.workers[handler.worker].tokens.First(s.now) // first attempts earn the tokens that retries spend
		}
	}

	if start := max(b.limiter.take(s.now), s.limiter.take(s.now)); start > s.now {
		s.schedule(handlerStarts, slotIndex, start)
		return
	}

	s.beginAttempt(slotIndex)
}

// beginAttempt begins the handler's own work, which a commit follows, and schedules its next event.
func (s *simulation) beginAttempt(slotIndex int32) {
	handler := &s.slots[slotIndex]
	handler.startedAt = s.now
	handler.databaseDown = s.faults.isDatabaseDown(s.now)
	handler.delay = s.faults.sharesOf(handler, s.now).Delay
	handler.pooled = false
	handler.inDatabase = 0

	if s.config.RowOf != nil {
		s.acquireConnection(slotIndex)
		return
	}

	end := s.simulateWork(handler)
	next := handlerEnds
	switch {
	case failureOf(handler.result, handler.databaseDown) != noFailure:
		end += s.config.FailedAttempt.draw(s.rng)
	case s.config.Pool > 0 || handler.class.bulkhead.Connections > 0:
		end -= handler.inDatabase
		next = workEnds // the commit must wait for a connection, so the pool schedules handlerEnds
	default:
		end = s.commitWithinTimeout(handler, end)
	}

	if s.speed > 0 { // an autoscaler is modelled by faster or slower handlers, instead of more or fewer
		end = s.now + time.Duration(float64(end-s.now)/s.speed)
	}
	if o := s.faults.activeAt(s.now); o != nil && o.Blocks { // the attempt hangs for the rest of the outage
		end += o.From + o.For - s.now
	}
	s.out.LongestAttempt = max(s.out.LongestAttempt, end-s.now)
	s.schedule(next, slotIndex, end)
}

// simulateWork draws the result of a call that begins now, and returns when it ends.
func (s *simulation) simulateWork(handler *slot) time.Duration {
	c := s.config
	if s.quota != nil && !s.quotaAccepts() {
		handler.result = service.Transient
		s.out.OverQuota++
		return s.now
	}

	first := handler.messages[0]
	shares := s.faults.sharesOf(handler, s.now)
	switch {
	case !isSet(shares):
		handler.result = service.None
	case c.Batch.Size > 0:
		handler.result = service.Draw(shares.OfCall(), c.Seed, first.seq(), first.attempt())
	default:
		handler.result = service.Draw(*shares, c.Seed, first.seq(), first.attempt())
	}

	end := s.now + c.stretched(handler.delay)
	if shares.HasOwnTime(handler.result) { // a failure that takes shares.Time instead of the usual work
		end += c.stretched(shares.Time)
	} else if handler.class.hasWork || c.Batch.PerMessage > 0 {
		drawn := c.stretched(shares.Stretch(handler.class.Work.Draw(first.seq(), first.attempt())))
		handler.inDatabase = time.Duration(handler.class.DatabaseShare * float64(drawn))
		work := drawn + c.stretched(shares.Stretch(time.Duration(handler.size)*c.Batch.PerMessage))
		withWait := s.workSlots.Call(s.now, work) // for a dependency that limits concurrent calls
		handler.waits.slots = min(withWait-work, cmp.Or(c.Timeout, never))
		end += withWait
	}

	return s.cutAtTimeout(handler, end)
}

// cutAtTimeout returns when an attempt ends that would last until end. One that times out has failed.
func (s *simulation) cutAtTimeout(handler *slot, end time.Duration) time.Duration {
	timeout := s.config.Timeout
	if deadline := handler.startedAt + timeout; timeout > 0 && end > deadline {
		handler.result = service.Transient
		s.out.Timeouts++
		return max(s.now, deadline)
	}
	return end
}

// commitWithinTimeout returns when a commit ends that is requested at the given time. As in the real workers, a handler
// without work has no timeout.
func (s *simulation) commitWithinTimeout(handler *slot, at time.Duration) time.Duration {
	end := at + s.simulateCommit(handler, at)
	if !handler.class.hasWork {
		return end
	}
	return s.cutAtTimeout(handler, end)
}

// simulateCommit draws the database time of a request made at the given time, including any stall. If
// Config.Capacity is set, commits also wait their turn, commitGap apart for each of their messages.
func (s *simulation) simulateCommit(handler *slot, at time.Duration) time.Duration {
	d := s.config.Database.draw(s.rng)
	d += s.servers.readyAt(s.now, at) - at // the wait for the end of a stall, a random pause of the servers
	if s.commitGap == 0 {
		return d
	}
	turn := max(s.now, s.nextCommitAt)
	s.nextCommitAt = turn + time.Duration(handler.size)*s.commitGap
	handler.waits.servers = turn - s.now
	return turn - s.now + d
}

func (s *simulation) endHandler(slotIndex int32) {
	handler := &s.slots[slotIndex]
	w := &s.workers[handler.worker]
	if handler.pooled {
		if next, isGranted := w.pool.release(); isGranted {
			s.startTransaction(next)
		}
	}

	failure := failureOf(handler.result, handler.databaseDown || s.faults.isDatabaseDown(s.now))
	forBreaker := failure
	if s.config.Batch.Size > 0 && failure == noFailure && s.isPoisoned(handler) { // the batch is retried, but the dependency is well
		failure = retry.Transient
		forBreaker = retry.Permanent
	}

	if w.gate.breaker != nil {
		w.gate.report(s.now, handler.ticket, forBreaker)
		s.startBuffered(handler.worker) // the breaker may have denied handlers
	}

	size := handler.size
	handler.class.timing.Handlers.addCall(handler, s.now)

	if s.config.Broker.HoldLimit > 0 {
		w.handled = append(w.handled, handler.messages...)
	}

	wait := s.settle(handler, failure)
	switch sleeps := len(handler.messages) > 0; {
	case sleeps:
		handler.class.timing.Handlers[InRetryDelay] += float64(wait)
		s.schedule(sleeperWakes, slotIndex, s.now+wait)
	case wait > 0: // it parks a message
		handler.class.timing.Handlers[InCall] += float64(wait)
		s.schedule(sleeperWakes, slotIndex, s.now+wait)
	default:
		s.restOrFree(slotIndex)
		s.deliverReady(w.queue) // a message may have been requeued immediately
	}

	s.watchBacklog(size)
}

// settle applies, retries or parks the messages of a call. It leaves those in the handler that it must sleep for, and
// returns for how long the handler must still wait.
func (s *simulation) settle(handler *slot, ofCall retry.Class) (longestWait time.Duration) {
	sleepers := handler.messages[:0]
	for _, d := range handler.messages {
		if d.isRepeat() { // a second delivery of a message, which takes time but is not counted again
			continue
		}

		result := handler.result
		failure := ofCall
		if s.config.Batch.Size > 0 && failure == noFailure {
			result = s.resultInBatch(handler, d.message)
			failure = failureOf(result, false)
		}

		if failure == noFailure {
			s.finishApplied(handler, d, result)
			continue
		}

		wait, sleeps := s.retryOrPark(handler, d, failure)
		longestWait = max(longestWait, wait)
		if sleeps {
			sleepers = append(sleepers, d)
		}
	}

	handler.messages = sleepers
	return longestWait
}

// finishApplied finishes a message whose effect, or refusal, is in the database.
func (s *simulation) finishApplied(handler *slot, d delivery, result service.SimulatedResult) {
	c := handler.class
	m := d.message

	sojourn := s.config.ageOf(c, s.now-s.unfinished.dueTime(m))
	isMeasured := s.measuredFrom <= m.seq() && m.seq() < s.measuredUntil
	for _, r := range c.results {
		if result == service.Refused {
			r.Refused++
		} else {
			r.Applied++
		}

		r.stepAt(s.now).Applied++
		if isMeasured {
			_ = r.Sojourn.RecordValue(int64(sojourn)) // out-of-range values are dropped
			r.LongestSojourn = max(r.LongestSojourn, sojourn)
		}
	}

	c.timing.record(s, handler, d, sojourn, isMeasured)
	s.finish(c, m)
}
