package sim

import "time"

// pool is the handlers' database connection pool. Waiters are served in FIFO order.
type pool struct {
	free    int
	waiting ring[connectionRequest]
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
	s.slots[r.slot].pooled = true
	end := s.now + s.simulateCommit(s.now)
	s.busyTime += end - r.since
	s.events.add(event{end, tagOf(handlerEnds, int(r.slot), 0)})
}
