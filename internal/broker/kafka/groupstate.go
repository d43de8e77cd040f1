package kafka

import (
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
)

// groupState holds a consumer's partitions and unsettled deliveries. It does no I/O and reads no
// clock.
type groupState struct {
	prefetch      int
	deliveryLimit int64 // redeliveries after which a message is parked, or topology.Unlimited
	omitMetadata  bool  // commit without metadata
	gate          broker.PollGate

	partitions []*partition
	open       broker.Unsettled[recordRef] // unsettled deliveries, including those from dropped partitions
}

// recordRef identifies the record behind a delivery.
type recordRef struct {
	partition *partition
	offset    int64
}

func newGroupState(prefetch int, limit int64) *groupState {
	return &groupState{prefetch: prefetch, deliveryLimit: limit}
}

// assign starts a partition at its committed offset and metadata.
func (g *groupState) assign(topic string, number int32, offset int64, metadata string) {
	g.drop([]*partition{g.find(topic, number)}) // it may be assigned already, because franz-go fetches the offsets again after an interruption
	meta := parseCommitMeta(offset, metadata)
	g.partitions = append(g.partitions, &partition{topic: topic, number: number, nextOffset: offset, deliveredUpTo: meta.deliveredUpTo, inherited: meta})
}

// find returns a partition, or nil if it is not assigned.
func (g *groupState) find(topic string, number int32) *partition {
	for _, p := range g.partitions {
		if p.number == number && p.topic == topic {
			return p
		}
	}
	return nil
}

// drop removes partitions. Their unsettled deliveries stay open, but settling them has no effect.
func (g *groupState) drop(partitions []*partition) {
	for _, p := range partitions {
		for i := range g.partitions {
			if g.partitions[i] == p {
				p.dropped = true
				g.partitions = append(g.partitions[:i:i], g.partitions[i+1:]...)
				break
			}
		}
	}
}

// takeDue returns the due records as deliveries, up to the prefetch limit. overLimit holds the
// records that exceeded the delivery limit and must be parked.
func (g *groupState) takeDue(now time.Time) (deliveries []*broker.Delivery, overLimit []recordRef) {
	for g.hasCapacity() {
		p, due, pending := g.next()
		if !pending || due.After(now) {
			break
		}
		r := p.takeDue(now)
		ref := recordRef{p, r.offset}
		if g.deliveryLimit != topology.Unlimited && int64(r.redeliveries) > g.deliveryLimit {
			r.state = parking
			overLimit = append(overLimit, ref)
			continue
		}
		r.state = held
		d := broker.NewDelivery()
		*d = *r.message
		d.Tag, d.ReceivedAt, d.DeliveryCount, d.Redelivered = g.open.Add(ref), now, r.redeliveries, r.redeliveries > 0
		deliveries = append(deliveries, d)
	}
	g.gate.Pass(deliveries)
	return deliveries, overLimit
}

// next returns the partition whose record is due first, so that new messages and retries are
// ordered as in a single queue. It returns false if no record is waiting.
func (g *groupState) next() (first *partition, earliest time.Time, pending bool) {
	for _, p := range g.partitions {
		if due, ok := p.nextDue(); ok && (!pending || due.Before(earliest)) {
			first, earliest, pending = p, due, true
		}
	}
	return first, earliest, pending
}

func (g *groupState) hasCapacity() bool { return g.open.Len() < g.prefetch && g.gate.IsOpen() }

// nextDue returns the time at which the next record is due, or false if none is waiting or the
// prefetch limit is reached.
func (g *groupState) nextDue() (due time.Time, pending bool) {
	if g.hasCapacity() {
		_, due, pending = g.next()
	}
	return due, pending
}

// hasUnsettled reports whether any record of the partitions is held by the worker or being parked.
func (g *groupState) hasUnsettled(partitions []*partition) bool {
	for _, p := range partitions {
		if p.count(func(r *record) bool { return r.state != waiting }) > 0 {
			return true
		}
	}
	return false
}

// commit is the offset and metadata to commit for one partition.
type commit struct {
	*partition
	offset      int64
	metadata    string
	changeCount int // partition.changeCount when the commit was built
}

// commits returns a commit for each partition that has changed since its last one.
func (g *groupState) commits() (pending []commit) {
	for _, p := range g.partitions {
		if p.changeCount == p.changeCountAtCommit || p.nextOffset == noOffset {
			continue
		}
		offset, meta := p.position()
		c := commit{partition: p, offset: offset, changeCount: p.changeCount}
		if !g.omitMetadata {
			c.metadata = meta.encode(offset)
		}
		pending = append(pending, c)
	}
	return pending
}

// A partition with this many buffered records or bytes is paused until half of them are delivered.
// During an outage, thousands of retries may be waiting for their delay.
const (
	maxBufferedRecords = 1000
	maxBufferedBytes   = 4 << 20
)

// throttleFetches returns the partitions to pause and those to resume.
func (g *groupState) throttleFetches() (pause, resume map[string][]int32) {
	pause, resume = map[string][]int32{}, map[string][]int32{}
	for _, p := range g.partitions {
		switch {
		case !p.paused && p.buffersAtLeast(maxBufferedRecords, maxBufferedBytes):
			p.paused, pause[p.topic] = true, append(pause[p.topic], p.number)
		case p.paused && !p.buffersAtLeast(maxBufferedRecords/2+1, maxBufferedBytes/2+1):
			p.paused, resume[p.topic] = false, append(resume[p.topic], p.number)
		}
	}
	return pause, resume
}
