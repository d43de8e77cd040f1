package bottleneck_test

import (
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/validate/bottleneck"
)

func TestFind_blamesFailuresOnlyIfSomeWereSeen(t *testing.T) {
	t.Parallel()
	expired := func(r *result.Result) {
		r.Findings = append(r.Findings, result.Finding{Code: result.CodeConsumerTimeout, What: "it expired", Fix: "raise the visibility timeout"})
	}
	for want, evidence := range map[string]change{
		"Raise the visibility timeout.":             expired,
		"Fix the failures":                          finding(result.CodeLoggedError),
		"Find out why messages are delivered again": func(*result.Result) {},
	} {
		r := resultOf([]change{holds(16, 16, 0.03), halfFail, evidence})
		if b := bottleneck.Find(r, profileOf(t, ownService+" broker=sqs")); !strings.HasPrefix(b.Advice, want) {
			t.Errorf("want %q: %s", want, b)
		}
	}
}
