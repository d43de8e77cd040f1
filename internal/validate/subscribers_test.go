package validate

import (
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
)

func TestSubscribers_aGapIsAViolationOnlyInAQueueThatWasReadEmpty(t *testing.T) {
	t.Parallel()
	proven := SubscriberGap{Queue: "a", Messages: 2, WasReadEmpty: true}
	open := SubscriberGap{Queue: "b", Messages: 5}
	for name, row := range map[string]struct {
		gaps            []SubscriberGap
		missed, unknown int64
		status          result.CheckStatus
		exitCode        int
	}{
		"none":           {nil, 0, 0, result.CheckPass, result.ExitPass},
		"read empty":     {[]SubscriberGap{proven}, 2, 0, result.CheckFail, result.ExitBroken},
		"not read empty": {[]SubscriberGap{open}, 0, 5, result.CheckUnknown, result.ExitPass},
		"both":           {[]SubscriberGap{open, proven}, 2, 5, result.CheckFail, result.ExitBroken},
	} {
		var f Findings
		s := &result.Subscribers{Count: 3, Latency: &result.Latency{}}
		res := &result.Result{Subscribers: s}
		f.Subscribers(s, row.gaps)
		f.Decide(res, false)
		status := CheckRun(res, &profile.Profile{}).Named(result.CheckSubscribers).Status
		if s.Missed != row.missed || s.Unknown != row.unknown || status != row.status || res.Run.ExitCode != row.exitCode || (s.Latency == nil) != (row.unknown > 0) {
			t.Errorf("%s: %+v, check %s, exit code %d", name, s, status, res.Run.ExitCode)
		}
	}
}
