package workers

import (
	"sync"

	"spillway/internal/broker"
)

// handlerResult is how a handler wants its delivery settled.
type handlerResult struct {
	delivery   *broker.Delivery
	settlement settlement
}

// results buffers handler results for the session goroutine. Waking that goroutine costs more than
// handling a small message, so it is woken only for a full ack batch, for a settlement other than
// an ack, or when handlers are idle and it has deliveries for them. Other results wait until its
// next tick, when it flushes partial batches. It is safe for concurrent use.
type results struct {
	wakeup chan struct{} // wakes the session goroutine; capacity 1

	mu            sync.Mutex // guards the next three fields
	pending       []handlerResult
	wakeThreshold int  // number of pending results at which the session goroutine is woken
	wakeOnIdle    bool // wake the session goroutine when handlers run out of work

	drained []handlerResult // owned by the session goroutine until its next drain
}

func newResults(batch int) *results {
	return &results{wakeup: make(chan struct{}, 1), wakeThreshold: batch}
}

// add buffers a result, and wakes the session goroutine if necessary. It checks whether jobs is
// empty only after it has added the result, so that the wake-up that wakeWhenIdle asked for cannot
// be missed.
func (r *results) add(result handlerResult, jobs <-chan *broker.Delivery) {
	r.mu.Lock()
	r.pending = append(r.pending, result)
	needsJobs := r.wakeOnIdle && len(jobs) == 0
	shouldWake := result.settlement != ack || len(r.pending) >= r.wakeThreshold || needsJobs
	r.mu.Unlock()
	if shouldWake {
		r.wake()
	}
}

// count returns the number of results that drain would return.
func (r *results) count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.pending)
}

// drain returns the results added since the last call. The slice is valid until the next call.
func (r *results) drain() []handlerResult {
	clear(r.drained) // drop the references to the deliveries
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending, r.drained = r.drained[:0], r.pending
	return r.drained
}

// wakeWhenPending asks for the session goroutine to be woken once n results are pending. The caller passes
// the number that the current ack batch still lacks.
func (r *results) wakeWhenPending(n int) {
	r.mu.Lock()
	r.wakeThreshold = max(1, n)
	shouldWake := len(r.pending) >= r.wakeThreshold
	r.mu.Unlock()
	if shouldWake {
		r.wake()
	}
}

// wakeWhenIdle sets whether to wake the session goroutine when handlers run out of work.
func (r *results) wakeWhenIdle(enabled bool, jobs <-chan *broker.Delivery) {
	r.mu.Lock()
	r.wakeOnIdle = enabled
	shouldWake := enabled && len(r.pending) > 0 && len(jobs) == 0
	r.mu.Unlock()
	if shouldWake {
		r.wake()
	}
}

func (r *results) wake() {
	select {
	case r.wakeup <- struct{}{}:
	default: // a wake-up is already pending
	}
}
