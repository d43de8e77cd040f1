package trace

import (
	"sync"
	"time"
)

// kind is the type of a step. It determines the meaning of the step's fields.
type kind uint8

const (
	published kind = iota + 1
	delivered
	retried
	parked
)

// step is one step in a message's life. Most messages have two: a publish and a delivery. The
// package comment says what the times and detail mean.
//
// A message's first step, its publish, heads a list of the others, newest first.
type step struct {
	since, from, to time.Duration
	link            uint32 // index in the shard of the next step in that list, or in the free list; 0 at the end
	kind            kind
	detail          uint8
	attempt         uint8
	marks           marks
}

// setDue records the message's due time. s must be its first step.
func (s *step) setDue(at time.Duration, isWarmup bool) {
	s.since = at
	if isWarmup {
		s.marks |= warmup
	}
}

// marks are boolean flags. All except byBroker are stored in a message's first step.
type marks uint8

const (
	final          marks = 1 << iota // the producer will not publish the message again
	done                             // a worker has finished it, or none will receive it
	reportedParked                   // a Parked event was seen
	warmup                           // not part of the measurement
	truncated                        // some steps were dropped for lack of memory
	unsent                           // shed before it was sent
	confirmed                        // at least one publish was confirmed
	byBroker                         // parked by the broker, not a worker
)

// MaxMemory is the maximum size of the steps of all open messages, in bytes.
const MaxMemory = 64 << 20

const (
	shards    = 64  // each has its own lock; consecutive messages use different shards
	stepBytes = 32  // checked by TestStepAndSlotSizes
	slotBytes = 64  // checked by TestStepAndSlotSizes
	mapBytes  = 40  // per map entry, at the lowest load factor
	chunkSize = 128 // steps per allocation
	maxSteps  = (MaxMemory - numSlots*slotBytes) / shards / (stepBytes + mapBytes)
)

// shard holds the steps of a subset of the messages. Its chunks contain no pointers, so the garbage
// collector need not scan them.
type shard struct {
	mu     sync.Mutex
	open   map[int64]uint32 // sequence number -> first step
	chunks []*[chunkSize]step
	used   uint32   // steps ever allocated; their indexes are 1-based
	free   uint32   // head of the free list; 0 if empty
	_      [64]byte // padding against false sharing
}

func (s *shard) at(i uint32) *step { return &s.chunks[(i-1)/chunkSize][(i-1)%chunkSize] }

// alloc returns the index of an unused step, or 0 if the shard is full.
func (s *shard) alloc() uint32 {
	if i := s.free; i != 0 {
		s.free = s.at(i).link
		return i
	}
	if s.used == maxSteps {
		return 0
	}
	if s.used%chunkSize == 0 {
		s.chunks = append(s.chunks, new([chunkSize]step))
	}
	s.used++
	return s.used
}

// begin adds a message and returns its first step, or nil if the shard is full.
func (s *shard) begin(seq int64, st step) *step {
	i := s.alloc()
	if i == 0 {
		return nil
	}
	if s.open == nil {
		s.open = map[int64]uint32{}
	}
	s.open[seq] = i
	*s.at(i) = st
	return s.at(i)
}

// add appends a step to a message. If the shard is full, it drops the step and marks the message as
// truncated.
func (s *shard) add(first *step, st step) {
	i := s.alloc()
	if i == 0 {
		first.marks |= truncated
		return
	}
	st.link = first.link
	first.link = i
	*s.at(i) = st
}

// hasDelivery reports whether the message has a delivery that was received at the given time.
func (s *shard) hasDelivery(first *step, at time.Duration) bool {
	for i := first.link; i != 0; i = s.at(i).link {
		if st := s.at(i); st.kind == delivered && st.since == at {
			return true
		}
	}
	return false
}

// steps returns a message's steps in the order in which they were recorded.
func (s *shard) steps(first *step) []step {
	count := 1
	for i := first.link; i != 0; i = s.at(i).link {
		count++
	}
	out := make([]step, count)
	out[0] = *first
	for i := first.link; i != 0; i = s.at(i).link {
		count--
		out[count] = *s.at(i)
	}
	return out
}

// forget removes a message and frees its steps.
func (s *shard) forget(seq int64) {
	first := s.open[seq]
	last := first
	for s.at(last).link != 0 {
		last = s.at(last).link
	}
	s.at(last).link = s.free
	s.free = first
	delete(s.open, seq)
}
