package sim

import "time"

// ring is a queue that grows by doubling and never gives memory back. The zero value is empty.
type ring[T any] struct {
	items []T // a power of two
	head  int
	count int
}

// minRing is the room of a ring that holds something.
const minRing = 8

func (r *ring[T]) len() int { return r.count }

// first returns the item that is next; there must be one.
func (r *ring[T]) first() *T { return &r.items[r.head] }

func (r *ring[T]) push(v T) {
	if r.count == len(r.items) {
		r.grow()
	}
	r.items[(r.head+r.count)&(len(r.items)-1)] = v
	r.count++
}

// pushFirst puts an item before all others.
func (r *ring[T]) pushFirst(v T) {
	if r.count == len(r.items) {
		r.grow()
	}
	r.head = (r.head - 1) & (len(r.items) - 1)
	r.items[r.head] = v
	r.count++
}

// pop removes and returns the first item; there must be one.
func (r *ring[T]) pop() T {
	v := r.items[r.head]
	r.head = (r.head + 1) & (len(r.items) - 1)
	r.count--
	return v
}

func (r *ring[T]) grow() {
	items := make([]T, max(minRing, 2*len(r.items)))
	n := copy(items, r.items[r.head:])
	copy(items[n:], r.items[:r.head])
	r.items, r.head = items, 0
}

// message is a sequence number and the attempt that is next.
type message uint64

// attemptBits hold more attempts than a budget may have, above them lie the 40 bits of arrival.MaxTotal.
const attemptBits = 24

func (m message) seq() int64   { return int64(m >> attemptBits) }
func (m message) attempt() int { return int(m & (1<<attemptBits - 1)) }

// queued is a message in a queue: at is when it came into the work queue, or when a tier lets it go.
type queued struct {
	at time.Duration
	message
}

// openMessages knows when each message was due and which is the oldest that is unsettled. Messages arrive in order and are settled in
// nearly that, so a window over their sequence numbers holds all of them at eight bytes each.
type openMessages struct {
	dues  []time.Duration // by sequence, a power of two; settled for a message that is
	first int64           // the oldest that may be unsettled
	next  int64
}

const settled = time.Duration(-1)

// add notes the next message.
func (b *openMessages) add(due time.Duration) message {
	if b.next-b.first == int64(len(b.dues)) {
		b.grow()
	}
	b.dues[b.next&int64(len(b.dues)-1)] = due
	b.next++
	return message((b.next-1)<<attemptBits | 1)
}

func (b *openMessages) grow() {
	dues := make([]time.Duration, max(minRing, 2*len(b.dues)))
	for seq := b.first; seq < b.next; seq++ {
		dues[seq&int64(len(dues)-1)] = b.dues[seq&int64(len(b.dues)-1)]
	}
	b.dues = dues
}

func (b *openMessages) due(m message) time.Duration { return b.dues[m.seq()&int64(len(b.dues)-1)] }

func (b *openMessages) settle(m message) {
	b.dues[m.seq()&int64(len(b.dues)-1)] = settled
	for b.first < b.next && b.dues[b.first&int64(len(b.dues)-1)] == settled {
		b.first++
	}
}

// oldest returns when the oldest unsettled message was due, and false when all are settled.
func (b *openMessages) oldest() (time.Duration, bool) {
	if b.first == b.next {
		return 0, false
	}
	return b.dues[b.first&int64(len(b.dues)-1)], true
}
