package trace

import (
	"sync"
	"time"
)

// kind is what a note tells of.
type kind uint8

const (
	published kind = iota + 1 // since: when the message was due; from, to: written and answered; what: the broker's outcome
	delivered                 // since: when a worker got it; from, to: its handler's begin and end; what: the result. Without that it was let go of
	retried                   // from, to: when it came to its tier, and is to leave that; what: the tier
	parked                    // from: when; what: the reason
)

// note is one step of a message. A usual one has two: its publish and its delivery.
type note struct {
	since, from, to time.Duration
	next            uint32 // the message's note before this one; of its first note, the latest one
	kind            kind
	what            uint8
	attempt         uint8
	marks           marks
}

// isDue notes when a message is due.
func (n *note) isDue(at time.Duration, early bool) {
	n.since = at
	if early {
		n.marks |= warmup
	}
}

// marks are what is either so or not. All but byBroker stand in a message's first note.
type marks uint8

const (
	final     marks = 1 << iota // nothing more will be published
	done                        // a worker is through with it, or none will ever have it
	inLot                       // workers have told that it was parked
	warmup                      // it is not part of the measurement
	cut                         // not all of its notes had room
	unsent                      // it was given up before it was sent
	confirmed                   // the broker has confirmed one of its publishes
	byBroker                    // no worker has parked it
)

// Memory is what the notes of all open messages take at most, in bytes.
const Memory = 64 << 20

const (
	shards     = 64  // each with a lock of its own; messages that follow each other are in different ones
	noteBytes  = 32  // as TestANoteIsSmall has it
	usualBytes = 64  // the same
	mapBytes   = 40  // of an entry in a map, at its emptiest
	chunkSize  = 128 // notes that are made room for at once
	maxNotes   = (Memory - places*usualBytes) / shards / (noteBytes + mapBytes)
)

// shard holds the notes of some of the messages. It has no pointers but those to its chunks, so that the garbage collector has nothing to read.
type shard struct {
	mu     sync.Mutex
	open   map[int64]uint32 // by sequence: the first note
	chunks []*[chunkSize]note
	used   uint32 // notes that were ever taken; the n-th is number n
	free   uint32 // the first of a chain of those given back; 0 is none
	_      [64]byte
}

func (s *shard) at(i uint32) *note { return &s.chunks[(i-1)/chunkSize][(i-1)%chunkSize] }

// take returns the number of an unused note, 0 when there is no room.
func (s *shard) take() uint32 {
	if i := s.free; i != 0 {
		s.free = s.at(i).next
		return i
	}
	if s.used == maxNotes {
		return 0
	}
	if s.used%chunkSize == 0 {
		s.chunks = append(s.chunks, new([chunkSize]note))
	}
	s.used++
	return s.used
}

// begin takes up a message and returns its first note; nil when there is no room for it.
func (s *shard) begin(seq int64, n note) *note {
	i := s.take()
	if i == 0 {
		return nil
	}
	if s.open == nil {
		s.open = map[int64]uint32{}
	}
	s.open[seq] = i
	*s.at(i) = n
	return s.at(i)
}

// add adds a note to those of a message. One that has no room is forgotten.
func (s *shard) add(first *note, n note) {
	i := s.take()
	if i == 0 {
		first.marks |= cut
		return
	}
	n.next, first.next = first.next, i
	*s.at(i) = n
}

// has reports whether a delivery of a message is noted that came at the given time.
func (s *shard) has(first *note, at time.Duration) bool {
	for i := first.next; i != 0; i = s.at(i).next {
		if n := s.at(i); n.kind == delivered && n.since == at {
			return true
		}
	}
	return false
}

// notes returns those of a message in the order in which they came.
func (s *shard) notes(first *note) []note {
	count := 1
	for i := first.next; i != 0; i = s.at(i).next {
		count++
	}
	out := make([]note, count)
	out[0] = *first
	for i := first.next; i != 0; i = s.at(i).next {
		count--
		out[count] = *s.at(i)
	}
	return out
}

// forget gives the notes of a message back.
func (s *shard) forget(seq int64) {
	first := s.open[seq]
	last := first
	for s.at(last).next != 0 {
		last = s.at(last).next
	}
	s.at(last).next, s.free = s.free, first
	delete(s.open, seq)
}
