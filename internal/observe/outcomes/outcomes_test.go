package outcomes_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/observe/attribution"
	"spillway/internal/observe/outcomes"
	"spillway/internal/postgres/decoding"
	"spillway/internal/result"
	"spillway/internal/validate/account"
	"spillway/internal/validate/followups"
	"spillway/internal/validate/rows"
)

const messages = 8

var start = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// row is a new row. It names no message if seq is envelope.NoSeq.
type row struct {
	table string
	seq   int64
}

func commit(r *outcomes.Recorder, after time.Duration, inserted ...row) {
	tx := attribution.NewTransaction(attribution.NewNames("run", nil, func() int64 { return messages }, nil))
	for _, x := range inserted {
		id := "none"
		if x.seq != envelope.NoSeq {
			id = envelope.Identity{Run: "run", Seq: x.seq}.MessageID(start)
		}
		tx.Add(&decoding.Change{Table: x.table, New: []decoding.Column{{Name: "id", Type: "text", Value: id}}})
	}
	r.Committed(tx, start.Add(after))
}

// evidence has messages that all took effect, except for the exceptions.
func evidence(exceptions ...account.Exception) *outcomes.Evidence {
	truth := account.NewTruth(messages)
	for seq := range int64(messages) {
		if !slices.ContainsFunc(exceptions, func(x account.Exception) bool { return x.Seq == seq }) {
			truth.Effects(seq, 1, 0)
		}
	}
	return &outcomes.Evidence{
		Offered: messages, Truth: truth, Exceptions: slices.Values(exceptions), IsBad: func(int64) bool { return false },
		HasCommits: true, ByCommits: true, ListsEach: true,
	}
}

func checkOutcomes(t *testing.T, all []result.Outcome, want ...string) {
	t.Helper()
	var got []string
	for _, o := range all {
		got = append(got, fmt.Sprintf("%s %d/%d %s", result.Joined(" ", string(o.Kind), o.Name), o.Messages, o.Of, o.Each))
	}
	if !slices.Equal(got, want) {
		t.Errorf("outcomes\n%q, want\n%q", got, want)
	}
}

func TestCount_leavesOutWhatIsUndecided(t *testing.T) {
	t.Parallel()
	r := outcomes.NewRecorder(rows.Rules{Effects: []string{"invoices.total"}, Ignore: []string{"log"}})
	for _, seq := range []int64{0, 1, 7} {
		commit(r, 0, row{"inbox", seq}, row{"invoices", seq}, row{"accounts", envelope.NoSeq}, row{"log", seq})
	}
	commit(r, 0, row{"inbox", 2})
	e := evidence(account.Exception{Seq: 3, Problems: account.Parked}, account.Exception{Seq: 4, Problems: account.Lost}, account.Exception{Seq: 5, Problems: account.Stuck})
	e.IsBad = func(seq int64) bool { return seq == 6 }
	all := r.Count(e)
	checkOutcomes(t, all, "parked 1/6 00010--0", "vanished 1/6 00001--0", "table invoices 3/6 11000--1", "table accounts 3/6 11000--1", "table inbox 4/6 11100--1")
	if !all[2].Listed || all[3].Listed {
		t.Errorf("only invoices is listed: %+v", all)
	}
}

func TestCount_findsTheMessageThatABatchSkips(t *testing.T) {
	t.Parallel()
	r := outcomes.NewRecorder(rows.Rules{})
	batch := []row{{"batches", messages - 1}}
	for seq := range int64(messages) {
		if batch = append(batch, row{"inbox", seq}); seq != 2 {
			batch = append(batch, row{"invoices", seq})
		}
	}
	commit(r, 0, batch...)
	checkOutcomes(t, r.Count(evidence())[2:], "table batches 8/8 11111111", "table inbox 8/8 11111111", "table invoices 7/8 11011111")
}

func TestRecorder_awaitsAJobAndLeavesItsLastMessagesOpen(t *testing.T) {
	t.Parallel()
	r := outcomes.NewRecorder(rows.Rules{})
	for seq := range int64(messages) {
		commit(r, 0, row{"jobs", seq})
	}
	if at := r.CompleteAt(start, nil); !at.Equal(start) {
		t.Errorf("without a job, it waits until %v", at)
	}
	for seq := range int64(5) {
		commit(r, time.Second, row{"shipments", seq})
	}
	if wait := r.CompleteAt(start, nil).Sub(start); wait != time.Second+result.StallTime {
		t.Errorf("it waits %v for the job's next turn", wait)
	}
	all := r.Count(evidence())
	if checkOutcomes(t, all[3:], "table shipments 5/5 11111---"); all[3].Open != 3 {
		t.Errorf("%d messages are open, want 3", all[3].Open)
	}
	for seq := int64(5); seq < messages; seq++ {
		commit(r, 2*time.Second, row{"shipments", seq})
	}
	if at := r.CompleteAt(start, nil); !at.Equal(start) {
		t.Errorf("after the job, it waits until %v", at)
	}
}

func TestCount_takesNoRetryForAnEvent(t *testing.T) {
	t.Parallel()
	e := evidence()
	e.HasCommits = false
	e.Published = &followups.Run{Messages: map[int64]*followups.Message{}, Untraced: map[string]int{"shop/ping": 3}}
	for seq := range int64(messages) {
		m := &followups.Message{Delivered: start, Events: map[string]followups.Events{"/retry": {Count: 1, First: start, CameBack: seq == 1}}}
		if seq != 4 {
			m.Events["shop/billed"] = followups.Events{Count: 1, First: start}
		}
		e.Published.Messages[seq] = m
	}
	checkOutcomes(t, outcomes.NewRecorder(rows.Rules{}).Count(e)[2:], "event shop/billed 7/8 11110111", "event shop/ping 3/8 ")
}
