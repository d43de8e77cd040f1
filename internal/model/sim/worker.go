package sim

import (
	"time"

	"spillway/internal/broker/ackbatch"
	"spillway/workers/retry"
)

// This file follows a message through a worker. deliverReady puts it into the worker's buffer, and startBuffered passes it
// to a handler. When the handler has ended, flushAcks returns the worker's credit, its unused prefetch, so that the broker
// can deliver the next one.

// worker is one consumer of a work queue.
type worker struct {
	bulkhead      *bulkhead
	queue         *workQueue
	gate          gate
	tokens        *retry.Tokens
	pool          *pool
	limits        []classLimit   // by class; nil until a message needs one
	buffered      ring[delivery] // delivered, but not yet started
	batches       []collecting   // by class; they replace buffered if handlers take batches
	limited       int32          // deliveries that wait in limits
	busy          int32          // running handlers
	credit        int32          // deliveries that the broker may still send
	finished      int32          // messages that are handled but not yet acked
	inRoundRobin  bool           // the worker is in workQueue.roundRobin, or has a long poll open
	ackTimerArmed bool           // an acksDue event is pending
	handled       []delivery     // not yet acked; kept only for Broker.HoldLimit
	pollOpensAt   time.Duration  // when its next long poll reaches the broker

	phase          roundPhase
	creditAt       time.Duration // when it last got credit
	roundStartedAt time.Duration
}

// deliverReady distributes messages among the workers with credit.
func (s *simulation) deliverReady(q *workQueue) {
	for q.hasWaitingWorker() && s.canDeliver(q) {
		i := s.nextWorker(q)
		w := &s.workers[i]
		s.deliver(i, s.broker.dequeue(q))

		switch {
		case s.config.Rounds.Enabled:
			s.beginPoll(i)
			continue
		case w.credit > 0:
			q.roundRobin.push(i)
		default:
			w.inRoundRobin = false
		}

		s.startBuffered(i)
	}

	isDeliveringBacklog := s.deliveriesToEmpty == 0 && s.config.Backlog > 0
	if isDeliveringBacklog && s.broker.ready == 0 {
		s.deliveriesToEmpty = s.out.Deliveries // the queue is empty for the first time; see watchBacklog
	}
}

func (s *simulation) deliver(workerIndex int32, m queued) {
	w := &s.workers[workerIndex]
	c := s.classOf(m.message)
	for _, r := range c.results {
		r.Deliveries++
		if s.config.ReturnsAtDelivery && m.attempt() > 1 { // otherwise retryOrPark has counted the retry's return
			r.Returned.increment(s.now / r.Bin)
		}
	}

	w.credit--
	s.unacked++

	switch d := (delivery{m, s.now, s.now}); {
	case s.config.Batch.Size > 0:
		w.collect(c, d, len(s.classes))
	case c.RateLimit > 0:
		passesAt := w.awaitLimit(c, d, len(s.classes))
		s.events.add(event{passesAt, tagOf(limitPasses, int(workerIndex), c.index)})
	default:
		w.buffered.push(d)
	}
}

// classLimit is the rate limit of one class in one worker.
type classLimit struct {
	nextAt  time.Duration
	waiting ring[delivery]
}

// awaitLimit holds a delivery for the rate limit of its class, and returns when it may pass.
func (w *worker) awaitLimit(c *class, d delivery, classes int) time.Duration {
	if w.limits == nil {
		w.limits = make([]classLimit, classes)
	}

	limit := &w.limits[c.index]
	d.passedAt = max(d.deliveredAt, limit.nextAt)
	limit.nextAt = d.passedAt + time.Duration(float64(time.Second)/c.RateLimit)
	limit.waiting.push(d)
	w.limited++
	c.timing.Handlers[AtClassLimit] += float64(d.passedAt - d.deliveredAt)
	return d.passedAt
}

// endWait ends a wait for the breaker, or lets the first delivery of a class pass its rate limit.
func (w *worker) endWait(e event) {
	if e.kind() == gateOpens {
		w.gate.armed = false
		return
	}
	w.buffered.push(w.limits[e.amount()].waiting.pop())
	w.limited--
}

