package recorder

import "sync"

const (
	// shardCount reduces lock contention between producers and workers. All events of a message go
	// to the same shard, in order.
	shardCount = 16
	// slotCount is the number of messages for which a shard counts events at one time. Messages
	// that are shardCount*slotCount apart share a slot, and the newer event takes it over.
	slotCount = 1024
)

// A message with many events, as in a requeue loop, keeps only its first headLength and its last
// tailLength.
const (
	headLength = 48
	tailLength = 16
)

// shard records the events of every shardCount-th message.
type shard struct {
	spool *spool

	mu     sync.Mutex // guards all below
	closed bool
	block  block
	slots  [slotCount]slot
}

// slot counts the events of a message. Those beyond headLength go to tail instead of the block, so
// a message that loops rapidly takes no space from the others.
type slot struct {
	seq   int64
	count int64
	tail  *[tailLength]entry // a ring, allocated for the first message that needs it
}

func (s *shard) record(seq int64, e *entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return
	}
	if e.kind == due || e.kind == confirmed { // these times are columns of the message list, so they are never omitted
		s.append(seq, e)
		return
	}
	slot := &s.slots[seq/shardCount%slotCount]
	if slot.seq != seq {
		slot.flush(s.append)
		slot.seq = seq
		slot.count = 0
	}
	slot.count++
	if slot.count <= headLength {
		s.append(seq, e)
		return
	}
	if slot.tail == nil {
		slot.tail = new([tailLength]entry)
	}
	slot.tail[slot.count%tailLength] = *e
}

// flush emits the entries in the tail, preceded by an entry that counts the overwritten ones.
func (s *slot) flush(to func(seq int64, e *entry)) {
	overwritten := max(0, s.count-headLength-tailLength)
	if overwritten > 0 {
		to(s.seq, &entry{kind: omitted, number: overwritten})
	}
	for i := headLength + overwritten + 1; i <= s.count; i++ { // events are numbered from 1
		to(s.seq, &s.tail[i%tailLength])
	}
}

func (s *shard) append(seq int64, e *entry) {
	if s.block.data == nil {
		s.block.data = s.spool.buffer()
	}
	s.block.append(seq, e)
	if s.block.full() {
		s.spool.submit(chunk{data: s.block.data, minSeq: s.block.minSeq, maxSeq: s.block.maxSeq})
		s.block = block{}
	}
}

func (s *shard) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
}

// scan visits the entries that a closed shard has not passed to the spool.
func (s *shard) scan(visit func(seq int64, e *entry)) error {
	err := decode(s.block.data, visit)
	for i := range s.slots {
		s.slots[i].flush(visit)
	}
	return err
}
