package sqs

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/broker"
)

// message is a received message.
type message struct {
	*types.Message
	hiddenSince time.Time   // start of its visibility timeout
	isDeleted   atomic.Bool // a renewal that is under way may then fail
}

// parkingOverhead bounds the bytes that parking adds to the headers.
const parkingOverhead = 512

func (m *message) size() int {
	return sizeOf(m.Body, m.MessageAttributes) + parkingOverhead
}

// unsettled is the deliveries that a consumer holds. It is safe for concurrent use.
type unsettled struct {
	prefetch int
	queue    *queue
	gate     broker.PollGate

	mu       sync.Mutex // guards the fields below
	freed    *sync.Cond // signalled when capacity is freed or the consumer stops
	open     broker.Unsettled[*message]
	reserved int // messages requested but not yet received
	stopped  bool
}

func newUnsettled(prefetch int, q *queue) *unsettled {
	u := &unsettled{prefetch: prefetch, queue: q}
	u.freed = sync.NewCond(&u.mu)
	return u
}

// reserve waits for prefetch capacity and returns how many messages to request, or 0 after stop.
func (u *unsettled) reserve(limit int) int {
	u.mu.Lock()
	defer u.mu.Unlock()
	for !u.stopped && (u.open.Len()+u.reserved >= u.prefetch || !u.gate.IsOpen()) {
		u.freed.Wait()
	}
	if u.stopped {
		return 0
	}
	n := min(limit, u.prefetch-u.open.Len()-u.reserved)
	u.reserved += n
	return n
}

// Poll implements broker.Consumer.
func (u *unsettled) Poll() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.gate.Open()
	u.freed.Broadcast()
}

// stop makes all pending and later calls of reserve return 0.
func (u *unsettled) stop() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.stopped = true
	u.freed.Broadcast()
}

// unreserve frees the capacity of n messages that did not arrive or are not held.
func (u *unsettled) unreserve(n int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.reserved -= n
	u.freed.Broadcast()
}

// add records a received message and returns its tag.
func (u *unsettled) add(m *message) uint64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.reserved--
	u.queue.held.Add(1)
	return u.open.Add(m)
}

// remove removes and returns the delivery with this tag or, with multiple, all deliveries up to it,
// in order.
func (u *unsettled) remove(tag uint64, multiple bool) (all []*message) {
	u.mu.Lock()
	defer u.mu.Unlock()
	all = u.open.Take(tag, multiple)
	u.queue.held.Add(int64(-len(all)))
	u.freed.Broadcast()
	return all
}

// abandon drops all deliveries. SQS redelivers them when their visibility timeout expires.
func (u *unsettled) abandon() { u.remove(^uint64(0), true) }

// markRenewed returns the deliveries whose visibility timeout started before the given time, and
// records that it restarts now. The caller must send the renewals.
func (u *unsettled) markRenewed(before time.Time) (all []*message) {
	u.mu.Lock()
	defer u.mu.Unlock()
	now := time.Now()
	for m := range u.open.All() {
		if m.hiddenSince.Before(before) {
			m.hiddenSince = now
			all = append(all, m)
		}
	}
	return all
}
