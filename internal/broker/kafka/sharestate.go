package kafka

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
)

// shareState holds a share consumer's acquired records and pending acknowledgements. It does no I/O
// and reads no clock.
type shareState struct {
	prefetch      int
	deliveryLimit int64 // redeliveries after which a message is parked, or topology.Unlimited
	gate          broker.PollGate

	open      broker.Unsettled[*acquiredRecord] // held by the worker
	unsettled map[*acquiredRecord]struct{}      // all unsettled records, including those being copied or awaiting redelivery
	retrying  []*acquiredRecord                 // to be redelivered by this consumer after a failed copy
	settled   []*acquiredRecord                 // acknowledgement not yet sent
	inFlight  []*acquiredRecord                 // acknowledgement in flight
}

// acquiredRecord is a record that is locked for this consumer until it is acknowledged or the lock
// expires.
type acquiredRecord struct {
	partition     int32
	offset        int64
	deliveryCount int // the broker's delivery count, including this delivery
	redeliveries  int // earlier deliveries, including those of records that this one is a copy of
	message       *broker.Delivery
	ack           ackType // set when settled
	toParking     bool    // to be copied to the parking queue
	stuck         bool    // parking failed and has not succeeded since
	due           time.Time
}

// ackType is an acknowledge type of the share group protocol (KIP-932).
type ackType int8

const (
	ackGap ackType = iota // no record at this offset, as after compaction
	ackAccept
	ackRelease // available for redelivery immediately
	ackReject  // never delivered again
	ackRenew   // extends the acquisition lock
)

const (
	// maxDeliveryCount is the group's share.delivery.count.limit, at which the broker archives a
	// record. Clusters allow no higher value by default.
	maxDeliveryCount = 10
	// copyAfterDeliveries is the delivery count above which a record is replaced by a fresh copy,
	// so that it never reaches maxDeliveryCount. The margin allows for consumers that die before
	// they make the copy.
	copyAfterDeliveries = maxDeliveryCount / 2
)

func newShareState(prefetch int, limit int64) *shareState {
	return &shareState{prefetch: prefetch, deliveryLimit: limit, unsettled: map[*acquiredRecord]struct{}{}}
}

// capacity returns how many more deliveries the prefetch limit allows.
func (s *shareState) capacity() int {
	if !s.gate.IsOpen() {
		return 0
	}
	return max(0, s.prefetch-s.open.Len())
}

// held returns the number of a partition's records that the broker still considers acquired.
func (s *shareState) held(partition int32) (n int64) {
	for r := range s.unsettled {
		if r.partition == partition {
			n++
		}
	}
	for _, r := range slices.Concat(s.settled, s.inFlight) {
		if r.partition == partition {
			n++
		}
	}
	return n
}

// accept registers acquired records and returns them as deliveries. copies holds those that must
// instead be copied, to the parking queue or to reset their delivery count.
func (s *shareState) accept(acquired []*acquiredRecord, now time.Time) (deliveries []*broker.Delivery, copies []*acquiredRecord) {
	for _, r := range acquired {
		s.unsettled[r] = struct{}{}
		switch {
		case r.message == nil:
			s.settle(r, ackGap)
		case s.deliveryLimit != topology.Unlimited && int64(r.redeliveries) > s.deliveryLimit:
			r.toParking = true
			copies = append(copies, r)
		case r.deliveryCount > copyAfterDeliveries:
			copies = append(copies, r)
		default:
			d := broker.NewDelivery()
			*d = *r.message
			d.Tag, d.ReceivedAt, d.DeliveryCount, d.Redelivered = s.open.Add(r), now, r.redeliveries, r.redeliveries > 0
			deliveries = append(deliveries, d)
		}
	}
	return deliveries, copies
}

// takeDue removes and returns the records due for local redelivery, up to the capacity.
func (s *shareState) takeDue(now time.Time) (due []*acquiredRecord) {
	s.retrying = slices.DeleteFunc(s.retrying, func(r *acquiredRecord) bool {
		ready := len(due) < s.capacity() && !r.due.After(now)
		if ready {
			due = append(due, r)
		}
		return ready
	})
	return due
}

// retryLater keeps a record whose copy failed, so that this consumer tries it again at due.
// Releasing it to the broker instead would soon exhaust its delivery count.
func (s *shareState) retryLater(r *acquiredRecord, due time.Time) {
	r.due = due
	if r.toParking {
		r.toParking, r.stuck, r.redeliveries = false, true, r.redeliveries+1
	}
	s.retrying = append(s.retrying, r)
}

// settle queues the acknowledgement of a record.
func (s *shareState) settle(r *acquiredRecord, ack ackType) {
	if _, ok := s.unsettled[r]; !ok { // the copy completed after releaseAll
		return
	}
	r.ack, r.message = ack, nil
	delete(s.unsettled, r)
	s.settled = append(s.settled, r)
}

// releaseAll releases all unsettled records.
func (s *shareState) releaseAll() {
	s.open.Take(^uint64(0), true)
	for r := range s.unsettled {
		s.settle(r, ackRelease)
	}
	s.retrying = nil
}

// takeAcks removes and returns the pending acknowledgements for the partitions that one broker
// leads.
func (s *shareState) takeAcks(leads func(partition int32) bool) (acks []*acquiredRecord) {
	s.settled = slices.DeleteFunc(s.settled, func(r *acquiredRecord) bool {
		match := leads(r.partition)
		if match {
			acks = append(acks, r)
		}
		return match
	})
	s.inFlight = slices.Clone(acks) // a copy, because the caller sorts the result
	return acks
}

// renewals returns a renew acknowledgement for each unsettled record of the partitions that one
// broker leads.
func (s *shareState) renewals(leads func(partition int32) bool) (acks []*acquiredRecord) {
	for r := range s.unsettled {
		if leads(r.partition) {
			acks = append(acks, &acquiredRecord{partition: r.partition, offset: r.offset, ack: ackRenew})
		}
	}
	return acks
}

// countStuck returns the number of records that could not be parked.
func (s *shareState) countStuck() (n int64) {
	for r := range s.unsettled {
		if r.stuck {
			n++
		}
	}
	return n
}

// ackBatches encodes acknowledgements per partition, sorted by offset, and merges adjacent ones of
// the same type.
func ackBatches(acks []*acquiredRecord) map[int32][]kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch {
	slices.SortFunc(acks, func(a, b *acquiredRecord) int { return cmp.Compare(a.offset, b.offset) })
	byPartition := map[int32][]kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{}
	for _, r := range acks {
		items := byPartition[r.partition]
		if last := len(items) - 1; last >= 0 && items[last].LastOffset == r.offset-1 && items[last].AcknowledgeTypes[0] == int8(r.ack) {
			items[last].LastOffset = r.offset
			continue
		}
		batch := kmsg.NewShareFetchRequestTopicPartitionAcknowledgementBatch()
		batch.FirstOffset, batch.LastOffset, batch.AcknowledgeTypes = r.offset, r.offset, []int8{int8(r.ack)}
		byPartition[r.partition] = append(items, batch)
	}
	return byPartition
}
