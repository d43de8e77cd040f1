package orders

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// judged returns the result and the problems of requests whose evidence is complete, after change.
func judged(change func(*Evidence), requests ...Request) (*result.Result, *account.Truth) {
	e := Evidence{Profile: &profile.Profile{}, OrdersFrom: result.OrdersFromQuery, SawAll: true}
	e.Requests = func(yield func(int64, Request) bool) {
		for seq, r := range requests {
			if !yield(int64(seq), r) {
				return
			}
		}
	}
	change(&e)
	truth, res, f := account.NewTruth(int64(len(requests))), &result.Result{Drain: &result.Drain{}}, &validate.Findings{}
	Judge(e, truth).Report(res, f)
	f.Decide(res, false)
	return res, truth
}

func unchanged(*Evidence) {}

// countsOf lists the counts that are not 0, with "?" for the unknown ones.
func countsOf(res *result.Result) string {
	q, p := res.Requests, &res.Publish
	var all []string
	for name, n := range map[string]*int64{
		"2xx": &q.Accepted, "4xx": &q.Rejected, "5xx": &q.Unknown, "unsent": &q.Unsent, "published": &q.Published, "pending": &q.Pending,
		"not-taken": &q.NotTaken, "not-audited": &q.NotAudited, "orders": p.Orders,
		"lost": p.OrdersWithoutEvent, "phantoms": p.EventsWithoutOrder, "false-2xx": q.AcceptedWithoutOrder,
	} {
		if n == nil {
			all = append(all, name+"=?")
		} else if *n != 0 {
			all = append(all, fmt.Sprint(name, "=", *n))
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func TestJudge_finalStates(t *testing.T) {
	t.Parallel()
	from := func(source string) func(*Evidence) { return func(e *Evidence) { e.OrdersFrom = source } }
	ordered, published := Request{Class: Accepted, HasOrder: true}, Request{Class: Accepted, HasOrder: true, Delivered: true}
	phantom := Request{Class: Unknown, Delivered: true}
	for name, row := range map[string]struct {
		change  func(*Evidence)
		request Request
		problem account.Problem
		exit    int
		counts  string
	}{
		"published":                   {unchanged, published, 0, 0, "2xx=1 orders=1 published=1"},
		"published in spite of a 500": {unchanged, Request{Class: Unknown, HasOrder: true, Delivered: true}, 0, 0, "5xx=1 orders=1 published=1"},
		"lost after a 500":            {unchanged, Request{Class: Unknown, HasOrder: true}, account.OrderWithoutEvent, 4, "5xx=1 lost=1 orders=1"},
		"in the outbox":               {unchanged, Request{Class: Accepted, HasOrder: true, Pending: true}, account.EventPending, 5, "2xx=1 orders=1 pending=1"},
		"still publishing":            {func(e *Evidence) { e.Cut = true }, ordered, account.EventPending, 0, "2xx=1 orders=1 pending=1"},
		"more behind than expected":   {func(e *Evidence) { e.Cut, e.Profile.Expect.Queued = true, new(int64) }, ordered, account.EventPending, 3, "2xx=1 orders=1 pending=1"},
		"traffic was missed":          {func(e *Evidence) { e.SawAll = false }, ordered, account.NotAudited, 5, "2xx=1 lost=? not-audited=1 orders=1 phantoms=?"},
		"the database was not read":   {from(""), phantom, account.NotAudited, 5, "5xx=1 false-2xx=? lost=? not-audited=1 orders=? phantoms=?"},
		"phantom":                     {unchanged, phantom, account.EventWithoutOrder, 4, "5xx=1 phantoms=1"},
		"events of unknown keys":      {func(e *Evidence) { e.StrayKeys = 2 }, published, 0, 4, "2xx=1 orders=1 phantoms=2 published=1"},
		"no phantom without orders":   {from(result.OrdersFromResponses), phantom, 0, 0, "5xx=1 false-2xx=? orders=1 phantoms=? published=1"},
		"false 2xx":                   {unchanged, Request{Class: Accepted}, account.AcceptedWithoutOrder, 4, "2xx=1 false-2xx=1"},
		"rejected":                    {unchanged, Request{Class: Rejected}, 0, 0, "4xx=1 not-taken=1"},
		"without a response":          {unchanged, Request{Class: InFlight}, 0, 0, "5xx=1 not-taken=1"},
		"unsent":                      {unchanged, Request{Class: Unsent}, 0, 0, "not-taken=1 unsent=1"},
	} {
		res, truth := judged(row.change, row.request)
		if truth.Flags(0) != row.problem || res.Run.ExitCode != row.exit || countsOf(res) != row.counts {
			t.Errorf("%s: problem %b, exit code %d, %s; want %b, %d, %s", name, truth.Flags(0), res.Run.ExitCode, countsOf(res), row.problem, row.exit, row.counts)
		}
	}
}

func TestJudge_eventIDs(t *testing.T) {
	t.Parallel()
	publishedAt := func(at time.Duration, ids []uint64) Request {
		return Request{Class: Accepted, HasOrder: true, Delivered: true, Publishes: Publishes{PublishedAt: at, HandedAt: at, IDs: ids}}
	}
	for name, row := range map[string]struct {
		usual, inFault []uint64
		noID           bool
		repeated       int64
		want           account.Problem
	}{
		"the same id again":       {[]uint64{9}, []uint64{1, 1}, false, 1, 0},
		"a new id":                {[]uint64{9}, []uint64{1, 2}, false, 1, account.ChangedEventID},
		"some events have no id":  {[]uint64{9}, []uint64{1, 2}, true, 1, 0},
		"two events as usual":     {[]uint64{8, 9}, []uint64{1, 2}, false, 0, 0},
		"one of two events again": {[]uint64{8, 9}, []uint64{1, 2, 1}, false, 1, 0},
	} {
		change := func(e *Evidence) { e.NoID, e.Profile.Faults = row.noID, []profile.Fault{{From: time.Minute}} }
		res, truth := judged(change, publishedAt(time.Second, row.usual), publishedAt(time.Hour, row.inFault))
		if q := res.Requests; truth.Flags(1) != row.want || q.Repeated != row.repeated || (q.ChangedEventIDs == nil) != row.noID {
			t.Errorf("%s: problem %b, %+v", name, truth.Flags(1), q)
		}
	}
}

func TestJudge_causeOfLostEvent(t *testing.T) {
	t.Parallel()
	unsafe := Risks{NoConfirms: true, NotMandatory: true}
	for _, row := range []struct {
		fault     string
		publishes Publishes
		risks     Risks
		overtaken bool
		want      string
	}{
		{profile.FaultReset, Publishes{}, unsafe, false, result.CodeEventOnlyInMemory},
		{profile.FaultCommitDelay, Publishes{}, unsafe, true, result.CodeLateCommitSkipped},
		{profile.FaultCommitDelay, Publishes{}, unsafe, false, ""},
		{profile.FaultReset, Publishes{State: WithoutConfirms, Transient: true}, unsafe, false, result.CodeNoConfirms},
		{profile.FaultReset, Publishes{State: WithoutConfirms}, Risks{NotMandatory: true}, false, ""}, // in a transaction
		{profile.FaultReset, Publishes{State: Unconfirmed}, unsafe, false, result.CodeUnconfirmedNotRepeated},
		{profile.FaultQueueFull, Publishes{State: Nacked}, unsafe, false, result.CodeNackIgnored},
		{profile.FaultBindingRemoved, Publishes{State: Returned}, unsafe, false, result.CodeReturnIgnored},
		{profile.FaultBindingRemoved, Publishes{State: Confirmed}, unsafe, false, result.CodeNotMandatory},
		{profile.FaultBindingRemoved, Publishes{State: Confirmed}, Risks{NoConfirms: true}, false, ""},
		{profile.FaultBrokerRestart, Publishes{State: Confirmed, Transient: true}, unsafe, false, result.CodeTransient},
		{profile.FaultBrokerRestart, Publishes{State: Confirmed}, unsafe, false, ""},
	} {
		change := func(e *Evidence) { e.Risks, e.Profile.Faults = row.risks, []profile.Fault{{Kind: row.fault}} }
		res, _ := judged(change, Request{Class: Accepted, HasOrder: true, Publishes: row.publishes, Overtaken: row.overtaken})
		got := ""
		for _, d := range res.Diagnoses() {
			if d.Severity == result.Error {
				got += d.Code
			}
			if d.What == "" || d.Why == "" || d.Fix == "" {
				t.Errorf("incomplete diagnosis %+v", d)
			}
		}
		if got != row.want {
			t.Errorf("%+v: %q", row, got)
		}
	}
}
