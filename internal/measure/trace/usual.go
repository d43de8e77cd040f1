package trace

import (
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// usual is the place of messages that are published once and handled once, as nearly all are. It has a lock of its own and fills one line of the
// processors' caches: events of one message come from several of them, and to fetch a line from another is most of what a note costs.
// A message to which anything else happens goes on in its shard, as does one that is still open when another needs its place.
type usual struct {
	mu sync.Mutex
	usualNotes
}

// usualNotes are those of the message that came last.
type usualNotes struct {
	next                         uint32 // which message is to come after it, of those that share the place
	open                         bool
	marks                        marks
	outcome                      broker.Outcome
	result                       event.Result
	due, sent, answered          time.Duration
	delivered, started, finished time.Duration
}

// Places of usual messages: half a megabyte, and more than are open at once where the workers keep up.
const (
	placeBits = 13
	places    = 1 << placeBits
)

// usuals has one place for every message, which it shares with those that come places after it.
type usuals [places]usual

// isDue notes when the message is due.
func (u *usualNotes) isDue(at time.Duration, early bool) {
	u.due = at
	if early {
		u.marks |= warmup
	}
}

// first returns the note of the message's publish.
func (u *usualNotes) first() note {
	return note{kind: published, since: u.due, from: u.sent, to: u.answered, what: uint8(u.outcome), marks: u.marks}
}

// second returns the note of its delivery.
func (u *usualNotes) second() note {
	return note{kind: delivered, since: u.delivered, from: u.started, to: u.finished, what: uint8(u.result), attempt: 1}
}

// notes returns those that the message has.
func (u *usualNotes) notes() []note {
	if u.finished == 0 {
		return []note{u.first()}
	}
	return []note{u.first(), u.second()}
}

// took returns the time from when the message was due to its effect; 0 when it has none, or is not measured.
func (u *usualNotes) took() time.Duration {
	if u.marks&warmup != 0 || u.result != event.Applied && u.result != event.Refused {
		return 0
	}
	return u.finished - u.due
}

// usual returns the place of an open message that has gone nowhere else, and locks it; nil for any other. A message is taken up by its first event.
// Those that were to come here before and had none go on in their shards; a sampled one will do so when it is due.
func (r *Recorder) usual(seq int64) *usual {
	if seq < 0 || seq >= maxMessages {
		return nil
	}
	place, turn := seq&(places-1), uint32(seq>>placeBits)
	u := &r.usuals[place]
	u.mu.Lock()
	for u.next <= turn {
		if u.open {
			r.leave(u, place)
		}
		u.usualNotes = usualNotes{next: u.next + 1, open: u.next == turn || !r.sampled(int64(u.next)<<placeBits|place)}
	}
	if u.next != turn+1 || !u.open {
		u.mu.Unlock()
		return nil
	}
	return u
}

// maxMessages is how many messages a run has at most, as the ledger has it. What says that it comes after them is none of the run.
const maxMessages = 1 << 30

// leave takes the message in a place to its shard. The caller holds the place's lock.
func (r *Recorder) leave(u *usual, place int64) {
	u.open = false
	seq := int64(u.next-1)<<placeBits | place
	s := r.shard(seq)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch first := s.begin(seq, u.first()); {
	case first == nil:
		r.leftOut.Add(1)
	case u.finished != 0:
		s.add(first, u.second())
	}
}

// leaveAll takes every open message to its shard.
func (r *Recorder) leaveAll() {
	for i := range r.usuals {
		u := &r.usuals[i]
		u.mu.Lock()
		if u.open {
			r.leave(u, int64(i))
		}
		u.mu.Unlock()
	}
}
