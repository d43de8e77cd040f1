package sqs

import (
	"slices"
	"sync"
)

const (
	// maxBatch is how many messages one request is about at most.
	maxBatch = 10
	// maxBytes is how much they may have together.
	maxBytes = 1 << 20
)

// batches gathers things for requests about up to ten of them. A request costs a round trip and, at Amazon, money: one that is not full goes only
// while no other is under way, unless eager is set. It is safe for concurrent use.
type batches[T any] struct {
	most int         // requests side by side; 1 keeps the order
	size func(T) int // in bytes; nil for things that have none
	send func([]T)   // carries out one request, and returns when it is answered or in vain
	// eager sends partial batches side by side, too: for publishes, whose wait would count as confirm latency.
	eager bool

	mu      sync.Mutex // guards the fields below
	idle    *sync.Cond // signalled when nothing is left
	waiting []T
	running int
}

func newBatches[T any](most int, size func(T) int, send func([]T)) *batches[T] {
	b := &batches[T]{most: most, size: size, send: send}
	b.idle = sync.NewCond(&b.mu)
	return b
}

func (b *batches[T]) add(things ...T) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting = append(b.waiting, things...)
	b.start()
}

// start sends what may go now; the caller has locked mu.
func (b *batches[T]) start() {
	for len(b.waiting) > 0 && (b.running == 0 || b.running < b.most && (b.eager || len(b.waiting) >= maxBatch)) {
		n := b.next()
		batch := slices.Clone(b.waiting[:n])
		clear(b.waiting[:n]) // nobody keeps them
		b.waiting = b.waiting[n:]
		b.running++
		go b.carryOut(batch)
	}
}

// next returns how many of those that wait fit into one request, at least one.
func (b *batches[T]) next() int {
	total, most := 0, min(maxBatch, len(b.waiting))
	for i, thing := range b.waiting[:most] {
		if b.size == nil {
			break
		}
		if total += b.size(thing); total > maxBytes {
			return max(1, i)
		}
	}
	return most
}

func (b *batches[T]) carryOut(batch []T) {
	b.send(batch)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running--
	b.start()
	if b.running == 0 {
		b.idle.Broadcast()
	}
}

// flush waits until all is carried out.
func (b *batches[T]) flush() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.running > 0 {
		b.idle.Wait()
	}
}
