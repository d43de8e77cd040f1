package validate

import (
	"strings"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/account"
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
		res := &result.Result{Drain: row.drain, Messages: result.Messages{Applied: 16}}
		Acks{Account: &account.Account{Unacked: row.unacked}, Drain: row.drain, HeldIdle: row.held}.Count(&p, &res.Messages)
		if c := CheckRun(res, &p).Named(result.CheckAcks); c.Status != row.want || (row.count != "" && !strings.HasPrefix(c.Evidence, row.count+" applied")) {
			t.Errorf("%s: %+v, want %s %s", name, c, row.want, row.count)
		}
	}
}

func TestDoubtUnfinished(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		drain   *result.Drain
		timeout time.Duration
		doubted bool
	}{
		{nil, time.Minute, false},
		{&result.Drain{Completed: true}, time.Minute, false},
		{&result.Drain{IdleSeconds: 0.9}, time.Second, true},
		{&result.Drain{IdleSeconds: 1}, 5 * time.Second, false},
		{&result.Drain{IdleSeconds: 1.1}, 30 * time.Second, true},
		{&result.Drain{IdleSeconds: 5}, time.Hour, false},
	} {
		truth := account.NewTruth(1)
		DoubtUnfinished(row.drain, row.timeout, truth)
		if truth.Complete() == row.doubted {
			t.Errorf("%+v after %v: want doubted = %t", row.drain, row.timeout, row.doubted)
		}
	}
}

func TestSetupIsSuspect(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		profile            profile.Profile
		confirmed, applied int64
		want               bool
	}{
		"nothing took effect":   {confirmed: 9, want: true},
		"every call is refused": {profile: profile.Profile{Service: profile.UserService{Dependency: profile.Dependency{Down: 1}}}, confirmed: 9},
		"one message did":       {confirmed: 9, applied: 1},
		"nothing was confirmed": {},
		"there was a fault":     {profile: profile.Profile{Faults: []profile.Fault{{}}}, confirmed: 9},
		"all were invalid":      {profile: profile.Profile{Load: profile.Load{Bad: []profile.Bad{{Share: 0.5}, {Share: 0.5}}}}, confirmed: 9},
	} {
		truth := account.NewTruth(9)
		truth.Effects(0, row.applied, 0)
		if got := SetupIsSuspect(&row.profile, row.confirmed, truth); got != row.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestAcks_unknownWhileHandledMessagesMayBeHidden(t *testing.T) {
	t.Parallel()
	truth := account.NewTruth(0)
	truth.Unreadable(3)
	a, m := account.Log{}.Account(truth), &result.Messages{}
	Acks{Account: &a}.Count(&profile.Profile{}, m)
	if m.Unacked != nil || m.NeverAcked != nil {
		t.Errorf("unacked %v, never acked %v; want both unknown", m.Unacked, m.NeverAcked)
	}
}
