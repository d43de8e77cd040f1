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
	"spillway/internal/validate/account"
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
		audit  func(*account.Truth)
		absent account.Problem
	}{
		"every place was read":          {func(*account.Truth) {}, account.Lost},
		"a place is unreadable":         {func(t *account.Truth) { t.Inconclusive("a stream") }, account.NotAudited},
		"the broker may keep it":        {func(t *account.Truth) { t.Unreadable(1) }, account.NotAudited},
		"a running service has parked":  {func(t *account.Truth) { t.Unread(1, 0) }, account.Parked},
		"a running service is not done": {func(t *account.Truth) { t.Unread(0, 1) }, account.Stuck},
	} {
		l := confirmedLedger(nil, 7)
		truth := account.NewTruth(l.Span())
		truth.Effects(0, 1, 0)
		truth.Effects(1, 2, 0)
		truth.StoredIn("work", 1, account.InWork)
		truth.Claimed(2)
		truth.StoredIn("work", 2, account.InWork)
		truth.StoredIn("delay", 3, account.InTier)
		truth.StoredIn("delay", 4, account.InTier)
		truth.StoredIn("errors", 4, account.InParking)
		truth.StoredIn("errors", 4, account.InParking)
		truth.Effects(5, 0, 1)
		truth.QueuesRead()
		tt.audit(truth)
		a := l.Account(truth)
		want := []account.Exception{
			{Seq: 1, Problems: account.Duplicated | account.Unacked, Queues: []string{"work"}},
			{Seq: 2, Problems: account.WithoutEffect | account.Stuck, Queues: []string{"work"}},
			{Seq: 3, Problems: account.Stuck, Queues: []string{"delay"}},
			{Seq: 4, Problems: account.Parked, Queues: []string{"delay", "errors"}},
			{Seq: 6, Problems: tt.absent},
		}
		if got := slices.Collect(l.Exceptions(truth, a)); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: exceptions %+v, want %+v", name, got, want)
		}
		queues := []account.QueueCount{{Name: "delay", Role: account.InTier, Messages: 1}, {Name: "errors", Role: account.InParking, Messages: 1}, {Name: "work", Role: account.InWork, Messages: 1}}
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
	truth := account.NewTruth(l.Span())
	for seq, place := range []account.Place{account.InWork, account.InTier} {
		truth.Effects(int64(seq), 1, 0)
		truth.Stored(int64(seq), place)
	}
	if a := l.Account(truth); a.Unacked != 1 || a.Overlaps != 2 {
		t.Errorf("%d unacked of %d overlaps, want 1 of 2", a.Unacked, a.Overlaps)
	}
}
