package sim

import "time"

// Broker describes how a broker's deliveries differ from those of RabbitMQ, which is the zero value. Partitions are a
// part of Queue.
type Broker struct {
	RedeliversFirst bool // a retry that the broker has delayed goes before new messages
	RequeuesLast    bool // a requeued message goes to the end of its queue
	LongPolls       LongPolls
	// TimerGap is the least time between two runs of the timer that returns retries from their tiers.
	TimerGap time.Duration
	// MaxUnacked stops new deliveries while this many are unacked or wait for their redelivery. 0 means no limit. It needs
	// RedeliversFirst.
	MaxUnacked int

	// HoldLimit is the time after which an unacked delivery is repeated. 0 means no limit.
	HoldLimit time.Duration
	// EndsRound makes a round end at HoldLimit, without acks. Otherwise a delivery is repeated only if a worker is waiting
	// for one.
	EndsRound bool
}

// canDeliver reports whether a queue has a message that Broker.MaxUnacked lets through.
func (s *simulation) canDeliver(q *workQueue) bool {
	limit := s.config.Broker.MaxUnacked
	if q.ready == 0 || limit == 0 {
		return q.ready > 0
	}

	unacked := float64(s.unacked + s.acksInTransit)
	if s.config.Return == ByBroker { // a stretch lengthens calls but not delays, so each retry stands for more
		unacked += float64(s.inTiers) * s.config.stretch
	}
	hasRedelivery := q.levels[0].len() > 0
	return hasRedelivery || unacked < float64(limit)
}

// sampleMaxUnacked is called at each sample in which messages are ready.
func (s *simulation) sampleMaxUnacked() {
	s.out.samplesWithReady++
	if s.config.Broker.MaxUnacked > 0 && len(s.freeSlots) > 0 && !s.canDeliver(s.workers[0].queue) {
		s.out.samplesAtMaxUnacked++
	}
}

// ShareAtMaxUnacked returns for how much of the time in which messages were ready Broker.MaxUnacked kept them from an
// idle handler.
func (o *Result) ShareAtMaxUnacked() float64 {
	return float64(o.samplesAtMaxUnacked) / float64(max(1, o.samplesWithReady))
}

// requeue returns a message to the queue of its worker.
func (s *simulation) requeue(w *worker, m message) {
	if s.config.Broker.RequeuesLast {
		w.queue.levels[0].push(queued{s.now, m})
	} else {
		w.queue.levels[0].pushFirst(queued{s.now, m}) // whatever its priority
	}
	w.queue.ready++
	s.broker.ready++
}

func (s *simulation) isOverdue(since time.Duration) bool {
	limit := s.config.Broker.HoldLimit
	return limit > 0 && s.now-since > limit
}

// repeatOverdue is called when a worker acks. Its handled deliveries that are beyond Broker.HoldLimit return to the queue,
// in their order. They take a handler's time again, and have no other effect.
func (s *simulation) repeatOverdue(w *worker) {
	for i := len(w.handled) - 1; i >= 0; i-- {
		d := w.handled[i]
		if !s.isOverdue(d.deliveredAt) {
			continue
		}

		s.out.Overdue++
		if s.config.Broker.EndsRound || w.queue.hasWaitingWorker() {
			s.requeue(w, d.repeated(s.classOf(d.message).index))
			s.broker.repeats++
		}
	}
	w.handled = w.handled[:0]
}
