package sim

import (
	"slices"
	"time"

	"spillway/workers/service"
)

// collecting holds the deliveries of one class that a worker gathers into a batch. As in the real workers, a batch starts
// to linger when it has a delivery and a handler is free, and it grows until a handler takes it.
type collecting struct {
	deliveries  ring[delivery]
	lingersFrom time.Duration
	dueAt       time.Duration
	isLingering bool
}

func (w *worker) collect(c *class, d delivery, classes int) {
	if w.batches == nil {
		w.batches = make([]collecting, classes)
	}
	w.batches[c.index].deliveries.push(d)
}

// nextBatch returns the oldest batch of a worker that is full or due, or nil. The worker has a free handler.
func (s *simulation) nextBatch(workerIndex int32) (next *collecting) {
	batches := s.workers[workerIndex].batches
	for i := range batches {
		b := &batches[i]
		if b.deliveries.len() == 0 {
			continue
		}

		isFull := b.deliveries.len() >= s.config.Batch.Size
		if !isFull && !b.isLingering {
			b.isLingering = true
			b.lingersFrom = s.now
			b.dueAt = s.now + s.config.stretched(s.config.Batch.Linger)
			s.events.add(event{b.dueAt, tagOf(lingerEnds, int(workerIndex), 0)})
		}

		// A batch without a linger waits for its event too, so that it gets all deliveries of this instant.
		isReady := isFull || s.lingered >= b.dueAt
		if isReady && (next == nil || b.isOlderThan(next)) {
			next = b
		}
	}

	return next
}

// isOlderThan compares the first deliveries. Those of one instant are in the order of their messages.
func (b *collecting) isOlderThan(other *collecting) bool {
	own, others := b.deliveries.first(), other.deliveries.first()
	if own.deliveredAt != others.deliveredAt {
		return own.deliveredAt < others.deliveredAt
	}
	return own.seq() < others.seq()
}

// take moves up to size deliveries to a handler.
func (b *collecting) take(handler *slot, size int, now time.Duration) {
	for range min(size, b.deliveries.len()) {
		handler.messages = append(handler.messages, b.deliveries.pop())
	}

	handler.lingered = 0
	if b.isLingering {
		handler.lingered = min(now, b.dueAt) - b.lingersFrom
	}
	b.isLingering = false
}

// resultInBatch returns what becomes of one message of a call that has succeeded.
func (s *simulation) resultInBatch(handler *slot, m message) service.SimulatedResult {
	return service.Draw(s.faults.sharesOf(handler, s.now).OfMessage(), s.config.Seed, m.seq(), m.attempt())
}

// isPoisoned reports whether the permanent failure of one message fails a whole batch.
func (s *simulation) isPoisoned(handler *slot) bool {
	return !s.config.Batch.Isolate && slices.ContainsFunc(handler.messages, func(d delivery) bool {
		return s.resultInBatch(handler, d.message) == service.Permanent
	})
}
