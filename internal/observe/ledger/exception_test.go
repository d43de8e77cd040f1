package ledger_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
)

func confirmedLedger(tiers []string, messages int64) *ledger.Ledger {
	l := ledger.New(tiers, 0, 0)
	for seq := range messages {
		l.Arrived(event.Arrival{Seq: seq})
		l.Settled(event.Settled{Seq: seq, Outcome: broker.Confirmed, Final: true})
	}
	return l
}

func TestExceptions(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		audit  func(*ledger.Truth)
		absent ledger.Problem
	}{
		"every place was read":          {func(*ledger.Truth) {}, ledger.Lost},
		"a place is unreadable":         {func(t *ledger.Truth) { t.Inconclusive("a stream") }, ledger.NotAudited},
		"the broker may keep it":        {func(t *ledger.Truth) { t.Unreadable(1) }, ledger.NotAudited},
		"a running service has parked":  {func(t *ledger.Truth) { t.Unread(1, 0) }, ledger.Parked},
		"a running service is not done": {func(t *ledger.Truth) { t.Unread(0, 1) }, ledger.Stuck},
	} {
		l := confirmedLedger(nil, 7)
		truth := ledger.NewTruth(l.Span())
		truth.Effects(0, 1, 0)
		truth.Effects(1, 2, 0)
		truth.StoredIn("work", 1, ledger.InWork)
		truth.Claimed(2)
		truth.StoredIn("work", 2, ledger.InWork)
		truth.StoredIn("delay", 3, ledger.InTier)
		truth.StoredIn("delay", 4, ledger.InTier)
		truth.StoredIn("errors", 4, ledger.InParking)
		truth.StoredIn("errors", 4, ledger.InParking)
		truth.Effects(5, 0, 1)
		truth.QueuesRead()
		tt.audit(truth)
		a := l.Account(truth)
		want := []ledger.Exception{
			{Seq: 1, Problems: ledger.Duplicated | ledger.Unacked, Queues: []string{"work"}},
			{Seq: 2, Problems: ledger.WithoutEffect | ledger.Stuck, Queues: []string{"work"}},
			{Seq: 3, Problems: ledger.Stuck, Queues: []string{"delay"}},
			{Seq: 4, Problems: ledger.Parked, Queues: []string{"delay", "errors"}},
			{Seq: 6, Problems: tt.absent},
		}
		if got := slices.Collect(l.Exceptions(truth, a)); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: exceptions %+v, want %+v", name, got, want)
		}
		queues := []ledger.QueueCount{{Name: "delay", Role: ledger.InTier, Messages: 1}, {Name: "errors", Role: ledger.InParking, Messages: 1}, {Name: "work", Role: ledger.InWork, Messages: 1}}
		if !slices.Equal(a.Queues, queues) {
			t.Errorf("%s: queues %+v, want %+v", name, a.Queues, queues)
		}
	}
}

func TestView_manyTiers(t *testing.T) {
	t.Parallel()
	var tiers []string
	for i := range 300 {
		tiers = append(tiers, fmt.Sprint(i))
	}
	l := confirmedLedger(tiers, 1)
	l.Delivered(event.Delivered{Attempt: 1})
	l.Retried(event.Retried{Attempt: 1, Tier: "299", At: time.Second, Delay: time.Hour})
	if v := l.View(3 * time.Second); v.InTier["299"] != 1 || v.Tiers["299"] != 2*time.Second || v.RetryDebt != 1 {
		t.Errorf("%d in the last tier for %v, and %d in all; want 1 for 2s", v.InTier["299"], v.Tiers["299"], v.RetryDebt)
	}
}

// A service that misses the response to its commit retries a message that it has applied and acked.
func TestAccount_retryCopyOfHandledMessageIsNotUnacked(t *testing.T) {
	t.Parallel()
	l := confirmedLedger(nil, 2)
	truth := ledger.NewTruth(l.Span())
	for seq, place := range []ledger.Place{ledger.InWork, ledger.InTier} {
		truth.Effects(int64(seq), 1, 0)
		truth.Stored(int64(seq), place)
	}
	if a := l.Account(truth); a.Unacked != 1 || a.Overlaps != 2 {
		t.Errorf("%d unacked of %d overlaps, want 1 of 2", a.Unacked, a.Overlaps)
	}
}
