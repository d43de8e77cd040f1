package ledger

import (
	"maps"
	"sync"
	"time"

	"spillway/internal/event"
)

// parkingQueue models the parking queue from events. Parking is rare, so a single lock costs
// little.
type parkingQueue struct {
	retention time.Duration // message TTL; 0 for none

	mu       sync.Mutex // guards all below
	reasons  map[string]int64
	parked   []parkedCopy  // in reported order, including copies that have left the queue
	first    int           // index into parked; earlier entries have left
	present  map[int64]int // copies not yet redriven, by sequence number; nil before the first redrive
	redriven map[int64]int // redriven copies at or after index first, by sequence number
}

// parkedCopy is one copy in the parking queue.
type parkedCopy struct {
	seq int64
	at  time.Duration
}

func (q *parkingQueue) add(e event.Parked) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.reasons[e.Reason]++
	q.parked = append(q.parked, parkedCopy{e.Seq, e.At})
	if q.present != nil {
		q.present[e.Seq]++
	}
}

// redrive records that a copy was moved back to the work queue. The copy may be unknown, if the
// broker parked it at a delivery limit that the workers did not know.
func (q *parkingQueue) redrive(seq int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.present == nil {
		q.present = map[int64]int{}
		q.redriven = map[int64]int{}
		for _, p := range q.parked {
			q.present[p.seq]++
		}
	}
	if q.present[seq] > 0 {
		q.present[seq]--
		q.redriven[seq]++
	}
}

// oldest returns when the oldest copy still in the queue was parked, or the constant never if
// the queue is empty.
func (q *parkingQueue) oldest(now time.Duration) time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	for ; q.first < len(q.parked); q.first++ {
		p := q.parked[q.first]
		switch {
		case q.redriven[p.seq] > 0:
			q.redriven[p.seq]--
		case q.retention == 0 || p.at+q.retention > now:
			return p.at
		}
	}
	return never
}

// expired calls f for every message whose retention has passed.
func (q *parkingQueue) expired(now time.Duration, f func(seq int64)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, p := range q.parked {
		if q.retention > 0 && p.at+q.retention <= now {
			f(p.seq)
		}
	}
}

func (q *parkingQueue) countsByReason() map[string]int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return maps.Clone(q.reasons)
}
