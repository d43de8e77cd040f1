package sim

import "time"

// Rounds makes a worker take the messages that are ready, up to its prefetch, and take more only when it has finished and
// acked them all, as workers.Poll does. The zero value disables it.
type Rounds struct {
	Enabled bool
	// PerMessage is the time of a request, if a poll asks for one message after another. 0 means that it gets all at once.
	PerMessage time.Duration
	// EmptyPause is how long such a poll waits after it has found no message.
	EmptyPause time.Duration
	// Expiry, if not 0, is how long a request lasts before it is repeated. One that Broker.MaxUnacked keeps from filling
	// stays open until then.
	Expiry time.Duration
}

// roundPhase is what a worker with rounds does.
type roundPhase uint8

const (
	awaitsMessages roundPhase = iota
	takesMessages
	awaitsExpiry
	handlesRound
)

// beginPoll is called when a worker has got the first message of a round.
func (s *simulation) beginPoll(workerIndex int32) {
	w := &s.workers[workerIndex]
	rounds := &s.config.Rounds
	w.inRoundRobin = false
	w.phase = takesMessages
	if rounds.PerMessage == 0 {
		s.continuePoll(workerIndex)
		return
	}

	next := s.now + rounds.PerMessage
	if wasIdle := w.creditAt < s.now; wasIdle {
		next += time.Duration(s.rng.Uint64() % uint64(1+rounds.EmptyPause))
	}
	s.events.add(event{next, tagOf(pollReturns, int(workerIndex), 0)})
}

// continuePoll takes further messages, or else starts the round.
func (s *simulation) continuePoll(workerIndex int32) {
	w := &s.workers[workerIndex]
	for w.credit > 0 && s.canDeliver(w.queue) {
		s.deliver(workerIndex, s.broker.dequeue(w.queue))
		if perMessage := s.config.Rounds.PerMessage; perMessage > 0 && w.credit > 0 {
			s.events.add(event{s.now + perMessage, tagOf(pollReturns, int(workerIndex), 0)})
			return
		}
	}

	isWithheld := w.credit > 0 && w.queue.ready > 0
	if expiry := s.config.Rounds.Expiry; expiry > 0 && isWithheld && w.phase == takesMessages {
		w.phase = awaitsExpiry
		sinceRequest := (s.now - w.creditAt) % expiry
		s.events.add(event{s.now + expiry - sinceRequest, tagOf(pollReturns, int(workerIndex), 0)})
		return
	}

	w.phase = handlesRound
	w.roundStartedAt = s.now
	s.startBuffered(workerIndex)
}

// continueRound ends a worker's round if that is finished or overdue. It reports whether further handlers may start.
func (s *simulation) continueRound(workerIndex int32) bool {
	w := &s.workers[workerIndex]
	if w.phase != handlesRound {
		return false
	}

	isCutOff := s.config.Broker.EndsRound && s.isOverdue(w.roundStartedAt)
	if w.busy > 0 || w.limited > 0 || (w.buffered.len() > 0 && !isCutOff) {
		return !isCutOff
	}

	for w.buffered.len() > 0 { // they were never started
		s.requeue(w, w.buffered.popLast().message)
		w.finished++
		s.out.Overdue++
	}
	w.phase = awaitsMessages
	s.flushAcks(workerIndex)
	return false
}
