package sim

import (
	"cmp"
	"slices"
	"time"

	"spillway/workers/service"
)

// pool is a pool of database connections, of one worker or of all. Waiters are served in FIFO order.
type pool struct {
	free    int
	waiting ring[connectionRequest]
}

// connectionRequest is a handler that waits for a connection.
type connectionRequest struct {
	since time.Duration
	slot  int32
}

// acquire takes a connection, or queues the request if none is free.
func (p *pool) acquire(r connectionRequest) (isGranted bool) {
	if p.free == 0 {
		p.waiting.push(r)
		return false
	}
	p.free--
	return true
}

// release returns a connection, and the request that gets it if one waits.
func (p *pool) release() (next connectionRequest, isGranted bool) {
	if p.waiting.len() == 0 {
		p.free++
		return next, false
	}
	return p.waiting.pop(), true
}

// acquireConnection starts a handler's transaction as soon as it has a connection.
func (s *simulation) acquireConnection(slotIndex int32) {
	r := connectionRequest{s.now, slotIndex}
	if isGranted := s.workers[s.slots[slotIndex].worker].pool.acquire(r); isGranted {
		s.startTransaction(r)
	}
}

func (s *simulation) startTransaction(r connectionRequest) {
	handler := &s.slots[r.slot]
	handler.pooled = true

	handler.waits.pool = s.now - r.since
	switch {
	case s.config.RowOf == nil:
		s.scheduleEnd(r, s.commitWithinTimeout(handler, s.now+handler.inDatabase))
	case handler.databaseDown:
		handler.result = service.None
		s.scheduleEnd(r, s.now+s.config.FailedAttempt.draw(s.rng))
	default:
		row := s.config.RowOf(handler.messages[0].seq())
		waiting, isLocked := s.locks[row]
		s.locks[row] = append(waiting, r)
		if !isLocked {
			s.passLock(row)
		}
	}
}

func (s *simulation) scheduleEnd(r connectionRequest, end time.Duration) {
	s.busyTime += s.now - r.since
	s.schedule(handlerEnds, r.slot, end)
}

// passLock gives a row to a transaction that waits for it, which then does its work. That is a random one: an update
// makes a new version of the row, for which PostgreSQL lets all waiters race.
func (s *simulation) passLock(row int) {
	waiting := s.locks[row]
	if len(waiting) == 0 {
		delete(s.locks, row)
		return
	}

	next := 0
	if s.config.waitersRace(&s.slots[waiting[0].slot], s.now) {
		next = int(s.rng.Uint64() % uint64(len(waiting)))
	}
	r := waiting[next]
	s.locks[row] = slices.Delete(waiting, next, next+1)

	handler := &s.slots[r.slot]
	handler.waits.rowLock = s.now - r.since - handler.waits.pool
	unlockAt := s.simulateWork(handler)
	end := unlockAt + s.config.FailedAttempt.draw(s.rng)
	if failureOf(handler.result, false) == noFailure {
		end = s.commitWithinTimeout(handler, unlockAt)
		unlockAt = max(unlockAt, end-s.config.OutsideLock)
	}
	s.out.LongestAttempt = max(s.out.LongestAttempt, end-handler.startedAt)
	s.events.add(event{unlockAt, tagOf(rowUnlocks, 0, row)})
	s.scheduleEnd(r, end)
}

// waitersRace reports whether a free lock goes to a random waiter, as in PostgreSQL, and not to the oldest one.
//
// The oldest goes first if it has timed out. It also does in a stretched simulation (see stretch.go), where every call
// takes k times as long: the loser of many races would wait k times too long, and only the ages of a steady class are
// divided by k afterwards. A wait that comes close to the timeout races all the same, since it may fail the attempt.
func (c *Config) waitersRace(oldest *slot, now time.Duration) bool {
	waited := now - oldest.startedAt
	timeout := cmp.Or(c.Timeout, never)
	isStretched := c.stretch > 1 && !oldest.class.isSteady
	isNearTimeout := waited > timeout/5 // a chosen share
	return waited < timeout && (!isStretched || isNearTimeout)
}
