package kafka

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
)

// newRecord returns an acquired record with the given counts.
func newRecord(offset int64, given, returns int) *acquiredRecord {
	return &acquiredRecord{offset: offset, deliveryCount: given, redeliveries: returns, message: &broker.Delivery{}}
}

func TestShareState_capacityAndDeliveryCount(t *testing.T) {
	t.Parallel()
	h, now := newShareState(3, topology.Unlimited), time.Now()
	all, copies := h.accept([]*acquiredRecord{newRecord(1, 1, 0), newRecord(2, 3, 2)}, now)
	if len(all) != 2 || len(copies) != 0 || h.capacity() != 1 || all[0].Redelivered || all[1].DeliveryCount != 2 || !all[1].Redelivered {
		t.Errorf("delivered %+v and %+v, with a capacity of %d", all[0], all[1], h.capacity())
	}
	for _, l := range h.open.Take(all[0].Tag, false) {
		h.settle(l, ackAccept)
	}
	if h.capacity() != 2 || h.held(0) != 2 {
		t.Errorf("after an ack the capacity is %d and %d records are held", h.capacity(), h.held(0))
	}
	if told := h.takeAcks(func(int32) bool { return true }); len(told) != 1 || told[0].ack != ackAccept || h.held(0) != 2 {
		t.Errorf("acknowledgements are %+v", told)
	}
}

func TestShareState_copiesBeforeDeliveryLimit(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		limit  int64
		loan   *acquiredRecord
		copied bool
		parks  bool
	}{
		"at the limit":                                 {3, newRecord(1, 4, 3), false, false},
		"beyond it":                                    {3, newRecord(1, 5, 4), true, true},
		"high delivery count, no limit":                {topology.Unlimited, newRecord(1, copyAfterDeliveries, copyAfterDeliveries-1), false, false},
		"once more":                                    {topology.Unlimited, newRecord(1, copyAfterDeliveries+1, copyAfterDeliveries), true, false},
		"a copy with many earlier redeliveries":        {topology.Unlimited, newRecord(1, 1, 40), false, false},
		"a copy beyond the limit":                      {39, newRecord(1, 1, 40), true, true},
		"beyond the limit, with a high delivery count": {copyAfterDeliveries - 1, newRecord(1, copyAfterDeliveries+1, copyAfterDeliveries), true, true},
	} {
		h := newShareState(10, row.limit)
		all, copies := h.accept([]*acquiredRecord{row.loan}, time.Now())
		if len(copies) == 1 != row.copied || len(all) == 1 == row.copied || row.loan.toParking != row.parks {
			t.Errorf("%s: %d delivered, %d copied; to parking: %v", name, len(all), len(copies), row.loan.toParking)
		}
	}
}

func TestShareState_redeliversAfterFailedParking(t *testing.T) {
	t.Parallel()
	h, now := newShareState(1, topology.Unlimited), time.Now()
	l := newRecord(1, 1, 0)
	for returns := range 3 {
		all, _ := h.accept([]*acquiredRecord{l}, now)
		if len(all) != 1 || all[0].DeliveryCount != returns || len(h.takeDue(now)) != 0 {
			t.Fatalf("after %d redeliveries, %d were delivered", returns, len(all))
		}
		h.open.Take(all[0].Tag, false)
		l.toParking = true
		h.retryLater(l, now.Add(time.Second))
		if h.countStuck() != 1 || h.held(0) != 1 || len(h.takeDue(now)) != 0 {
			t.Errorf("%d are stuck", h.countStuck())
		}
		now = now.Add(time.Second)
		if due := h.takeDue(now); len(due) != 1 || due[0] != l {
			t.Fatalf("due are %v", due)
		}
	}
	h.settle(l, ackReject)
	if h.countStuck() != 0 {
		t.Error("a parked record counts as stuck")
	}
}

func TestAckBatches(t *testing.T) {
	t.Parallel()
	h := newShareState(20, topology.Unlimited)
	for _, one := range []struct {
		partition int32
		offset    int64
		how       ackType
	}{{0, 7, ackAccept}, {0, 3, ackAccept}, {1, 4, ackAccept}, {0, 4, ackAccept}, {0, 5, ackRelease}, {2, 1, ackAccept}, {0, 6, ackAccept}} {
		l := &acquiredRecord{partition: one.partition, offset: one.offset}
		h.unsettled[l] = struct{}{}
		h.settle(l, one.how)
	}
	kept := &acquiredRecord{partition: 1, offset: 9}
	h.unsettled[kept] = struct{}{}
	leads := func(partition int32) bool { return partition < 2 }
	told := ackBatches(append(h.takeAcks(leads), h.renewals(leads)...))
	type span struct {
		first, last int64
		how         int8
	}
	got := map[int32][]span{}
	for partition, items := range told {
		for _, b := range items {
			got[partition] = append(got[partition], span{b.FirstOffset, b.LastOffset, b.AcknowledgeTypes[0]})
		}
	}
	if !slices.Equal(got[0], []span{{3, 4, 1}, {5, 5, 2}, {6, 7, 1}}) || !slices.Equal(got[1], []span{{4, 4, 1}, {9, 9, 4}}) || len(got) != 2 {
		t.Errorf("batches are %v", got)
	}
	h.releaseAll()
	if rest := h.takeAcks(func(int32) bool { return true }); len(rest) != 2 || len(h.unsettled) != 0 {
		t.Errorf("%d acknowledgements are pending and %d records unsettled", len(rest), len(h.unsettled))
	}
}
