package validate

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/validate/account"
)

func TestStored_doubtsOnlyWhatMayAwaitAJob(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	inHandler := Finish{FirstCommit: 1000 * ms, AcksSeen: true, Ack: 1900 * ms, StillOpen: 1800 * ms, At: 1890 * ms}
	byQuickJob := Finish{FirstCommit: 1000 * ms, AcksSeen: true, Ack: 1001 * ms, StillOpen: 1005 * ms, At: 1010 * ms}
	ackedFirst := Finish{FirstCommit: 1000 * ms, AcksSeen: true, Ack: 500 * ms, StillOpen: 1100 * ms, At: 1200 * ms}
	quickFromOutside := Finish{FirstCommit: 1000 * ms, StillOpen: 1002 * ms, At: 1005 * ms}
	slowFromOutside := Finish{FirstCommit: 1000 * ms, At: 2000 * ms}
	for name, row := range map[string]struct {
		usual, rare []Finish
		limit       time.Duration
		doubted     bool
	}{
		"the claim and the effect precede the ack": {usual: []Finish{inHandler}},
		"the ack precedes the claim":               {usual: []Finish{ackedFirst}},
		"a job finishes one message":               {usual: []Finish{inHandler}, rare: []Finish{byQuickJob}, doubted: true},
		"a job, from outside":                      {usual: []Finish{slowFromOutside}, doubted: true},
		"a job within the limit":                   {usual: []Finish{slowFromOutside}, limit: time.Hour, doubted: true},
		"a job beyond the limit":                   {usual: []Finish{slowFromOutside}, limit: time.Minute},
		"a stall, from outside":                    {usual: []Finish{quickFromOutside}, rare: []Finish{slowFromOutside}},
		"nothing was finished":                     {doubted: true},
	} {
		stored := Stored{Unfinished: map[int64]time.Duration{0: time.Minute}}
		for _, f := range slices.Concat(slices.Repeat(row.usual, 20), row.rare) {
			stored.Add(f)
		}
		truth := account.NewTruth(2) // no commit names message 1
		stored.Doubt(truth, row.limit)
		log := account.Log{Offered: 2, Publishes: 2, Entry: func(int64) account.Entry { return account.Entry{Offered: true, Outcome: broker.Confirmed} }}
		a := log.Account(truth)
		want := []account.Problem{account.Lost, account.Lost}
		if row.doubted {
			want[0] = account.NotAudited
		}
		var got []account.Problem
		for e := range log.Exceptions(truth, a) {
			got = append(got, e.Problems)
		}
		if !slices.Equal(got, want) || (a.NotAudited == 1) != row.doubted || a.Balance() != nil {
			t.Errorf("%s: problems %v, want %v; account %+v", name, got, want, a)
		}
	}
}
