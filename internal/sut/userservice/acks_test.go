package userservice

import (
	"slices"
	"testing"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/deliveries"
	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sut"
	"spillway/internal/validate/account"
)

func newTestDiagnoser(onWire bool) *diagnoser {
	env := &sut.Env{Profile: &profile.Profile{Service: profile.UserService{Queue: "work", Done: profile.Done{SQL: "select"}}}}
	ev := &evidence{Env: env, service: &service{proxies: &proxies{}}, recorder: deliveries.NewRecorder(onWire)}
	return &diagnoser{Env: env, Recorder: ev.recorder, evidence: ev}
}

func TestCountAcks_unknownAfterConsumerTimeout(t *testing.T) {
	t.Parallel()
	d := newTestDiagnoser(true)
	d.Observe(&wiretap.Event{Kind: wiretap.Revoked, Queue: "work"})
	var m result.Messages
	d.countAcks(&lifecycle.Facts{Account: account.Account{Unacked: 1}, Exceptions: slices.Values([]account.Exception{{Problems: account.Unacked}})}, &m)
	if m.NeverAcked != nil {
		t.Errorf("%d never acked, want unknown", *m.NeverAcked)
	}
}

func TestCountAcks_unackedIsNullAfterIncompleteAudit(t *testing.T) {
	t.Parallel()
	d := newTestDiagnoser(false)
	for _, unaudited := range [][]string{nil, {"the queues"}} {
		var res result.Result
		d.countAcks(&lifecycle.Facts{Account: account.Account{Unaudited: unaudited}, Exceptions: slices.Values([]account.Exception{})}, &res.Messages)
		if known := res.Messages.Unacked != nil; known != (unaudited == nil) {
			t.Errorf("unaudited %q: unacked is known: %v", unaudited, known)
		}
	}
}
