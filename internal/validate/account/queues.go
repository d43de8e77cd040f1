package account

import (
	"maps"
	"slices"

	"spillway/internal/sys/sparse"
)

// foundQueue holds the run's messages that the audit found in one queue.
type foundQueue struct {
	role Place
	has  sparse.Table[bool]
}

// QueueCount is a queue with parked or queued messages.
type QueueCount struct {
	Name     string
	Role     Place
	Messages int64 // distinct ids
}

// StoredIn is like Stored, and also records the name of the queue.
func (t *Truth) StoredIn(queue string, seq int64, where Place) {
	t.Stored(seq, where)
	if !t.inRange(seq) {
		return
	}
	if t.queues[queue] == nil {
		t.queues[queue] = &foundQueue{role: where}
	}
	t.queues[queue].has.Set(seq, true)
}

// QueuesRead records that all queues have been passed to StoredIn.
func (t *Truth) QueuesRead() { t.queuesRead = true }

// queueCounts returns the queues with parked or queued messages, sorted by name, or nil if the
// queues were not read. As in the Account, a message that was handled or given up is not counted,
// and a parked one only in the parking queue.
func (t *Truth) queueCounts() []QueueCount {
	if !t.queuesRead {
		return nil
	}
	counts := []QueueCount{}
	for _, name := range slices.Sorted(maps.Keys(t.queues)) {
		q := t.queues[name]
		c := QueueCount{Name: name, Role: q.role}
		for seq := range q.has.All() {
			m := t.marks.At(seq)
			isParkedElsewhere := q.role != InParking && m&markParked != 0
			if m&markHandled == 0 && !isParkedElsewhere && !t.givenUp.At(seq) {
				c.Messages++
			}
		}
		if c.Messages > 0 {
			counts = append(counts, c)
		}
	}
	return counts
}

// Handled reports whether a message was applied, refused or ignored.
func (t *Truth) Handled(seq int64) bool { return t.marks.At(seq)&markHandled != 0 }

// HandledCount returns the number of handled messages.
func (t *Truth) HandledCount() (n int64) {
	for _, m := range t.marks.All() {
		if m&markHandled != 0 {
			n++
		}
	}
	return n
}
