package sim

import (
	"time"

	"spillway/workers/breaker"
	"spillway/workers/service"
)

// This file follows a message through a worker. deliverReady puts it into the worker's buffer, and startHandler draws
// the result of the attempt and schedules its end. endHandler applies, retries or parks the message. flushAcks then
// returns the worker's credit, its unused prefetch, so that the broker can deliver the next one.

// worker is one consumer of the work queue.
type worker struct {
	buffered      ring[message] // delivered, but not yet started
	busy          int32         // running handlers
	credit        int32         // deliveries that the broker may still send
	finished      int32         // messages that are handled but not yet acked
	inRoundRobin  bool          // the worker is in simulation.roundRobin
	ackTimerArmed bool          // an acksDue event is pending
}

// slot holds the state of one running handler.
type slot struct {
	message

	worker       int32
	result       service.SimulatedResult
	databaseDown bool // the database was down when the handler started
	pooled       bool // the handler holds a connection of the pool
	ticket       breaker.Ticket
}

// deliverReady distributes messages round-robin among the workers with credit, as RabbitMQ does.
func (s *simulation) deliverReady() {
	for s.ready.len() > 0 && s.roundRobin.len() > 0 {
		i := s.roundRobin.pop()
		w := &s.workers[i]
		m := s.ready.pop().message
		if s.config.ReturnsAtDelivery && m.attempt() > 1 { // otherwise retryOrPark has counted the retry's return
			s.out.Returned.increment(s.now / s.out.Bin)
		}
		w.buffered.push(m)
		w.credit--
		if w.credit > 0 {
			s.roundRobin.push(i)
		} else {
			w.inRoundRobin = false
		}
		s.unacked++
		s.out.Deliveries++
		s.startBuffered(i)
	}
	isDeliveringBacklog := s.deliveriesToEmpty == 0 && s.config.Backlog > 0
	if isDeliveringBacklog && s.ready.len() == 0 {
		s.deliveriesToEmpty = s.out.Deliveries // the queue is empty for the first time; see watchBacklog
	}
}

// startBuffered starts handlers for a worker's buffered messages.
func (s *simulation) startBuffered(workerIndex int32) {
	w := &s.workers[workerIndex]
	for w.busy < int32(s.config.Concurrency) && w.buffered.len() > 0 {
		ticket, ok := s.askBreaker()
		if !ok {
			return
		}
		w.busy++
		s.startHandler(workerIndex, w.buffered.pop(), ticket)
	}
}

// startAll starts the buffered messages of all workers when the breaker may admit handlers again.
// It rotates the first worker for fairness.
func (s *simulation) startAll() {
	s.gate.blocked = false
	for range s.workers {
		s.gate.lastWorker = (s.gate.lastWorker + 1) % int32(len(s.workers))
		s.startBuffered(s.gate.lastWorker)
		if s.gate.blocked { // set by askBreaker: the breaker has denied a handler again
			return
		}
	}
}

// startHandler begins an attempt, which is the handler's own work followed by a commit, and schedules its next event.
func (s *simulation) startHandler(workerIndex int32, m message, ticket breaker.Ticket) {
	if m.attempt() == 1 {
		s.tokens.First(s.now) // first attempts earn the tokens that retries spend
	}
	slotIndex := s.freeSlots[len(s.freeSlots)-1]
	s.freeSlots = s.freeSlots[:len(s.freeSlots)-1]
	handler := &s.slots[slotIndex]
	// Field by field, since copying a composite literal is much slower.
	handler.message = m
	handler.worker = workerIndex
	handler.databaseDown = s.databaseDown()
	handler.pooled = false
	handler.ticket = ticket
	end := s.simulateWork(handler, s.rateLimitedStart())
	next := handlerEnds
	switch {
	case handler.failureClass(handler.databaseDown) != noFailure:
		end += s.config.FailedAttempt.draw(s.rng)
	case s.config.Pool > 0:
		next = workEnds // the commit must wait for a connection, so the pool schedules handlerEnds
	default:
		end += s.simulateCommit(end)
	}
	if s.speed > 0 { // an autoscaler is modelled by faster or slower handlers, instead of more or fewer
		end = s.now + time.Duration(float64(end-s.now)/s.speed)
	}
	if o := s.activeOutage(); o != nil && o.Blocks { // the attempt hangs for the rest of the outage
		end += o.From + o.For - s.now
	}
	s.busyTime += end - s.now
	s.out.LongestAttempt = max(s.out.LongestAttempt, end-s.now)
	s.events.add(event{end, tagOf(next, int(slotIndex), 0)})
}

// rateLimitedStart returns when the rate limit lets the next handler start. Like the workers' token
// bucket, it allows a burst of 10 ms: at 1,000 starts per second, 10 handlers start at once, and then one every
// millisecond. Each start takes a token, so the bucket is full again one interval later.
func (s *simulation) rateLimitedStart() time.Duration {
	if s.config.RateLimit == 0 {
		return s.now
	}
	interval := time.Duration(float64(time.Second) / s.config.RateLimit)
	burst := max(1, int(s.config.RateLimit/100))
	s.bucketFullAt = max(s.bucketFullAt, s.now) + interval
	return max(s.now, s.bucketFullAt-time.Duration(burst)*interval)
}

// currentShares returns the shares of the attempts that fail in each way: the outage's if it has any, or else the usual
// ones.
func (s *simulation) currentShares() *service.Shares {
	if o := s.activeOutage(); o != nil && isSet(&o.Fail) {
		return &o.Fail
	}
	return &s.config.Fail
}

// isSet reports whether the shares change any attempt. It is much faster than a comparison with the zero value.
func isSet(s *service.Shares) bool {
	return s.Transient != 0 || s.Permanent != 0 || s.Refused != 0 || s.Dies != 0 || s.Unknown != 0 || s.Delay != 0
}

