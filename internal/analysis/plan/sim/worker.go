package sim

import (
	"time"

	"spillway/workers/breaker"
	"spillway/workers/service"
)

// worker is one consumer of the work queue.
type worker struct {
	held     ring[message] // delivered, and no handler has begun
	busy     int32         // handlers at work
	credit   int32         // deliveries that the broker may still send
	finished int32         // settled, and not yet acked
	listed   bool          // it stands in the round
	ticking  bool          // the timer of its acks is set
}

// slot is one handler at work.
type slot struct {
	message

	worker int32
	fate   service.SimulatedResult
	away   bool // the database was when it began
	pooled bool // it holds a connection of the pool
	ticket breaker.Ticket
}

// deliver deals messages out, one to each worker in turn, as RabbitMQ does among consumers with credit.
func (s *simulation) deliver() {
	for s.ready.len() > 0 && s.round.len() > 0 {
		i := s.round.pop()
		w := &s.workers[i]
		w.held.push(s.ready.pop().message)
		if w.credit--; w.credit > 0 {
			s.round.push(i)
		} else {
			w.listed = false
		}
		s.unacked++
		s.out.Deliveries++
		s.start(i)
	}
	if s.drainAt == 0 && s.c.Backlog > 0 && s.ready.len() == 0 {
		s.drainAt = s.out.Deliveries
	}
}

// start lets a worker's free handlers begin.
func (s *simulation) start(i int32) {
	w := &s.workers[i]
	for w.busy < int32(s.c.Concurrency) && w.held.len() > 0 {
		ticket, ok := s.enter()
		if !ok {
			return
		}
		w.busy++
		s.begin(i, w.held.pop(), ticket)
	}
}

// startAll lets every worker begin what it holds, once the gate may be open again. Whoever was first last time is behind.
func (s *simulation) startAll() {
	s.gate.shut = false
	for range s.workers {
		s.gate.turn = (s.gate.turn + 1) % int32(len(s.workers))
		if s.start(s.gate.turn); s.gate.shut {
			return
		}
	}
}

func (s *simulation) begin(i int32, m message, ticket breaker.Ticket) {
	if m.attempt() == 1 {
		s.tokens.First(s.now)
	}
	n := s.free[len(s.free)-1]
	s.free = s.free[:len(s.free)-1]
	h := &s.slots[n]
	*h = slot{message: m, worker: i, away: s.away(), ticket: ticket, fate: service.Draw(s.shares(), s.c.Seed, m.seq(), m.attempt())}
	end, next := s.work(h, s.admit()), handlerEnds
	switch {
	case h.class(false) != noFailure:
		end += s.c.Failing.draw(s.chance)
	case s.c.Pool > 0:
		next = workEnds
	default:
		end += s.commit(end)
	}
	s.busy += end - s.now
	s.events.add(event{end, tagOf(next, int(n), 0)})
}

// admit returns when the rate limit lets the next handler start. Like the workers' token bucket, it allows a burst of 10 ms.
func (s *simulation) admit() time.Duration {
	if s.c.RateLimit == 0 {
		return s.now
	}
	interval := time.Duration(float64(time.Second) / s.c.RateLimit)
	burst := max(1, int(s.c.RateLimit/100))
	s.admitAt = max(s.admitAt, s.now) + interval
	return max(s.now, s.admitAt-time.Duration(burst)*interval)
}

// shares returns how often handlers fail by themselves, now.
func (s *simulation) shares() service.Shares {
	if o := s.trouble(); o != nil && o.Fail != (service.Shares{}) {
		return o.Fail
	}
	return s.c.Fail
}

// work returns when a handler's own work ends. A handler that times out has failed.
func (s *simulation) work(h *slot, start time.Duration) time.Duration {
	d := time.Duration(0)
	if !s.c.Work.IsZero() {
		d = s.station.Call(start, s.c.Work.Draw(h.seq(), h.attempt()))
	}
	if s.c.Timeout > 0 && d > s.c.Timeout {
		d, h.fate = s.c.Timeout, service.Transient
	}
	return start + d
}

// commit draws how long the database takes for what it is asked at an instant. Commits pass it one after the other under its capacity.
func (s *simulation) commit(at time.Duration) time.Duration {
	d := s.c.Service.draw(s.chance) + s.servers.ready(s.now, at) - at
	if s.spacing == 0 {
		return d
	}
	turn := max(s.now, s.commitAt)
	s.commitAt = turn + s.spacing
	return turn - s.now + d
}

// endHandler takes the result of a handler.
func (s *simulation) endHandler(n int32) {
	h := &s.slots[n]
	if h.pooled {
		s.release()
	}
	class := h.class(s.away())
	s.report(h.ticket, class)
	defer s.watchBacklog()
	if class == noFailure {
		s.apply(h)
	} else if s.fail(n, h, class) {
		return
	}
	s.leave(n)
	s.deliver() // what was given back at once
}

// caughtUpWithin is how many seconds of the load may be in the work queue when it counts as caught up.
const caughtUpWithin = 0.1

// watchBacklog notes the end of Config.Backlog, after each attempt.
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
	if h.fate == service.Refused {
		s.out.Refused++
	} else {
		s.out.Applied++
	}
	s.stepAt(s.now).Applied++
	if due := s.openMessages.due(h.message); due >= s.c.Warmup {
		_ = s.out.Sojourn.RecordValue(int64(s.now - due)) // within its bounds, or left out
	}
	s.openMessages.settle(h.message)
}

// leave frees a handler, and its worker goes on.
func (s *simulation) leave(n int32) {
	i := s.slots[n].worker
	s.free = append(s.free, n)
	w := &s.workers[i]
	w.busy--
	w.finished++
	switch {
	case w.finished >= int32(s.c.AckBatch):
		s.flush(i)
	case !w.ticking:
		w.ticking = true
		next := s.now - s.now%s.c.AckInterval + s.c.AckInterval // timers of all workers tick together
		s.events.add(event{next, tagOf(acksDue, int(i), 0)})
	}
	s.start(i)
}

// sendAcks is the tick of a worker's timer.
func (s *simulation) sendAcks(i int32) {
	s.workers[i].ticking = false
	if s.workers[i].finished > 0 {
		s.flush(i)
	}
}

// flush acks all that is finished. The broker sends as many more after a round trip.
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
	if !w.listed {
		w.listed = true
		s.round.push(i)
	}
	s.deliver()
}
