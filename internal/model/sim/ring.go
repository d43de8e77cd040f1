package sim

import "time"

// ring is a FIFO queue that grows by doubling and never shrinks. The zero value is empty.
type ring[T any] struct {
	items []T // the length is a power of two, so i & (length-1) is i modulo the length
	head  int
	count int
}

// minRing is the initial capacity of a ring.
const minRing = 8

func (r *ring[T]) len() int { return r.count }

// first returns the head item. The ring must not be empty.
func (r *ring[T]) first() *T { return &r.items[r.head] }

func (r *ring[T]) push(v T) {
	if r.count == len(r.items) {
		r.grow()
	}
	r.items[(r.head+r.count)&(len(r.items)-1)] = v
	r.count++
}

// pushFirst inserts an item at the head.
func (r *ring[T]) pushFirst(v T) {
	if r.count == len(r.items) {
		r.grow()
	}
	r.head = (r.head - 1) & (len(r.items) - 1)
	r.items[r.head] = v
	r.count++
}

// pop removes and returns the head item. The ring must not be empty.
func (r *ring[T]) pop() T {
	v := r.items[r.head]
	r.head = (r.head + 1) & (len(r.items) - 1)
	r.count--
	return v
}

// popLast removes and returns the item that was pushed last. The ring must not be empty.
func (r *ring[T]) popLast() T {
	r.count--
	return r.items[(r.head+r.count)&(len(r.items)-1)]
}

func (r *ring[T]) grow() {
	items := make([]T, max(minRing, 2*len(r.items)))
	n := copy(items, r.items[r.head:])
	copy(items[n:], r.items[:r.head])
	r.items = items
	r.head = 0
}

// message packs a sequence number and the number of the next attempt.
type message uint64

// attemptBits is enough for any retry budget, and leaves the 40 bits that arrival.MaxTotal needs.
const attemptBits = 24

func (m message) seq() int64 { return int64(m >> attemptBits) }

func (m message) attempt() int {
	if m.isRepeat() {
		return 1
	}
	return int(m & (1<<attemptBits - 1))
}

// repeatFlag marks a further delivery of a message that was handled. That may be finished and forgotten, so a repeat has
// its class in place of the attempt.
const repeatFlag = 1 << (attemptBits - 1)

func (m message) isRepeat() bool { return m&repeatFlag != 0 }

func (m message) repeated(class int) message {
	return message(m.seq()<<attemptBits) | repeatFlag | message(class)
}

// retried returns the message at its next attempt.
func (m message) retried() message { return m + 1 }

// queued is a message in a queue. at is its enqueue time in the work queue, or its expiry time in a
// tier.
type queued struct {
	at time.Duration
	message
}

// delivery is a message that a worker holds.
type delivery struct {
	queued

	deliveredAt time.Duration
	passedAt    time.Duration // when it began to wait for a handler; see Class.RateLimit
}

// unfinishedMessages tracks the due time and the class of each unfinished message, and the oldest one. Messages
// arrive in order and finish nearly in order, so a sliding window over sequence numbers holds them
// at 13 bytes each.
type unfinishedMessages struct {
	dues    []time.Duration // ring indexed by sequence number; finishedMark marks finished entries
	classes []uint8         // indexed like dues
	delays  []float32       // indexed like dues: the sum of the retry delays so far
	first   int64           // lowest sequence number that may be unfinished
	next    int64
}

const finishedMark = -never

// add registers the next message, and returns it at its first attempt.
func (u *unfinishedMessages) add(due time.Duration, class int) message {
	if u.next-u.first == int64(len(u.dues)) {
		u.grow()
	}
	u.dues[u.next&int64(len(u.dues)-1)] = due
	u.classes[u.next&int64(len(u.dues)-1)] = uint8(class)
	u.delays[u.next&int64(len(u.dues)-1)] = 0
	u.next++
	return message((u.next-1)<<attemptBits | 1)
}

func (u *unfinishedMessages) grow() {
	dues := make([]time.Duration, max(minRing, 2*len(u.dues)))
	classes := make([]uint8, len(dues))
	delays := make([]float32, len(dues))
	for seq := u.first; seq < u.next; seq++ {
		dues[seq&int64(len(dues)-1)] = u.dues[seq&int64(len(u.dues)-1)]
		classes[seq&int64(len(dues)-1)] = u.classes[seq&int64(len(u.dues)-1)]
		delays[seq&int64(len(dues)-1)] = u.delays[seq&int64(len(u.dues)-1)]
	}

	u.dues = dues
	u.classes = classes
	u.delays = delays
}

func (u *unfinishedMessages) classOf(m message) uint8 {
	if m.isRepeat() {
		return uint8(m)
	}
	return u.classes[m.seq()&int64(len(u.dues)-1)]
}

func (u *unfinishedMessages) dueTime(m message) time.Duration {
	return u.dues[m.seq()&int64(len(u.dues)-1)]
}

func (u *unfinishedMessages) finish(m message) {
	u.dues[m.seq()&int64(len(u.dues)-1)] = finishedMark
	for u.first < u.next && u.dues[u.first&int64(len(u.dues)-1)] == finishedMark {
		u.first++
	}
}

// addDelay ages a message by a retry delay, of which only a part may be simulated.
func (u *unfinishedMessages) addDelay(m message, whole, simulated time.Duration) {
	u.dues[m.seq()&int64(len(u.dues)-1)] -= whole - simulated
	u.delays[m.seq()&int64(len(u.dues)-1)] += float32(whole)
}

func (u *unfinishedMessages) delaysOf(m message) time.Duration {
	return time.Duration(u.delays[m.seq()&int64(len(u.dues)-1)])
}

// oldestDueTimeOf returns when the first unfinished message of a class was due, and false when all are finished. It
// advances the sequence number from, at which the next call begins.
func (u *unfinishedMessages) oldestDueTimeOf(class int, from *int64) (time.Duration, bool) {
	for *from = max(*from, u.first); *from < u.next; *from++ {
		if i := *from & int64(len(u.dues)-1); u.dues[i] != finishedMark && int(u.classes[i]) == class {
			return u.dues[i], true
		}
	}
	return 0, false
}
