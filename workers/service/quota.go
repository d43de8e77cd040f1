package service

import (
	"sync"
	"time"
)

// Quota models a downstream service that accepts a fixed rate of calls, and refuses the others at once. It is a token
// bucket that holds one second of calls, and at least one. It is safe for concurrent use; nil accepts every call.
type Quota struct {
	interval time.Duration // between two tokens
	depth    time.Duration // the time that an empty bucket takes to fill

	mu     sync.Mutex
	fullAt time.Duration // guarded by mu
}

// NewQuota returns a full bucket, or nil for a rate of 0.
func NewQuota(perSecond float64) *Quota {
	if perSecond == 0 {
		return nil
	}
	const longest = 100 * 365 * 24 * time.Hour // so that no sum overflows
	interval := time.Duration(min(float64(time.Second)/perSecond, float64(longest)))
	return &Quota{interval: interval, depth: max(time.Second, interval)}
}

// Accept reports whether a call at that time is accepted. A refused call uses no token.
func (q *Quota) Accept(now time.Duration) bool {
	if q == nil {
		return true
	}

	q.mu.Lock()
	defer q.mu.Unlock()

	fullAt := max(q.fullAt, now) + q.interval
	if fullAt-now > q.depth {
		return false
	}

	q.fullAt = fullAt
	return true
}
