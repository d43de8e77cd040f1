package kafka

import (
	"slices"
	"sort"
	"time"

	"spillway/internal/broker"
)

// partition tracks a consumer's progress in an assigned partition. Records arrive in offset order
// and finish in any order. The committed offset is that of the first unfinished record; commitMeta
// describes the later ones.
type partition struct {
	topic  string
	number int32

	nextOffset       int64      // offset after the last fetched record; initially the committed offset, or noOffset
	records          []record   // fetched records, from the first unfinished one
	firstUndelivered int        // index of the first undelivered record
	undeliveredBytes int        // body bytes of the undelivered records
	requeued         []int64    // sorted offsets awaiting redelivery
	deliveredUpTo    int64      // records before this offset have been delivered, by any member
	inherited        commitMeta // the previous owner's metadata on records not yet fetched

	changeCount, changeCountAtCommit int  // change count, and its value at the last commit; a commit is due while they differ
	revoking                         bool // moving to another member; no more deliveries
	dropped                          bool // no longer assigned; settling has no effect
	paused                           bool // fetching is paused
}

// noOffset is lower than any offset.
const noOffset = -1

// record is a fetched record and its delivery state.
type record struct {
	offset       int64
	state        state
	redeliveries int       // how often the record was delivered before
	due          time.Time // earliest delivery; zero means immediately
	stuck        bool      // parking failed and has not succeeded since
	message      *broker.Delivery
}

type state uint8

const (
	waiting state = iota // waiting for delivery
	held                 // delivered to the worker and not settled
	parking              // being copied to the parking queue
	done
)

// add buffers a fetched record, ignoring one that was fetched before.
func (p *partition) add(offset int64, due time.Time, m *broker.Delivery) {
	if offset < p.nextOffset {
		return
	}
	p.nextOffset = offset + 1
	finished, redeliveries := p.inherited.lookup(offset)
	r := record{offset: offset, redeliveries: redeliveries, due: due, message: m}
	if finished {
		r.state, r.message = done, nil
	} else {
		p.undeliveredBytes += len(m.Body)
	}
	p.records = append(p.records, r)
	p.trim()
}

// trim drops the leading finished records.
func (p *partition) trim() {
	n := 0
	for n < len(p.records) && p.records[n].state == done {
		n++
	}
	if n > 0 {
		p.records, p.firstUndelivered = p.records[n:], max(0, p.firstUndelivered-n)
		p.changeCount++
	}
}

// recordAt returns the record at an offset, or nil if it is absent or finished.
func (p *partition) recordAt(offset int64) *record {
	i := sort.Search(len(p.records), func(i int) bool { return p.records[i].offset >= offset })
	if i == len(p.records) || p.records[i].offset != offset || p.records[i].state == done {
		return nil
	}
	return &p.records[i]
}

// takeDue takes the first due record, redeliveries first, or returns nil. The pointer is valid until
// the next add.
func (p *partition) takeDue(now time.Time) *record {
	if p.revoking {
		return nil
	}
	for i, offset := range p.requeued {
		if r := p.recordAt(offset); !r.due.After(now) {
			p.requeued = slices.Delete(p.requeued, i, i+1)
			return r
		}
	}
	r := p.peekUndelivered()
	if r == nil || r.due.After(now) { // later records are due later
		return nil
	}
	p.firstUndelivered, p.undeliveredBytes = p.firstUndelivered+1, p.undeliveredBytes-len(r.message.Body)
	p.deliveredUpTo, p.changeCount = max(p.deliveredUpTo, r.offset+1), p.changeCount+1
	return r
}

// peekUndelivered returns the first undelivered record, or nil.
func (p *partition) peekUndelivered() *record {
	for p.firstUndelivered < len(p.records) && p.records[p.firstUndelivered].state == done { // finished by the previous owner
		p.firstUndelivered++
	}
	if p.firstUndelivered == len(p.records) {
		return nil
	}
	return &p.records[p.firstUndelivered]
}

func (p *partition) finish(offset int64) {
	if r := p.recordAt(offset); r != nil {
		r.state, r.message = done, nil
		p.changeCount++
		p.trim()
	}
}

// requeue schedules a record for redelivery at due.
func (p *partition) requeue(offset int64, due time.Time) {
	r := p.recordAt(offset)
	if r == nil {
		return
	}
	r.state, r.redeliveries, r.due = waiting, r.redeliveries+1, due
	i, _ := slices.BinarySearch(p.requeued, offset)
	p.requeued = slices.Insert(p.requeued, i, offset)
	p.changeCount++
}

// requeueStuck requeues a record that could not be parked.
func (p *partition) requeueStuck(offset int64, due time.Time) {
	if r := p.recordAt(offset); r != nil {
		r.stuck = true
	}
	p.requeue(offset, due)
}

// nextDue returns the time at which the next waiting record is due, or false if there is none.
func (p *partition) nextDue() (due time.Time, pending bool) {
	if p.revoking {
		return due, false
	}
	if r := p.peekUndelivered(); r != nil {
		due, pending = r.due, true
	}
	for _, offset := range p.requeued {
		if r := p.recordAt(offset); !pending || r.due.Before(due) {
			due, pending = r.due, true
		}
	}
	return due, pending
}

// buffersAtLeast reports whether the undelivered records reach either limit.
func (p *partition) buffersAtLeast(records, bytes int) bool {
	return len(p.records)-p.firstUndelivered >= records || p.undeliveredBytes >= bytes
}

// scattered returns the offsets of the waiting records that keep the finished ranges apart, if
// there are too many ranges for the commit metadata. Otherwise it returns nil. See compactParking.
func (p *partition) scattered() (offsets []int64) {
	offset, meta := p.position()
	if len(parseCommitMeta(offset, meta.encode(offset)).done) == len(meta.done) {
		return nil
	}
	for i := range p.records {
		if r := &p.records[i]; r.state == waiting && r.offset < meta.done[len(meta.done)-1].from {
			offsets = append(offsets, r.offset)
		}
	}
	return offsets
}

// count returns the number of unfinished records that match.
func (p *partition) count(match func(*record) bool) (n int) {
	for i := range p.records {
		if r := &p.records[i]; r.state != done && match(r) {
			n++
		}
	}
	return n
}

// position returns the offset and metadata to commit.
func (p *partition) position() (offset int64, meta commitMeta) {
	offset = p.nextOffset
	if len(p.records) > 0 {
		offset = p.records[0].offset
	}
	meta.deliveredUpTo = p.deliveredUpTo
	for i := range p.records {
		r := &p.records[i]
		if r.state == done {
			meta.addFinished(span{r.offset, r.offset + 1})
			continue
		}
		times := r.redeliveries
		if r.state == waiting && r.offset < p.deliveredUpTo { // the next owner's commitMeta.lookup adds one for every record before deliveredUpTo
			times--
		}
		if times > 0 {
			meta.requeued = append(meta.requeued, requeueCount{r.offset, times})
		}
	}
	for _, s := range p.inherited.done {
		if s.from = max(s.from, p.nextOffset); s.from < s.to {
			meta.addFinished(s)
		}
	}
	for _, r := range p.inherited.requeued {
		if r.offset >= p.nextOffset {
			meta.requeued = append(meta.requeued, r)
		}
	}
	return offset, meta
}