// simulateWork draws a handler's result, and returns when its own work ends. A handler that times out has failed.
func (s *simulation) simulateWork(handler *slot, start time.Duration) time.Duration {
	c := s.config
	shares := s.currentShares()
	handler.result = service.None
	if isSet(shares) {
		handler.result = service.Draw(*shares, c.Seed, handler.seq(), handler.attempt())
	}
	// stretched changes a time only under RunCoarse, where one simulated message stands for a batch.
	d := c.stretched(shares.Delay)
	if shares.HasOwnTime(handler.result) { // a failure that takes shares.Time instead of the usual work
		d += c.stretched(shares.Time)
	} else if s.hasWork {
		work := c.stretched(c.Work.Draw(handler.seq(), handler.attempt()))
		d += s.workSlots.Call(start, work) // the work, plus any wait for a dependency that limits concurrent calls
	}
	if c.Timeout > 0 && d > c.Timeout {
		d = c.Timeout
		handler.result = service.Transient
		s.out.Timeouts++
	}
	return start + d
}

// simulateCommit draws the database time of a request made at the given time, including any stall. If
// Config.Capacity is set, commits also wait their turn, commitGap apart.
func (s *simulation) simulateCommit(at time.Duration) time.Duration {
	d := s.config.Database.draw(s.rng)
	d += s.servers.readyAt(s.now, at) - at // the wait for the end of a stall, a random pause of the servers
	if s.commitGap == 0 {
		return d
	}
	turn := max(s.now, s.nextCommitAt)
	s.nextCommitAt = turn + s.commitGap
	return turn - s.now + d
}

func (s *simulation) endHandler(slotIndex int32) {
	handler := &s.slots[slotIndex]
	if handler.pooled {
		s.releaseConnection()
	}
	class := handler.failureClass(s.databaseDown())
	s.reportToBreaker(handler.ticket, class)
	if class == noFailure {
		s.finishApplied(handler)
	} else if sleeps := s.retryOrPark(slotIndex, handler, class); sleeps {
		return // endRetrySleep frees the slot
	}
	s.freeSlot(slotIndex)
	s.deliverReady() // the message may have been requeued immediately
}

// caughtUpWithin is the backlog, in seconds of load, that still counts as caught up: 100 messages at 1,000 msg/s.
const caughtUpWithin = 0.1

// watchBacklog is called after each attempt, and records two times for Config.Backlog:
//   - Emptied, when as many attempts have ended as it took deliveries to empty the work queue for the first time.
//   - Drained, when every message of the backlog is finished, retries included, and the workers have caught up.
func (s *simulation) watchBacklog() {
	if s.config.Backlog == 0 {
		return
	}
	s.attempts++
	if s.attempts == s.deliveriesToEmpty {
		s.out.Emptied = s.now
	}
	alreadyRecorded := s.out.Drained > 0
	backlogRemains := s.unfinished.first < s.config.Backlog // the backlog's messages have the lowest sequence numbers
	if alreadyRecorded || backlogRemains {
		return
	}
	ready := float64(s.ready.len())
	hasOnlyNewArrivals := ready > 0 && s.config.Load != nil && ready <= caughtUpWithin*s.config.Load.Rate(s.now)
	if ready == 0 || hasOnlyNewArrivals {
		s.out.Drained = s.now
	}
}

// finishApplied finishes a message whose effect, or refusal, is in the database.
func (s *simulation) finishApplied(handler *slot) {
	if handler.result == service.Refused {
		s.out.Refused++
	} else {
		s.out.Applied++
	}
	s.stepAt(s.now).Applied++
	if due := s.unfinished.dueTime(handler.message); due >= s.config.Warmup {
		_ = s.out.Sojourn.RecordValue(int64(s.now - due)) // out-of-range values are dropped
		s.out.LongestSojourn = max(s.out.LongestSojourn, s.now-due)
	}
	s.unfinished.finish(handler.message)
}

// freeSlot frees a handler's slot, acks its message and starts the worker's next one.
func (s *simulation) freeSlot(slotIndex int32) {
	workerIndex := s.slots[slotIndex].worker
	s.freeSlots = append(s.freeSlots, slotIndex)
	w := &s.workers[workerIndex]
	w.busy--
	w.finished++
	switch {
	case w.finished >= int32(s.config.AckBatch):
		s.flushAcks(workerIndex)
	case !w.ackTimerArmed:
		w.ackTimerArmed = true
		next := s.now - s.now%s.config.AckInterval + s.config.AckInterval // timers of all workers tick together
		s.events.add(event{next, tagOf(acksDue, int(workerIndex), 0)})
	}
	s.startBuffered(workerIndex)
}

func (s *simulation) onAckTimer(workerIndex int32) {
	s.workers[workerIndex].ackTimerArmed = false
	if s.workers[workerIndex].finished > 0 {
		s.flushAcks(workerIndex)
	}
}

// flushAcks acks all finished messages. The credit returns after a round trip.
func (s *simulation) flushAcks(workerIndex int32) {
	w := &s.workers[workerIndex]
	n := w.finished
	w.finished = 0
	s.unacked -= int(n)
	if s.config.AckRoundTrip > 0 {
		s.events.add(event{s.now + s.config.AckRoundTrip, tagOf(creditBack, int(workerIndex), int(n))})
		return
	}
	s.giveCredit(workerIndex, n)
}

func (s *simulation) giveCredit(workerIndex, n int32) {
	w := &s.workers[workerIndex]
	w.credit += n
	if !w.inRoundRobin {
		w.inRoundRobin = true
		s.roundRobin.push(workerIndex)
	}
	s.deliverReady()
}
