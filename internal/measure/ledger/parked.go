package ledger

import (
	"maps"
	"sync"
	"time"

	"spillway/internal/event"
)

// parkedCounts is the parking lot as the events tell of it: seldom enough for a lock.
type parkedCounts struct {
	retention time.Duration // after which the broker lets a message expire; 0 is never

	mu      sync.Mutex // guards all below
	reasons map[string]int64
	parked  []parking     // as they were told, those that have left included
	first   int           // of parked: those before it have left
	there   map[int64]int // by sequence, copies that were told and not redriven; nil before the first redrive
	left    map[int64]int // by sequence, redriven copies whose parking is not before first yet
}

// parking is one copy in the lot.
type parking struct {
	seq int64
	at  time.Duration
}

func (l *parkedCounts) add(e event.Parked) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reasons[e.Reason]++
	l.parked = append(l.parked, parking{e.Seq, e.At})
	if l.there != nil {
		l.there[e.Seq]++
	}
}

// leave notes that a copy was moved out. Those that the broker has parked at a limit that was not known were never told.
func (l *parkedCounts) leave(seq int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.there == nil {
		l.there, l.left = map[int64]int{}, map[int64]int{}
		for _, p := range l.parked {
			l.there[p.seq]++
		}
	}
	if l.there[seq] > 0 {
		l.there[seq]--
		l.left[seq]++
	}
}

// oldest returns since when the oldest copy in the lot is there, never for an empty one.
func (l *parkedCounts) oldest(now time.Duration) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	for ; l.first < len(l.parked); l.first++ {
		p := l.parked[l.first]
		switch {
		case l.left[p.seq] > 0:
			l.left[p.seq]--
		case l.retention == 0 || p.at+l.retention > now:
			return p.at
		}
	}
	return never
}

// expired calls f for every message that was parked at least a retention before now.
func (l *parkedCounts) expired(now time.Duration, f func(seq int64)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.parked {
		if l.retention > 0 && p.at+l.retention <= now {
			f(p.seq)
		}
	}
}

func (l *parkedCounts) copy() map[string]int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.reasons)
}
