package requests

import (
	"context"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/account"
)

const ms = time.Millisecond

func TestClassify(t *testing.T) {
	t.Parallel()
	type facts struct{ order, event, pending bool }
	read := tally{Requests: result.Requests{OrdersFrom: result.OrdersFromQuery}, complete: true}
	cut, unread, guessed := read, read, read
	cut.cut, unread.complete, guessed.OrdersFrom = true, false, result.OrdersFromResponses
	for name, row := range map[string]struct {
		tally
		class
		facts
		want account.Problem
	}{
		"published":                   {read, accepted, facts{true, true, false}, 0},
		"published in spite of a 500": {read, unknown, facts{true, true, false}, 0},
		"lost after a 500":            {read, unknown, facts{true, false, false}, account.OrderWithoutEvent},
		"in the outbox":               {read, accepted, facts{true, false, true}, account.EventPending},
		"still publishing":            {cut, accepted, facts{true, false, false}, account.EventPending},
		"a queue was not read":        {unread, accepted, facts{true, false, false}, account.NotAudited},
		"the database was not read":   {tally{}, accepted, facts{false, true, false}, account.NotAudited},
		"phantom":                     {read, unknown, facts{false, true, false}, account.EventWithoutOrder},
		"no phantom without orders":   {guessed, unknown, facts{false, true, false}, 0},
		"false 2xx":                   {read, accepted, facts{}, account.AcceptedWithoutOrder},
		"not taken":                   {read, rejected, facts{}, 0},
	} {
		if got := row.classify(&request{class: row.class}, row.order, row.event, row.pending); got != row.want {
			t.Errorf("%s: problem %b, want %b", name, got, row.want)
		}
	}
}

type allCommits struct{}

func (allCommits) MayName() bool                 { return true }
func (allCommits) CatchUp(context.Context) error { return nil }

func trackerOf(n int, faults ...profile.Fault) *Tracker {
	t := New(Config{Profile: &profile.Profile{Faults: faults}})
	t.Wire(Wiring{Commits: allCommits{}})
	t.requests = make([]request, n)
	return t
}

func TestInferOrders_onlyTheOrdersCommitCounts(t *testing.T) {
	t.Parallel()
	const log, order, consumer = "log (insert)", "orders (insert), outbox (insert)", "inbox (insert)"
	tr := trackerOf(20)
	for seq := range int64(20) {
		tr.requests[seq] = request{class: accepted, responded: 9 * ms, trail: trail{deliveredAt: 5 * ms}}
		tr.Committed(seq, ms, log)
		tr.Committed(seq, 6*ms, consumer) // even before the response
		tr.Committed(seq, 7*ms, "outbox (update)")
		if seq != 3 {
			tr.Committed(seq, 2*ms, order)
		}
	}
	from, committed := tr.inferOrders(t.Context())
	if from != result.OrdersFromCommits || committed.At(3) || !committed.At(4) || tr.OrderTable() != "orders" {
		t.Errorf("from %s, request 3 %v, request 4 %v, table %q", from, committed.At(3), committed.At(4), tr.OrderTable())
	}
	for i := range tr.requests { // now any commit could be the consumer's
		tr.requests[i].deliveredAt = ms / 2
	}
	if from, _ := tr.inferOrders(t.Context()); from != result.OrdersFromResponses {
		t.Errorf("the orders are from %s", from)
	}
}

func TestCompareIDs(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		ids      []string
		refused  string
		usual    int
		repeated int64
		want     account.Problem
	}{
		{[]string{"a", "a"}, "", 1, 1, 0},
		{[]string{"a", "b"}, "", 1, 1, account.ChangedEventID},
		{[]string{"a", "b"}, "a", 1, 0, 0},
		{[]string{"a", "b"}, "", 2, 0, 0},
		{[]string{"a", "b", "a"}, "", 2, 1, 0},
	} {
		r, a := &request{}, &tally{idsKnown: true}
		for _, id := range row.ids {
			r.addPublish(id)
		}
		r.refuse(row.refused)
		if got := a.compareIDs(r, row.usual); got != row.want || a.Repeated != row.repeated {
			t.Errorf("%+v: problem %b, %d repeated", row, got, a.Repeated)
		}
	}
}

func TestCauseOf(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		fault string
		trail
		overtaken bool
		want      string
	}{
		{profile.FaultReset, trail{}, false, result.CodeEventOnlyInMemory},
		{profile.FaultCommitDelay, trail{}, true, result.CodeLateCommitSkipped},
		{profile.FaultCommitDelay, trail{}, false, ""},
		{profile.FaultReset, trail{fate: withoutConfirms, transient: true}, false, result.CodeNoConfirms},
		{profile.FaultReset, trail{fate: unconfirmed}, false, result.CodeUnconfirmedNotRepeated},
		{profile.FaultQueueFull, trail{fate: nacked}, false, result.CodeNackIgnored},
		{profile.FaultBindingRemoved, trail{fate: returned}, false, result.CodeReturnIgnored},
		{profile.FaultBindingRemoved, trail{fate: confirmed}, false, result.CodeNotMandatory},
		{profile.FaultBrokerRestart, trail{fate: confirmed, transient: true}, false, result.CodeTransient},
		{profile.FaultBrokerRestart, trail{fate: confirmed}, false, ""},
	} {
		tr := trackerOf(0, profile.Fault{Kind: row.fault})
		tr.unsafe, tr.lax = true, true
		if got := tr.causeOf(&request{trail: row.trail}, row.overtaken); got != row.want {
			t.Errorf("%+v: %q", row, got)
		}
	}
}
