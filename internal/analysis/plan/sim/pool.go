package sim

import (
	"time"

	"spillway/workers/service"
)

// pool is the handlers' database connection pool. Waiters are served in FIFO order.
type pool struct {
	free        int
	waiting     ring[connectionRequest]
	lockedUntil map[int]time.Duration // by row; see Config.RowOf
}

// connectionRequest is a handler that waits for a connection.
type connectionRequest struct {
	since time.Duration
	slot  int32
}

// acquireConnection starts a handler's transaction, or queues it if no connection is free.
func (s *simulation) acquireConnection(slotIndex int32) {
	if s.pool.free == 0 {
		s.pool.waiting.push(connectionRequest{s.now, slotIndex})
		return
	}
	s.pool.free--
	s.startTransaction(connectionRequest{s.now, slotIndex})
}

// releaseConnection hands a connection to the next handler that waits.
func (s *simulation) releaseConnection() {
	if s.pool.waiting.len() == 0 {
		s.pool.free++
		return
	}
	s.startTransaction(s.pool.waiting.pop())
}

func (s *simulation) startTransaction(r connectionRequest) {
	handler := &s.slots[r.slot]
	handler.pooled = true
	s.busyTime += s.now - r.since
	if s.config.RowOf == nil {
		s.schedule(handlerEnds, r.slot, s.now+s.simulateCommit(handler, s.now))
		return
	}
	end := s.workInTransaction(handler)
	s.out.LongestAttempt = max(s.out.LongestAttempt, end-handler.startedAt)
	s.schedule(handlerEnds, r.slot, end)
}

// workInTransaction locks a message's row, does the work, and returns when the transaction ends. Those that began earlier
// time out earlier, so no handler waits for a connection or a lock beyond its own timeout.
func (s *simulation) workInTransaction(handler *slot) time.Duration {
	if handler.databaseDown {
		handler.result = service.None
		return s.now + s.config.FailedAttempt.draw(s.rng)
	}
	row := s.config.RowOf(handler.messages[0].seq())
	end := s.simulateWork(handler, max(s.now, s.pool.lockedUntil[row]))
	if failureOf(handler.result, false) != noFailure {
		s.pool.lockedUntil[row] = end
		return end + s.config.FailedAttempt.draw(s.rng)
	}
	end += s.simulateCommit(handler, end)
	s.pool.lockedUntil[row] = end
	return end
}
