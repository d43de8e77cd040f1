package monitor

import (
	"testing"

	"spillway/internal/event"
	"spillway/internal/profile"
	"spillway/internal/result"
)

func TestCalls_countsOnlyAttemptsThatCall(t *testing.T) {
	t.Parallel()
	p := &profile.Profile{}
	p.Workers.Service.Quota = 10
	calls := NewCalls(p, nil)
	for _, e := range []event.Handled{{}, {OverQuota: true}, {NoCall: true}} {
		calls.Handled(e)
	}

	var res result.Result
	calls.Report(nil, &res, nil)
	if want := (result.Quota{Calls: 2, Refused: 1}); *res.Quota != want {
		t.Errorf("got %+v, want %+v", *res.Quota, want)
	}
}
