package kafka

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
)

// lentOnce returns a record that the broker has given out so often.
func lentOnce(offset int64, given, returns int) *loan {
	return &loan{offset: offset, given: given, returns: returns, message: &broker.Delivery{}}
}

func TestAWorkerHasNoMoreThanItsPrefetchAndIsToldOfEveryReturn(t *testing.T) {
	t.Parallel()
	h, now := newLoans(3, topology.Unlimited), time.Now()
	all, copies := h.take([]*loan{lentOnce(1, 1, 0), lentOnce(2, 3, 2)}, now)
	if len(all) != 2 || len(copies) != 0 || h.room() != 1 || all[0].Redelivered || all[1].DeliveryCount != 2 || !all[1].Redelivered {
		t.Errorf("given were %+v and %+v, with room for %d", all[0], all[1], h.room())
	}
	for _, l := range h.open.Take(all[0].Tag, false) {
		h.settle(l, accept)
	}
	if h.room() != 2 || h.held(0) != 2 {
		t.Errorf("after an ack there is room for %d, and the broker takes %d for lent", h.room(), h.held(0))
	}
	if told := h.tell(func(int32) bool { return true }); len(told) != 1 || told[0].how != accept || h.held(0) != 2 {
		t.Errorf("told are %+v", told)
	}
}

func TestAMessageThatCameBackTooOftenIsCopiedBeforeTheBrokerThrowsItAway(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		limit  int64
		loan   *loan
		copied bool
		parks  bool
	}{
		"at the limit":                              {3, lentOnce(1, 4, 3), false, false},
		"beyond it":                                 {3, lentOnce(1, 5, 4), true, true},
		"often given out, and no limit":             {topology.Unlimited, lentOnce(1, givenEnough, givenEnough-1), false, false},
		"once more":                                 {topology.Unlimited, lentOnce(1, givenEnough+1, givenEnough), true, false},
		"a copy that came back often before":        {topology.Unlimited, lentOnce(1, 1, 40), false, false},
		"a copy that came back too often before":    {39, lentOnce(1, 1, 40), true, true},
		"beyond the limit, and often given out too": {givenEnough - 1, lentOnce(1, givenEnough+1, givenEnough), true, true},
	} {
		h := newLoans(10, row.limit)
		all, copies := h.take([]*loan{row.loan}, time.Now())
		if len(copies) == 1 != row.copied || len(all) == 1 == row.copied || row.loan.parks != row.parks {
			t.Errorf("%s: %d are given, %d copied; to parking: %v", name, len(all), len(copies), row.loan.parks)
		}
	}
}

func TestWhatCannotBeParkedComesAgainAndIsCountedOnce(t *testing.T) {
	t.Parallel()
	h, now := newLoans(1, topology.Unlimited), time.Now()
	l := lentOnce(1, 1, 0)
	for returns := range 3 {
		all, _ := h.take([]*loan{l}, now)
		if len(all) != 1 || all[0].DeliveryCount != returns || len(h.waiting(now)) != 0 {
			t.Fatalf("after %d returns %d are given", returns, len(all))
		}
		h.open.Take(all[0].Tag, false)
		l.parks = true
		h.keep(l, now.Add(time.Second))
		if h.stuckOnes() != 1 || h.held(0) != 1 || len(h.waiting(now)) != 0 {
			t.Errorf("%d are stuck", h.stuckOnes())
		}
		now = now.Add(time.Second)
		if due := h.waiting(now); len(due) != 1 || due[0] != l {
			t.Fatalf("due are %v", due)
		}
	}
	h.settle(l, reject)
	if h.stuckOnes() != 0 {
		t.Error("what is parked is stuck")
	}
}

func TestABrokerHearsOfItsOwnPartitionsInTheOrderOfOffsets(t *testing.T) {
	t.Parallel()
	h := newLoans(20, topology.Unlimited)
	for _, one := range []struct {
		partition int32
		offset    int64
		how       fate
	}{{0, 7, accept}, {0, 3, accept}, {1, 4, accept}, {0, 4, accept}, {0, 5, release}, {2, 1, accept}, {0, 6, accept}} {
		l := &loan{partition: one.partition, offset: one.offset}
		h.all[l] = struct{}{}
		h.settle(l, one.how)
	}
	kept := &loan{partition: 1, offset: 9}
	h.all[kept] = struct{}{}
	leads := func(partition int32) bool { return partition < 2 }
	told := batches(append(h.tell(leads), h.renewals(leads)...))
	type span struct {
		first, last int64
		how         int8
	}
	got := map[int32][]span{}
	for partition, its := range told {
		for _, b := range its {
			got[partition] = append(got[partition], span{b.FirstOffset, b.LastOffset, b.AcknowledgeTypes[0]})
		}
	}
	if !slices.Equal(got[0], []span{{3, 4, 1}, {5, 5, 2}, {6, 7, 1}}) || !slices.Equal(got[1], []span{{4, 4, 1}, {9, 9, 4}}) || len(got) != 2 {
		t.Errorf("told is %v", got)
	}
	h.releaseAll()
	if rest := h.tell(func(int32) bool { return true }); len(rest) != 2 || len(h.all) != 0 {
		t.Errorf("%d are left to be told, and %d not settled", len(rest), len(h.all))
	}
}
