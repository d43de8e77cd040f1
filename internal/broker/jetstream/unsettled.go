package jetstream

import (
	"slices"
	"sync"

	"github.com/nats-io/nats.go"

	"spillway/internal/broker"
)

// unsettled tracks a consumer's deliveries and pending pulls. It is safe for concurrent use.
type unsettled struct {
	prefetch int
	queue    *queue

	mu        sync.Mutex // guards the fields below
	open      broker.Unsettled[*nats.Msg]
	requested int    // messages pulled but not yet received; more may arrive from pulls that were presumed lost
	lastReply string // reply subject of the last settled message
}

func newUnsettled(prefetch int, queue *queue) *unsettled {
	return &unsettled{prefetch: prefetch, queue: queue}
}

// reserve returns how many more messages the prefetch limit allows, and counts them as requested.
func (u *unsettled) reserve() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	n := max(0, u.prefetch-u.open.Len()-u.requested)
	u.requested += n
	return n
}

// awaitsMessages reports whether a pull request is pending.
func (u *unsettled) awaitsMessages() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.requested > 0
}

// unreserve cancels reservations for messages that will not arrive, or arrived and are not held.
func (u *unsettled) unreserve(n int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.requested = max(0, u.requested-n)
}

// add registers a received message and returns its tag.
func (u *unsettled) add(m *nats.Msg) uint64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.requested = max(0, u.requested-1)
	u.queue.held.Add(1)
	return u.open.Add(m)
}

// remove removes and returns the delivery with this tag or, with multiple, all deliveries up to it,
// in order.
func (u *unsettled) remove(tag uint64, multiple bool) (all []*nats.Msg) {
	u.mu.Lock()
	defer u.mu.Unlock()
	all = u.open.Take(tag, multiple)
	if n := len(all); n > 0 {
		u.lastReply = all[n-1].Reply
		u.queue.held.Add(int64(-n))
	}
	return all
}

// abandon drops all deliveries. The server redelivers them after AckWait.
func (u *unsettled) abandon() { u.remove(^uint64(0), true) }

// held returns all unsettled messages.
func (u *unsettled) held() []*nats.Msg {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Collect(u.open.All())
}

// lastReplySubject returns the reply subject of the last settled message, or "".
func (u *unsettled) lastReplySubject() string {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.lastReply
}
