package sqs

import (
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/broker"
)

// message is one that a consumer has got.
type message struct {
	*types.Message
	since time.Time // of its visibility time-out
}

// parkedMore is room for what parking adds to the headers.
const parkedMore = 512

func (m *message) size() int {
	return sizeOf(m.Body, m.MessageAttributes) + parkedMore
}

// unsettled is the deliveries that a consumer holds. It is safe for concurrent use.
type unsettled struct {
	prefetch int
	queue    *queue

	mu      sync.Mutex // guards the fields below
	room    *sync.Cond // signalled when there is room for more, or no more are wanted
	open    broker.Unsettled[*message]
	asked   int  // messages that the service was asked for, and that have not come
	stopped bool // no more are wanted
}

func newUnsettled(prefetch int, q *queue) *unsettled {
	u := &unsettled{prefetch: prefetch, queue: q}
	u.room = sync.NewCond(&u.mu)
	return u
}

// ask waits until there is room, and returns how many messages to ask for; 0 when no more are wanted.
func (u *unsettled) ask(most int) int {
	u.mu.Lock()
	defer u.mu.Unlock()
	for !u.stopped && u.open.Len()+u.asked >= u.prefetch {
		u.room.Wait()
	}
	if u.stopped {
		return 0
	}
	n := min(most, u.prefetch-u.open.Len()-u.asked)
	u.asked += n
	return n
}

// stop lets nobody ask for more.
func (u *unsettled) stop() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.stopped = true
	u.room.Broadcast()
}

// forget takes back a request for messages: they have not come, or are not held.
func (u *unsettled) forget(n int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.asked -= n
	u.room.Broadcast()
}

// add notes a message that has come, and returns its tag.
func (u *unsettled) add(m *message) uint64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.asked--
	u.queue.held.Add(1)
	return u.open.Add(m)
}

// take removes a delivery, or with multiple all up to the tag, in their order.
func (u *unsettled) take(tag uint64, multiple bool) (all []*message) {
	u.mu.Lock()
	defer u.mu.Unlock()
	all = u.open.Take(tag, multiple)
	u.queue.held.Add(int64(-len(all)))
	u.room.Broadcast()
	return all
}

// abandon lets go of all deliveries: the service gives them to others when their time is over.
func (u *unsettled) abandon() { u.take(^uint64(0), true) }

// due returns the deliveries whose time-outs began before an instant, as if they began anew now.
func (u *unsettled) due(before time.Time) (all []*message) {
	u.mu.Lock()
	defer u.mu.Unlock()
	now := time.Now()
	for m := range u.open.All() {
		if m.since.Before(before) {
			m.since = now
			all = append(all, m)
		}
	}
	return all
}
