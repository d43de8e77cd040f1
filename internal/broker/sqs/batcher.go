package sqs

import (
	"slices"
	"sync"
)

const (
	// maxBatch is the maximum number of messages per request.
	maxBatch = 10
	// maxBatchBytes is the SQS limit on the total size of a batch, and so also on one message.
	maxBatchBytes = 1 << 20
)

// batcher groups items into requests of up to maxBatch entries. Each request costs a round trip
// and, at Amazon, money, so a partial batch is sent only while no other request is in flight,
// unless eager is set. It is safe for concurrent use.
type batcher[T any] struct {
	maxConcurrent int         // limit on concurrent requests; 1 preserves order
	size          func(T) int // size of an item in bytes; nil if size is irrelevant
	send          func([]T)   // performs one request and returns when it has completed or failed
	// eager also sends partial batches concurrently. Publishers set it, because waiting would count
	// as confirm latency.
	eager bool

	mu      sync.Mutex // guards the fields below
	idle    *sync.Cond // signalled when no request is in flight
	waiting []T
	running int // requests in flight
}

func newBatcher[T any](maxConcurrent int, size func(T) int, send func([]T)) *batcher[T] {
	b := &batcher[T]{maxConcurrent: maxConcurrent, size: size, send: send}
	b.idle = sync.NewCond(&b.mu)
	return b
}

func (b *batcher[T]) add(items ...T) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting = append(b.waiting, items...)
	b.start()
}

// start sends the batches that are ready. The caller holds mu.
func (b *batcher[T]) start() {
	for len(b.waiting) > 0 && b.maySend() {
		n := b.nextBatchLen()
		batch := slices.Clone(b.waiting[:n])
		clear(b.waiting[:n]) // drop the references
		b.waiting = b.waiting[n:]
		b.running++
		go b.run(batch)
	}
}

// maySend reports whether the next batch may start now. The caller holds mu.
func (b *batcher[T]) maySend() bool {
	isWorthSending := b.eager || len(b.waiting) >= maxBatch
	return b.running == 0 || (b.running < b.maxConcurrent && isWorthSending)
}

// nextBatchLen returns how many waiting items fit into one request, at least one.
func (b *batcher[T]) nextBatchLen() int {
	total, limit := 0, min(maxBatch, len(b.waiting))
	for i, item := range b.waiting[:limit] {
		if b.size == nil {
			break
		}
		if total += b.size(item); total > maxBatchBytes {
			return max(1, i)
		}
	}
	return limit
}

func (b *batcher[T]) run(batch []T) {
	b.send(batch)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running--
	b.start()
	if b.running == 0 {
		b.idle.Broadcast()
	}
}

// flush waits until every item has been sent and all requests have finished.
func (b *batcher[T]) flush() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.running > 0 {
		b.idle.Wait()
	}
}
