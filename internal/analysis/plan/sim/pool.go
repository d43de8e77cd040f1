package sim

import "time"

// pool is the handlers' database connection pool. Waiters are served in FIFO order.
type pool struct {
	free    int
	waiting ring[request]
}

// request is a handler that waits for a connection.
type request struct {
	since time.Duration
	slot  int32
}

// acquire starts a handler's transaction, or queues it if no connection is free.
func (s *simulation) acquire(n int32) {
	if s.pool.free == 0 {
		s.pool.waiting.push(request{s.now, n})
		return
	}
	s.pool.free--
	s.transact(request{s.now, n})
}

// release hands a connection to the next handler that waits.
func (s *simulation) release() {
	if s.pool.waiting.len() == 0 {
		s.pool.free++
		return
	}
	s.transact(s.pool.waiting.pop())
}

func (s *simulation) transact(r request) {
	s.slots[r.slot].pooled = true
	end := s.now + s.commit(s.now)
	s.busy += end - r.since
	s.events.add(event{end, tagOf(handlerEnds, int(r.slot), 0)})
}
