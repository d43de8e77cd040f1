package run

import (
	"fmt"
	"strings"

	"spillway/internal/broker/admin"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/validate"
)

// brokerReport is the part that reports broker-specific caveats: settings that were changed to suit
// the broker, messages that the audit could count but not identify, and retried requests.
type brokerReport struct {
	lifecycle.None

	broker  admin.Broker
	profile *profile.Profile
}

// Report implements part.Part.
func (b *brokerReport) Report(o *lifecycle.Outcome, res *result.Result, f *validate.Findings) {
	res.Messages.OnlyCounted = new(o.Account.OnlyCounted())
	if len(b.profile.Adapted) > 0 {
		f.Info(result.CodeAdapted, "the profile was adapted to %s: %s", b.profile.Broker, result.Plain(strings.Join(b.profile.Adapted, "; ")))
	}
	retrier, ok := b.broker.(admin.Retrier)
	if !ok {
		return
	}
	var throttled, failed []string
	for _, r := range retrier.Retries() {
		text := fmt.Sprintf("%d after %q", r.Count, r.Cause)
		if r.Throttled {
			throttled = append(throttled, text)
		} else {
			failed = append(failed, text)
		}
	}
	uncounted := ""
	if b.profile.Workers.Processes > 0 {
		uncounted = " (excluding worker processes)"
	}
	if len(throttled) > 0 {
		f.Warn(result.CodeBrokerThrottled, "the broker throttled requests, so rates and latencies reflect its quota").
			WithDetail("retries%s: %s", uncounted, strings.Join(throttled, ", "))
	}
	if len(failed) > 0 {
		f.Info(result.CodeBrokerRetries, "requests to the broker failed").
			WithDetail("retries%s: %s", uncounted, strings.Join(failed, ", "))
	}
}
