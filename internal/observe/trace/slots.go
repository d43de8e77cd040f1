package trace

import (
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// slot is the fast path, for messages that are published once and handled once, as nearly all are.
// It has its own lock and fills exactly one cache line: a message's events come from several CPUs,
// and moving a line between them is most of the cost of recording a step. A message is evicted to
// its shard if anything else happens to it, or if it is still open when another message needs the
// slot.
type slot struct {
	mu sync.Mutex
	slotData
}

// slotData is the state of a slot's latest message. open is true until that message ends or is
// evicted. settled is the time at which the outcome of its publish was known. A time of 0 means not
// recorded yet.
type slotData struct {
	nextTurn                     uint32 // turn (seq / numSlots) of the next message to use the slot
	open                         bool
	marks                        marks
	outcome                      broker.Outcome
	result                       event.Result
	due, sent, settled           time.Duration
	delivered, started, finished time.Duration
}

// The slots take half a megabyte, and outnumber the open messages as long as the workers keep up.
const (
	slotBits = 13
	numSlots = 1 << slotBits
)

// slotTable is indexed by sequence number modulo numSlots.
type slotTable [numSlots]slot

// setDue records the message's due time.
func (d *slotData) setDue(at time.Duration, isWarmup bool) {
	d.due = at
	if isWarmup {
		d.marks |= warmup
	}
}

// publishStep returns the step of the message's publish.
func (d *slotData) publishStep() step {
	return step{kind: published, since: d.due, from: d.sent, to: d.settled, detail: uint8(d.outcome), marks: d.marks}
}

// deliveryStep returns the step of its delivery.
func (d *slotData) deliveryStep() step {
	return step{kind: delivered, since: d.delivered, from: d.started, to: d.finished, detail: uint8(d.result), attempt: 1}
}

// steps returns the steps recorded so far.
func (d *slotData) steps() []step {
	if d.finished == 0 {
		return []step{d.publishStep()}
	}
	return []step{d.publishStep(), d.deliveryStep()}
}

// sojourn returns the time from the message's due time until its handler finished. It returns 0 if
// the message was neither applied nor refused, or is part of the warm-up.
func (d *slotData) sojourn() time.Duration {
	if d.marks&warmup != 0 || !tookEffect(d.result) {
		return 0
	}
	return d.finished - d.due
}

func tookEffect(r event.Result) bool { return r == event.Applied || r == event.Refused }

// seqOf returns the sequence number of the message that has the given turn in the slot at index.
func seqOf(turn uint32, index int64) int64 { return int64(turn)<<slotBits | index }

// lockSlot locks and returns the slot of an open message, or returns nil if the message is not in a
// slot.
//
// Messages whose sequence numbers are equal modulo numSlots take turns in a slot, and each claims
// it with its first event. A claim can skip the turns of earlier messages that have had no event
// yet. Those get an empty entry in their shards, so that their events are still recorded. Skipped
// messages that are sampled get none, because Arrived creates their entries.
func (r *Recorder) lockSlot(seq int64) *slot {
	if seq < 0 || seq >= maxMessages {
		return nil
	}
	index := seq & (numSlots - 1)
	turn := uint32(seq >> slotBits)
	sl := &r.slots[index]
	sl.mu.Lock()
	for sl.nextTurn <= turn {
		if sl.open {
			r.evict(sl, index)
		}
		// A skipped message is opened only so that the next iteration evicts it to its shard.
		open := sl.nextTurn == turn || !r.sampled(seqOf(sl.nextTurn, index))
		sl.slotData = slotData{nextTurn: sl.nextTurn + 1, open: open}
	}
	if sl.nextTurn != turn+1 || !sl.open { // a later message has the slot, or this one has ended or was evicted
		sl.mu.Unlock()
		return nil
	}
	return sl
}

// maxMessages is the maximum number of messages in a run, as in the ledger. Higher sequence numbers
// cannot belong to this run.
const maxMessages = 1 << 30

// evict moves the message in a slot to its shard. The caller holds the slot's lock.
func (r *Recorder) evict(sl *slot, index int64) {
	sl.open = false
	seq := seqOf(sl.nextTurn-1, index)
	s := r.shard(seq)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch first := s.begin(seq, sl.publishStep()); {
	case first == nil:
		r.dropped.Add(1)
	case sl.finished != 0:
		s.add(first, sl.deliveryStep())
	}
}

// evictAll moves every open message to its shard.
func (r *Recorder) evictAll() {
	for i := range r.slots {
		sl := &r.slots[i]
		sl.mu.Lock()
		if sl.open {
			r.evict(sl, int64(i))
		}
		sl.mu.Unlock()
	}
}
