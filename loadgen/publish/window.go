package publish

import (
	"sync"
	"time"

	"spillway/internal/broker"
)

// window is a publisher's confirm window: one slot per message that the broker has not accepted
// yet. The publishing goroutine acquires slots, and the driver's goroutine releases them in
// batches; both hold the lock only briefly.
type window struct {
	// Each slot is written by its current holder: the publishing goroutine until the message is
	// sent, and the driver's goroutine after that.
	slots []slot

	mu         sync.Mutex
	free       []int // indices of free slots; guarded by mu
	unfinished int   // started messages without a final outcome; guarded by mu
	exhausted  bool  // no more messages will be started; guarded by mu

	freed   chan struct{} // signals that a slot may be free; capacity 1
	drained chan struct{} // closed once exhausted is set and unfinished is 0
}

// slot is one in-flight message.
type slot struct {
	arrival Arrival
	sent    time.Duration
	tries   int
	replay  bool  // already confirmed, and being replayed
	race    *race // shared with the slot of its immediate replay; nil without one
}

func newWindow(size int) *window {
	w := &window{
		slots: make([]slot, size), free: make([]int, size), freed: make(chan struct{}, 1), drained: make(chan struct{}),
	}
	for i := range w.free {
		w.free[i] = i
	}
	return w
}

// acquire returns a free slot, if there is one.
func (w *window) acquire() (i int, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	last := len(w.free) - 1
	if last < 0 {
		return 0, false
	}
	i = w.free[last]
	w.free = w.free[:last]
	return i, true
}

// hasFreeSlot reports whether a slot is free.
func (w *window) hasFreeSlot() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.free) > 0
}

// begin puts a new message into an acquired slot.
func (w *window) begin(i int, a Arrival) {
	w.slots[i] = slot{arrival: a}
	w.mu.Lock()
	w.unfinished++
	w.mu.Unlock()
}

// releaseUnused frees a slot that was acquired but not used.
func (w *window) releaseUnused(i int) {
	w.mu.Lock()
	w.free = append(w.free, i)
	w.mu.Unlock()
}

// release frees the slots of confirmed and returned messages; those that must be republished keep
// theirs. finals is the number of messages with a final outcome.
func (w *window) release(settlements []broker.Settlement, finals int) {
	w.mu.Lock()
	for i := range settlements {
		if !needsRepublish(settlements[i].Outcome) {
			w.free = append(w.free, int(settlements[i].Token))
		}
	}

	w.unfinished -= finals
	w.closeIfDrained()
	w.mu.Unlock()

	select {
	case w.freed <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// needsRepublish reports whether the broker nacked a message or its outcome is unknown.
func needsRepublish(o broker.Outcome) bool { return o != broker.Confirmed && o != broker.Returned }

// markExhausted signals that no more messages will be started.
func (w *window) markExhausted() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.exhausted = true
	w.closeIfDrained()
}

// closeIfDrained closes drained when the last message has finished, and clears exhausted so that it
// is closed only once. The caller holds mu.
func (w *window) closeIfDrained() {
	if w.exhausted && w.unfinished == 0 {
		w.exhausted = false
		close(w.drained)
	}
}
