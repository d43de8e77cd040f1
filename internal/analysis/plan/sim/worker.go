package sim

import (
	"time"

	"spillway/workers/breaker"
	"spillway/workers/service"
)

// worker is one consumer of the work queue.
type worker struct {
	buffered      ring[message] // delivered, but not yet started
	busy          int32         // running handlers
	credit        int32         // deliveries that the broker may still send
	finished      int32         // messages that are settled but not yet acked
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

// deliver distributes messages round-robin among the workers with credit, as RabbitMQ does.
func (s *simulation) deliver() {
	for s.ready.len() > 0 && s.roundRobin.len() > 0 {
		i := s.roundRobin.pop()
		w := &s.workers[i]
		w.buffered.push(s.ready.pop().message)
		if w.credit--; w.credit > 0 {
			s.roundRobin.push(i)
		} else {
			w.inRoundRobin = false
		}
		s.unacked++
		s.out.Deliveries++
		s.start(i)
	}
	if s.drainAt == 0 && s.c.Backlog > 0 && s.ready.len() == 0 {
		s.drainAt = s.out.Deliveries
	}
}

// start starts handlers for a worker's buffered messages.
func (s *simulation) start(i int32) {
	w := &s.workers[i]
	for w.busy < int32(s.c.Concurrency) && w.buffered.len() > 0 {
		ticket, ok := s.allow()
		if !ok {
			return
		}
		w.busy++
		s.startHandler(i, w.buffered.pop(), ticket)
	}
}

// startAll starts the buffered messages of all workers when the breaker may admit handlers again.
// It rotates the first worker for fairness.
func (s *simulation) startAll() {
	s.gate.blocked = false
	for range s.workers {
		s.gate.lastWorker = (s.gate.lastWorker + 1) % int32(len(s.workers))
		if s.start(s.gate.lastWorker); s.gate.blocked {
			return
		}
	}
}

func (s *simulation) startHandler(i int32, m message, ticket breaker.Ticket) {
	if m.attempt() == 1 {
		s.tokens.First(s.now)
	}
	n := s.free[len(s.free)-1]
	s.free = s.free[:len(s.free)-1]
	h := &s.slots[n]
	*h = slot{message: m, worker: i, databaseDown: s.databaseDown(), ticket: ticket, result: service.Draw(s.shares(), s.c.Seed, m.seq(), m.attempt())}
	end, next := s.work(h, s.admit()), handlerEnds
	switch {
	case h.class(false) != noFailure:
		end += s.c.Failing.draw(s.rng)
	case s.c.Pool > 0:
		next = workEnds
	default:
		end += s.commit(end)
	}
	s.busy += end - s.now
	s.events.add(event{end, tagOf(next, int(n), 0)})
}

// admit returns when the rate limit lets the next handler start. Like the workers' token bucket, it
// allows a burst of 10 ms.
func (s *simulation) admit() time.Duration {
	if s.c.RateLimit == 0 {
		return s.now
	}
	interval := time.Duration(float64(time.Second) / s.c.RateLimit)
	burst := max(1, int(s.c.RateLimit/100))
	s.admitAt = max(s.admitAt, s.now) + interval
	return max(s.now, s.admitAt-time.Duration(burst)*interval)
}

// shares returns the failure rates of handlers at the current time.
func (s *simulation) shares() service.Shares {
	if o := s.activeOutage(); o != nil && o.Fail != (service.Shares{}) {
		return o.Fail
	}
	return s.c.Fail
}

// work returns when a handler's own work ends. A handler that times out has failed.
func (s *simulation) work(h *slot, start time.Duration) time.Duration {
	d := time.Duration(0)
	if !s.c.Work.IsZero() {
		d = s.workSlots.Call(start, s.c.Work.Draw(h.seq(), h.attempt()))
	}
	if s.c.Timeout > 0 && d > s.c.Timeout {
		d, h.result = s.c.Timeout, service.Transient
	}
	return start + d
}

// commit draws the database time of a request made at the given time, including any stall. If
// Config.Capacity is set, commits also wait their turn, commitGap apart.
func (s *simulation) commit(at time.Duration) time.Duration {
	d := s.c.Service.draw(s.rng) + s.servers.ready(s.now, at) - at
	if s.spacing == 0 {
		return d
	}
	turn := max(s.now, s.commitAt)
	s.commitAt = turn + s.spacing
	return turn - s.now + d
}

// endHandler processes the result of a handler.
func (s *simulation) endHandler(n int32) {
	h := &s.slots[n]
	if h.pooled {
		s.release()
	}
	class := h.class(s.databaseDown())
	s.report(h.ticket, class)
	defer s.watchBacklog()
	if class == noFailure {
		s.apply(h)
	} else if s.fail(n, h, class) {
		return
	}
	s.freeSlot(n)
	s.deliver() // the message may have been requeued immediately
}

// caughtUpWithin is how many messages the work queue may hold and still count as caught up, in
// seconds of load.
const caughtUpWithin = 0.1

// watchBacklog records when Config.Backlog has drained. It is called after each attempt.
func (s *simulation) watchBacklog() {
	if s.c.Backlog == 0 {
		return
	}
	if s.attempts++; s.attempts == s.drainAt {
		s.out.Emptied = s.now
	}
	if s.out.Drained > 0 || s.openMessages.first < s.c.Backlog {
		return
	}
	if s.ready.len() == 0 || s.c.Load != nil && float64(s.ready.len()) <= caughtUpWithin*s.c.Load.Rate(s.now) {
		s.out.Drained = s.now
	}
}

// apply settles a message whose effect, or refusal, is in the database.
func (s *simulation) apply(h *slot) {
	if h.result == service.Refused {
		s.out.Refused++
	} else {
		s.out.Applied++
	}
	s.stepAt(s.now).Applied++
	if due := s.openMessages.due(h.message); due >= s.c.Warmup {
		_ = s.out.Sojourn.RecordValue(int64(s.now - due)) // out-of-range values are dropped
	}
	s.openMessages.settle(h.message)
}

// freeSlot frees a handler's slot, acks its message and starts the worker's next one.
func (s *simulation) freeSlot(n int32) {
	i := s.slots[n].worker
	s.free = append(s.free, n)
	w := &s.workers[i]
	w.busy--
	w.finished++
	switch {
	case w.finished >= int32(s.c.AckBatch):
		s.flush(i)
	case !w.ackTimerArmed:
		w.ackTimerArmed = true
		next := s.now - s.now%s.c.AckInterval + s.c.AckInterval // timers of all workers tick together
		s.events.add(event{next, tagOf(acksDue, int(i), 0)})
	}
	s.start(i)
}

// sendAcks handles a tick of a worker's ack timer.
func (s *simulation) sendAcks(i int32) {
	s.workers[i].ackTimerArmed = false
	if s.workers[i].finished > 0 {
		s.flush(i)
	}
}

// flush acks all finished messages. The credit returns after a round trip.
func (s *simulation) flush(i int32) {
	w := &s.workers[i]
	n := w.finished
	w.finished = 0
	s.unacked -= int(n)
	if s.c.RoundTrip > 0 {
		s.events.add(event{s.now + s.c.RoundTrip, tagOf(creditBack, int(i), int(n))})
		return
	}
	s.giveCredit(i, n)
}

func (s *simulation) giveCredit(i, n int32) {
	w := &s.workers[i]
	w.credit += n
	if !w.inRoundRobin {
		w.inRoundRobin = true
		s.roundRobin.push(i)
	}
	s.deliver()
}
