package publish

import (
	"container/heap"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"spillway/internal/broker"
)

// delayQueue holds messages, each represented by a T, until they are due to be republished or
// replayed. It is safe for concurrent use: the driver's goroutine adds, and the publishing
// goroutine takes.
type delayQueue[T any] struct {
	mu   sync.Mutex
	heap waitHeap[T]
	wake chan struct{} // signals that the earliest due time may have changed; capacity 1
}

type delayedItem[T any] struct {
	item T
	due  time.Time
}

func newDelayQueue[T any]() *delayQueue[T] { return &delayQueue[T]{wake: make(chan struct{}, 1)} }

// add adds a message that is due after wait.
func (r *delayQueue[T]) add(item T, wait time.Duration) {
	r.mu.Lock()
	heap.Push(&r.heap, delayedItem[T]{item, time.Now().Add(wait)})
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// take removes and returns a due message. If there is none, ok is false, and wait is the time until
// the next is due, or the constant never if the queue is empty.
func (r *delayQueue[T]) take() (item T, wait time.Duration, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.heap) == 0 {
		return item, never, false
	}
	if wait = time.Until(r.heap[0].due); wait > 0 {
		return item, wait, false
	}
	return heap.Pop(&r.heap).(delayedItem[T]).item, 0, true
}

// never is an infinite wait.
const never = time.Duration(math.MaxInt64)

// republishBackoff spaces the attempts for one message, since fast retries do not help a broker
// that nacks or has just crashed.
var republishBackoff = broker.Backoff{Min: 20 * time.Millisecond, Max: 2 * time.Second}

// republishDelay returns the backoff after the given number of tries, which must be at least 1.
func republishDelay(tries int) time.Duration {
	return republishBackoff.Delay(tries-1, rand.Float64())
}

// waitHeap implements heap.Interface, the earliest first.
type waitHeap[T any] []delayedItem[T]

func (h waitHeap[T]) Len() int           { return len(h) }
func (h waitHeap[T]) Less(i, j int) bool { return h[i].due.Before(h[j].due) }
func (h waitHeap[T]) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *waitHeap[T]) Push(x any)        { *h = append(*h, x.(delayedItem[T])) }
func (h *waitHeap[T]) Pop() any {
	old := *h
	last := old[len(old)-1]
	*h = old[:len(old)-1]
	return last
}