// startBuffered starts handlers for a worker's buffered messages.
func (s *simulation) startBuffered(workerIndex int32) {
	if s.config.Rounds.Enabled && !s.continueRound(workerIndex) {
		return
	}

	w := &s.workers[workerIndex]
	for w.busy < int32(w.bulkhead.Concurrency) {
		var batch *collecting
		if w.buffered.len() == 0 {
			if batch = s.nextBatch(workerIndex); batch == nil {
				return
			}
		}

		ticket, ok := w.gate.ask(s.now, workerIndex, &s.events)
		if !ok {
			return
		}

		w.busy++
		slotIndex := s.freeSlots[len(s.freeSlots)-1]
		s.freeSlots = s.freeSlots[:len(s.freeSlots)-1]
		handler := &s.slots[slotIndex]
		handler.worker = workerIndex
		handler.ticket = ticket

		handler.messages = handler.messages[:0]
		if batch != nil {
			batch.take(handler, s.config.Batch.Size, s.now)
		} else {
			handler.messages = append(handler.messages, w.buffered.pop())
		}

		s.startHandler(slotIndex)
	}
}

// caughtUpWithin is the backlog, in seconds of load, that still counts as caught up: 100 messages at 1,000 msg/s.
const caughtUpWithin = 0.1

// watchBacklog is called after each call, with its number of messages, and records two times for Config.Backlog:
//   - Emptied, when as many attempts have ended as it took deliveries to empty the work queue for the first time.
//   - Drained, when every message of the backlog is finished, retries included, and the workers have caught up.
func (s *simulation) watchBacklog(attempts int32) {
	if s.config.Backlog == 0 {
		return
	}

	s.attempts += int64(attempts)
	if s.out.Emptied == 0 && s.deliveriesToEmpty > 0 && s.attempts >= s.deliveriesToEmpty {
		s.out.Emptied = s.now
	}

	alreadyRecorded := s.out.Drained > 0
	backlogRemains := s.unfinished.first < s.config.Backlog // the backlog's messages have the lowest sequence numbers
	if alreadyRecorded || backlogRemains {
		return
	}

	ready := float64(s.broker.ready - s.broker.repeats)
	hasOnlyNewArrivals := ready > 0 && s.config.Load != nil && ready <= caughtUpWithin*s.config.Load.Rate(s.now)
	if ready == 0 || hasOnlyNewArrivals {
		s.out.Drained = s.now
		if s.config.MeasuresBacklogOnly {
			s.measuredUntil = s.unfinished.next
		}
	}
}

// restOrFree frees a handler's slot, after any rest.
func (s *simulation) restOrFree(slotIndex int32) {
	handler := &s.slots[slotIndex]
	if rest := handler.class.bulkhead.rest; rest > 0 {
		s.schedule(restEnds, slotIndex, s.now+time.Duration(rest*float64(s.now-handler.startedAt)))
		return
	}
	s.freeSlot(slotIndex)
}

// freeSlot frees a handler's slot, acks its messages and starts the worker's next one.
func (s *simulation) freeSlot(slotIndex int32) {
	workerIndex := s.slots[slotIndex].worker
	s.freeSlots = append(s.freeSlots, slotIndex)
	w := &s.workers[workerIndex]
	w.busy--

	w.finished += s.slots[slotIndex].size
	switch {
	case s.config.Rounds.Enabled: // continueRound acks
	case ackbatch.IsDue(int(w.finished), w.bulkhead.AckBatch, s.config.Batch.Size > 0):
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
	s.repeatOverdue(w)
	if s.config.AckRoundTrip > 0 {
		s.acksInTransit += int(n)
		s.events.add(event{s.now + s.config.AckRoundTrip, tagOf(creditBack, int(workerIndex), int(n))})
		return
	}
	s.giveCredit(workerIndex, n)
}

func (s *simulation) giveCredit(workerIndex, n int32) {
	w := &s.workers[workerIndex]
	w.credit += n
	w.creditAt = s.now
	if !w.inRoundRobin {
		w.inRoundRobin = true
		w.queue.roundRobin.push(workerIndex)
	}
	s.deliverReady(w.queue)
}
