package validate_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// A fate is what really became of a message.
type fate int

const (
	fateApplied fate = iota
	fateSwallowed
	fateDropped
	fateDeadLettered
	fateGivenUp
	fateQueued
	numFates
)

// A sight is how a run can learn of drops.
type sight int

const (
	seesDeliveries sight = iota
	seesCount
	seesSetting
	seesNothing
	numSights
)

type overloadedRun []fate

func (fates overloadedRun) count(f fate) (n int64) {
	for _, other := range fates {
		if other == f {
			n++
		}
	}
	return n
}

func (fates overloadedRun) account(s sight, checksEffects bool) account.Account {
	n := int64(len(fates))
	truth := account.NewTruth(n)
	if !checksEffects {
		truth.Unchecked()
	}
	for i, f := range fates {
		switch seq := int64(i); {
		case f == fateApplied && checksEffects:
			truth.Effects(seq, 1, 0)
		case f == fateDeadLettered:
			truth.StoredIn("dead", seq, account.InParking)
		case f == fateGivenUp:
			truth.GivenUpIn("work", seq, account.InWork)
		case f == fateQueued:
			truth.StoredIn("work", seq, account.InWork)
		}
	}
	log := account.Log{Offered: n, Publishes: n, Entry: func(int64) account.Entry { return account.Entry{Offered: true, Outcome: broker.Confirmed} }}
	e := validate.DropEvidence{Messages: log, OnlyRoute: true, Publishes: n, Elapsed: time.Minute, Rate: 1, PeakQueued: n}
	if s != seesNothing {
		e.Limits = &broker.Limits{Drops: []broker.Drop{{Setting: "limit", Messages: 2}}}
	}
	if s == seesCount {
		e.Limits.Removed = &broker.Removed{Unacked: fates.count(fateDropped), Of: n}
	}
	if s == seesDeliveries {
		e.GivenBack = func(seq int64) bool { return fates[seq] == fateDropped && seq%3 == 0 }
		e.Undelivered = func(seq int64) bool {
			return slices.Contains([]fate{fateDropped, fateDeadLettered, fateQueued}, fates[seq]) && !e.GivenBack(seq)
		}
	}
	e.Mark(truth)
	return log.Account(truth)
}

func TestDropEvidence_countsDropsExactlyOrNotAtAll(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 120))
	for range 2000 {
		fates := make(overloadedRun, 20+random.IntN(20))
		kinds := []fate{fateApplied, fate(random.IntN(int(numFates))), fate(random.IntN(int(numFates)))}
		for i := range fates {
			fates[i] = kinds[random.IntN(len(kinds))]
		}
		s, checksEffects := sight(random.IntN(int(numSights))), random.IntN(2) == 0
		a := fates.account(s, checksEffects)
		dropped := fates.count(fateDropped)
		var wantLost, wantParked int64
		if s <= seesCount {
			wantLost = dropped
		}
		if s == seesDeliveries {
			wantParked = fates.count(fateDeadLettered)
		}
		hidesDrop := dropped > 0 && a.Drops.Setting == ""
		blamesWrongly := a.Lost > dropped+fates.count(fateSwallowed)
		if a.Drops.Lost != wantLost || a.Drops.Parked != wantParked || hidesDrop || blamesWrongly || a.Balance() != nil ||
			a.GivenUp != fates.count(fateGivenUp) || a.Queued != fates.count(fateQueued) {
			t.Fatalf("fates %v, sight %d, effects %v: %+v", fates, s, checksEffects, a)
		}
	}
}

func TestDrillExpect_allowsOnlyDrops(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		fates overloadedRun
		fails bool
	}{
		{overloadedRun{fateApplied, fateDropped, fateDropped}, false},
		{overloadedRun{fateApplied, fateDropped, fateSwallowed}, true},
		{overloadedRun{fateApplied, fateApplied, fateSwallowed}, true},
		{overloadedRun{fateDropped, fateDropped, fateDropped}, true},
	} {
		a := tt.fates.account(seesDeliveries, true)
		if allowed := validate.DrillExpect(profile.Expect{Lost: 2}, &a); a.Lost > allowed.Lost != tt.fails {
			t.Errorf("%v: %d are lost, and %d allowed", tt.fates, a.Lost, allowed.Lost)
		}
	}
}

func TestDrops_areNullIfUnknown(t *testing.T) {
	t.Parallel()
	for s, want := range map[sight]string{
		seesDeliveries: "1 message dropped by limit",
		seesSetting:    "limit may have dropped messages, so only those with an effect count as handled",
	} {
		a := overloadedRun{fateApplied, fateApplied, fateDropped}.account(s, true)
		var res result.Result
		new(validate.Findings).Drops(&a, &profile.Expect{}, true, &res)
		if describe.Drops(&res) != want || (res.Messages.Dropped == nil) != (s == seesSetting) {
			t.Errorf("got %q, want %q", describe.Drops(&res), want)
		}
	}
}
