package workers

import (
	"cmp"
	"sync"
)

// Concurrency holds the lowest and highest values that an adaptive limit has had so far, and its current value (Now). For
// several workers, Now is the highest of theirs. The zero value stands for no limit.
type Concurrency struct {
	Min, Max, Now int
}

// With returns the range of both.
func (c Concurrency) With(o Concurrency) Concurrency {
	return Concurrency{Min: min(cmp.Or(c.Min, o.Min), cmp.Or(o.Min, c.Min)), Max: max(c.Max, o.Max), Now: max(c.Now, o.Now)}
}

// limitRanges knows the adaptive limits of a pool's workers. It is safe for concurrent use.
type limitRanges struct {
	mu       sync.Mutex // guards all below
	byWorker map[int]*admission
	replaced Concurrency // of the workers that Scale has removed and started again, without Now
}

func (l *limitRanges) add(worker int, a *admission) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if earlier := l.byWorker[worker]; earlier != nil {
		l.replaced = l.replaced.With(earlier.concurrency())
		l.replaced.Now = 0
	}
	l.byWorker[worker] = a
}

func (l *limitRanges) whole() Concurrency {
	l.mu.Lock()
	defer l.mu.Unlock()
	whole := l.replaced
	for _, a := range l.byWorker {
		whole = whole.With(a.concurrency())
	}
	return whole
}
