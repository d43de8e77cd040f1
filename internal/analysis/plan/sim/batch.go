package sim

import (
	"slices"
	"time"

	"spillway/workers/service"
)

// collecting holds the deliveries of one class that a worker gathers into a batch. As in the real workers, a batch starts
// to linger when it has a delivery and a handler is free, and it grows until a handler takes it.
type collecting struct {
	deliveries  ring[queued]
	dueAt       time.Duration
	isLingering bool
}

func (s *simulation) collect(w *worker, c *class, m message) {
	if w.batches == nil {
		w.batches = make([]collecting, len(s.classes))
	}
	w.batches[c.index].deliveries.push(queued{s.now, m})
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
			b.dueAt = s.now + s.config.stretched(s.config.Batch.Linger)
			s.events.add(event{b.dueAt, tagOf(lingerEnds, int(workerIndex), 0)})
		}
		// A batch without a linger waits for its event too, so that it gets all deliveries of this instant.
		isReady := isFull || s.lingered >= b.dueAt
		if isReady && (next == nil || b.deliveries.first().at < next.deliveries.first().at) {
			next = b
		}
	}
	return next
}

// take moves up to size deliveries to a handler.
func (b *collecting) take(handler *slot, size int) {
	for range min(size, b.deliveries.len()) {
		handler.messages = append(handler.messages, b.deliveries.pop().message)
	}
	b.isLingering = false
}

// resultInBatch returns what becomes of one message of a call that has succeeded.
func (s *simulation) resultInBatch(c *class, m message) service.SimulatedResult {
	return service.Draw(s.currentShares(c).OfMessage(), s.config.Seed, m.seq(), m.attempt())
}

// isPoisoned reports whether the permanent failure of one message fails a whole batch.
func (s *simulation) isPoisoned(handler *slot) bool {
	return !s.config.Batch.Isolate && slices.ContainsFunc(handler.messages, func(m message) bool {
		return s.resultInBatch(handler.class, m) == service.Permanent
	})
}
