package kafka

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
)

// loans is all that a member of a share group has: records that brokers have lent it, and what they have not heard of them yet. It knows neither a client
// nor a clock.
type loans struct {
	prefetch int
	limit    int64 // returns beyond which a message is parked; topology.Unlimited for none

	open    broker.Unsettled[*loan] // that the worker has
	all     map[*loan]struct{}      // that are not settled, also those that are being copied, or wait for the worker
	again   []*loan                 // that wait for the worker here, since they could not be copied
	settled []*loan                 // of which the brokers have not heard
	telling []*loan                 // of which they are hearing
}

// loan is a record that a broker gives to nobody else until it is settled, or its lock ends.
type loan struct {
	partition int32
	offset    int64
	given     int // how often the broker has given it out, this time too
	returns   int // how often the message has come back in all
	message   *broker.Delivery
	how       fate // as it was settled
	parks     bool // a copy of it belongs in the parking queue
	stuck     bool // it could not be parked, and is not yet
	due       time.Time
}

// fate is what a broker is told of a record, in the protocol's numbers.
type fate int8

const (
	missing fate = iota // it is not there, as after compaction
	accept
	release // for anybody, at once
	reject  // for nobody any more
	renew   // its lock begins anew
)

const (
	// givenMost is how often a broker gives a record out before it throws it away. More than that is allowed to no group, unless the cluster says so.
	givenMost = 10
	// givenEnough is how often it may, so that it never comes to that: then the message begins anew as a copy. What is left is for consumers that die.
	givenEnough = givenMost / 2
)

func newLoans(prefetch int, limit int64) *loans {
	return &loans{prefetch: prefetch, limit: limit, all: map[*loan]struct{}{}}
}

// room returns how many more the worker may have.
func (h *loans) room() int { return max(0, h.prefetch-h.open.Len()) }

// held returns how many records of a partition its broker takes for lent.
func (h *loans) held(partition int32) (n int64) {
	for l := range h.all {
		if l.partition == partition {
			n++
		}
	}
	for _, l := range slices.Concat(h.settled, h.telling) {
		if l.partition == partition {
			n++
		}
	}
	return n
}

// take notes what has come, and gives it out. Returned apart are those that have to be copied: to parking, or to begin anew.
func (h *loans) take(came []*loan, now time.Time) (all []*broker.Delivery, copies []*loan) {
	for _, l := range came {
		h.all[l] = struct{}{}
		switch {
		case l.message == nil:
			h.settle(l, missing)
		case h.limit != topology.Unlimited && int64(l.returns) > h.limit:
			l.parks = true
			copies = append(copies, l)
		case l.given > givenEnough:
			copies = append(copies, l)
		default:
			d := broker.NewDelivery()
			*d = *l.message
			d.Tag, d.ReceivedAt, d.DeliveryCount, d.Redelivered = h.open.Add(l), now, l.returns, l.returns > 0
			all = append(all, d)
		}
	}
	return all, copies
}

// waiting takes out those that are due again, as far as there is room.
func (h *loans) waiting(now time.Time) (due []*loan) {
	h.again = slices.DeleteFunc(h.again, func(l *loan) bool {
		ready := len(due) < h.room() && !l.due.After(now)
		if ready {
			due = append(due, l)
		}
		return ready
	})
	return due
}

// keep has a record wait that could not be copied. The brokers do not hear of it: they would soon have given it out too often.
func (h *loans) keep(l *loan, due time.Time) {
	l.due = due
	if l.parks {
		l.parks, l.stuck, l.returns = false, true, l.returns+1
	}
	h.again = append(h.again, l)
}

// settle notes what the brokers are to hear of a record.
func (h *loans) settle(l *loan, how fate) {
	if _, is := h.all[l]; !is { // its copy was done when everything had been given back
		return
	}
	l.how, l.message = how, nil
	delete(h.all, l)
	h.settled = append(h.settled, l)
}

// releaseAll settles everything that is left.
func (h *loans) releaseAll() {
	h.open.Take(^uint64(0), true)
	for l := range h.all {
		h.settle(l, release)
	}
	h.again = nil
}

// tell takes out what one broker is to hear, which leads some of the partitions.
func (h *loans) tell(leads func(partition int32) bool) (all []*loan) {
	h.settled = slices.DeleteFunc(h.settled, func(l *loan) bool {
		its := leads(l.partition)
		if its {
			all = append(all, l)
		}
		return its
	})
	h.telling = slices.Clone(all) // which the caller sorts
	return all
}

// renewals returns answers that renew every lock of some partitions.
func (h *loans) renewals(leads func(partition int32) bool) (all []*loan) {
	for l := range h.all {
		if leads(l.partition) {
			all = append(all, &loan{partition: l.partition, offset: l.offset, how: renew})
		}
	}
	return all
}

// stuckOnes returns how many could not be parked.
func (h *loans) stuckOnes() (n int64) {
	for l := range h.all {
		if l.stuck {
			n++
		}
	}
	return n
}

// batches writes answers as the protocol has them: by partition, in the order of their offsets, and neighbours together.
func batches(all []*loan) map[int32][]kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch {
	slices.SortFunc(all, func(a, b *loan) int { return cmp.Compare(a.offset, b.offset) })
	by := map[int32][]kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{}
	for _, l := range all {
		its := by[l.partition]
		if last := len(its) - 1; last >= 0 && its[last].LastOffset == l.offset-1 && its[last].AcknowledgeTypes[0] == int8(l.how) {
			its[last].LastOffset = l.offset
			continue
		}
		one := kmsg.NewShareFetchRequestTopicPartitionAcknowledgementBatch()
		one.FirstOffset, one.LastOffset, one.AcknowledgeTypes = l.offset, l.offset, []int8{int8(l.how)}
		by[l.partition] = append(its, one)
	}
	return by
}
