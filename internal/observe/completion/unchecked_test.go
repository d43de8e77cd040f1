package completion

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/ledger"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// spyLedger records the calls to a ledger.
type spyLedger struct {
	*ledger.Ledger
	counts     ledger.Counts
	left, held []int
}

func (k *spyLedger) Counts() ledger.Counts { return k.counts }

func (k *spyLedger) SetDepths(_ time.Duration, depths ledger.QueueDepths) {
	k.held = append(k.held, depths.Held)
}

func (k *spyLedger) Keep(n int, _ time.Duration) { k.left = append(k.left, n) }

func TestUnchecked_countsDepartures(t *testing.T) {
	t.Parallel()
	k := &spyLedger{Ledger: ledger.New(nil, 0, 0)}
	u := &Unchecked{Ledger: k}
	for _, seen := range []struct {
		at                time.Duration
		confirmed, parked int64
		where             ledger.QueueDepths
	}{
		{time.Second, 5, 0, ledger.QueueDepths{Ready: 2, Held: 1}},
		{2 * time.Second, 10, 0, ledger.QueueDepths{Ready: 2, Held: 1, Tiers: map[string]int{"5s": 4}, Parked: 2}},
		{4 * time.Second, 60, 2, ledger.QueueDepths{Parked: 9}},
		{9 * time.Second, 60, 2, ledger.QueueDepths{}},
		{10 * time.Second, 60, 2, ledger.QueueDepths{}}, // by now the statistics would show an unacked message
	} {
		k.counts = ledger.Counts{Confirmed: seen.confirmed, Parked: seen.parked}
		u.sample(seen.at, &seen.where)
		u.SetDepths(seen.at, seen.where)
	}
	if left, held := []int{3, 7, 0, 0, 0}, []int{1, 1, 1, 1, 0}; !slices.Equal(k.left, left) || !slices.Equal(k.held, held) {
		t.Errorf("left on the path %v, held %v; want %v and %v", k.left, k.held, left, held)
	}
	res := &result.Result{Phases: []result.Phase{{Name: lifecycle.PhaseLoad, StartSeconds: 0.5, EndSeconds: 4.5}}}
	u.Report(&lifecycle.Facts{}, res, &validate.Findings{})
	if r := res.Rates.Settled; r == nil || *r != (58-2)/3.0 {
		t.Errorf("%v messages a second, want 56 in three seconds", r)
	}
	if u.rate(5, 9) != nil {
		t.Error("one look has a rate")
	}
}
