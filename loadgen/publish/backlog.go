package publish

import "sync"

// maxBacklog limits the arrivals that wait for a slot, 24 bytes each. That is 13 seconds of load at
// 20,000 msg/s. Further arrivals are shed immediately.
const maxBacklog = 1 << 18

// backlog is the queue of arrivals that wait for the publishing goroutine. Unlike a channel, it takes
// memory only for what it holds. It is safe for concurrent use.
type backlog struct {
	mu       sync.Mutex // guards the next two fields
	arrivals []Arrival
	closed   bool

	wake chan struct{} // signals an arrival or the close; capacity 1
}

func newBacklog() *backlog { return &backlog{wake: make(chan struct{}, 1)} }

// add appends an arrival. It returns false if the backlog is full.
func (b *backlog) add(a Arrival) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.arrivals) == maxBacklog {
		return false
	}
	if b.arrivals = append(b.arrivals, a); len(b.arrivals) == 1 {
		b.signal()
	}
	return true
}

// close signals that nothing more is added.
func (b *backlog) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	b.signal()
}

func (b *backlog) signal() {
	select {
	case b.wake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// take removes the oldest arrival. If there is none, ok is false, and ended reports whether none
// will come.
func (b *backlog) take() (a Arrival, ok, ended bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if len(b.arrivals) == 0 {
		return a, false, b.closed
	}

	a = b.arrivals[0]
	if len(b.arrivals) == 1 {
		b.arrivals = b.arrivals[:0] // keeps the capacity, so that a short backlog does not allocate
	} else {
		b.arrivals = b.arrivals[1:]
	}
	return a, true, false
}

func (b *backlog) empty() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.arrivals) == 0
}
