package userservice

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/observe/ledger"
	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/target"
	"spillway/internal/testutil/must"
	"spillway/internal/validate"
	"spillway/internal/validate/diagnosis"
)

func TestNeverAcked(t *testing.T) {
	t.Parallel()
	const replay, outage = "publish: {replay: {share: 0.5, after: 1s}}", "faults: [{kind: postgres.stop, from: 1s, for: 1s}]"
	drained, busy, idle := &result.Drain{Completed: true}, &result.Drain{Waiting: 9}, &result.Drain{IdleSeconds: 30}
	cut := &result.Drain{IdleSeconds: 30, Timer: "the ack wait", NeededSeconds: new(47.0)}
	for name, row := range map[string]struct {
		keys    string
		unacked int64
		drain   *result.Drain
		held    *int64 // nil without the wire observer
		want    result.CheckStatus
		count   string
	}{
		"all acked":                        {unacked: 0, drain: drained, want: result.CheckPass},
		"one is not":                       {unacked: 1, drain: drained, want: result.CheckFail, count: "1"},
		"a duplicate in a backlog":         {unacked: 1, drain: busy, held: new(int64(0)), want: result.CheckPass},
		"the same from outside":            {unacked: 1, drain: busy, want: result.CheckUnknown},
		"a consumer stalled":               {unacked: 16, drain: busy, want: result.CheckFail, count: "16"},
		"a replay in the prefetch":         {keys: replay, unacked: 5, drain: drained, held: new(int64(0)), want: result.CheckPass},
		"a redelivery after a fault":       {keys: outage, unacked: 5, drain: drained, held: new(int64(0)), want: result.CheckPass},
		"held after a fault":               {keys: outage, unacked: 5, drain: drained, held: new(int64(3)), want: result.CheckFail, count: "3"},
		"none is acked in a replay":        {keys: replay, unacked: 16, drain: drained, want: result.CheckFail, count: "16"},
		"duplicates are never acked":       {keys: replay, unacked: 5, drain: idle, want: result.CheckFail, count: "5"},
		"a dead process still holds them":  {keys: outage, unacked: 16, drain: cut, want: result.CheckUnknown},
		"no process died, so no one holds": {unacked: 16, drain: cut, want: result.CheckFail, count: "16"},
		"expect.queued allows it":          {keys: "expect: {queued: 5}", unacked: 5, drain: drained, want: result.CheckNotApplicable},
		"expect.queued is not tested":      {keys: "expect: {queued: any}", unacked: 16, drain: drained, want: result.CheckNotApplicable},
	} {
		p := *must.Get(profile.Parse(profile.Source{Data: []byte("name: a\nload: {rate: 10, duration: 10s}\n" + row.keys)}, nil))(t)
		p.Service = profile.UserService{Queue: "work", Command: []string{"service"}}
		res := &result.Result{Drain: row.drain, Messages: result.Messages{Unacked: &row.unacked, NeverAcked: neverAcked(&p, row.unacked, 16, row.drain, row.held)}}
		if c := validate.CheckRun(res, &p).Named(result.CheckAcks); c.Status != row.want || row.count != "" && !strings.HasPrefix(c.Evidence, row.count+" applied") {
			t.Errorf("%s: %+v, want %s %s", name, c, row.want, row.count)
		}
	}
}

func TestCountAcks_unknownAfterConsumerTimeout(t *testing.T) {
	t.Parallel()
	u := New(&target.Env{Profile: &profile.Profile{Service: profile.UserService{Queue: "work", Done: profile.Done{SQL: "select"}}}})
	u.recorder = diagnosis.NewRecorder(true)
	u.recorder.Observe(&wiretap.Event{Kind: wiretap.Revoked, Queue: "work"})
	var m result.Messages
	u.countAcks(&lifecycle.Outcome{Account: ledger.Account{Unacked: 1}, Exceptions: slices.Values([]ledger.Exception{{Problems: ledger.Unacked}})}, &m)
	if m.NeverAcked != nil {
		t.Errorf("%d never acked, want unknown", *m.NeverAcked)
	}
}

func TestCountAcks_unackedIsNullAfterIncompleteAudit(t *testing.T) {
	t.Parallel()
	u := New(&target.Env{Profile: &profile.Profile{Service: profile.UserService{Queue: "work", Done: profile.Done{SQL: "select"}}}})
	u.recorder = diagnosis.NewRecorder(false)
	for _, unaudited := range [][]string{nil, {"the queues"}} {
		var res result.Result
		u.countAcks(&lifecycle.Outcome{Account: ledger.Account{Unaudited: unaudited}, Exceptions: slices.Values([]ledger.Exception{})}, &res.Messages)
		if known := res.Messages.Unacked != nil; known != (unaudited == nil) {
			t.Errorf("unaudited %q: unacked is known: %v", unaudited, known)
		}
	}
}

func TestCountAcks_unknownWhileHandledMessagesMayBeHidden(t *testing.T) {
	t.Parallel()
	truth := ledger.NewTruth(0)
	truth.Unreadable(3)
	u, m := &System{Env: &target.Env{Profile: &profile.Profile{}}}, &result.Messages{}
	u.countAcks(&lifecycle.Outcome{Account: ledger.New(nil, 0, 0).Account(truth)}, m)
	if m.Unacked != nil || m.NeverAcked != nil {
		t.Errorf("unacked %v, never acked %v; want both unknown", m.Unacked, m.NeverAcked)
	}
}
