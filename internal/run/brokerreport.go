package run

import (
	"fmt"
	"strings"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/brokerlimits"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// brokerReport is the part that reports broker-specific caveats: settings that were changed to suit
// the broker, messages that the audit could count but not identify, and retried requests.
type brokerReport struct {
	lifecycle.None

	broker  admin.Broker
	profile *profile.Profile
}

// Report implements lifecycle.Part.
func (b *brokerReport) Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	res.Messages.OnlyCounted = new(facts.Account.OnlyCounted())
	if len(b.profile.Adapted) > 0 {
		f.Info(result.CodeAdapted, "the profile was %s: %s", b.profile.AdaptedTo(), result.Plain(strings.Join(b.profile.Adapted, "; ")))
	}

	retrier, ok := b.broker.(admin.Retrier)
	if !ok {
		return
	}

	var throttled, refused, failed []string
	for _, r := range retrier.Retries() {
		text := fmt.Sprintf("%d after %q", r.Count, r.Cause)
		switch {
		case r.Throttled:
			throttled = append(throttled, text)
		case r.IsRefusedChange:
			refused = append(refused, fmt.Sprintf("%d with %q", r.Count, r.Cause))
		default:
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

	if len(refused) > 0 {
		f.Warn(result.CodeVisibilityRefused, "SQS refused to change the visibility of messages, so they returned after their earlier timeout%s: %s", uncounted, strings.Join(refused, ", "))
	}

	if len(failed) > 0 {
		f.Info(result.CodeBrokerRetries, "requests to the broker failed").
			WithDetail("retries%s: %s", uncounted, strings.Join(failed, ", "))
	}
}

// addBrokerLimits adds the part that reads the limits of the work queue.
func (r *run) addBrokerLimits() {
	namespace, has := r.Namespace.(admin.Limited)
	if !has || r.Unobserved {
		return
	}
	c := brokerlimits.Config{Namespace: namespace, Queue: r.Plan.WorkQueues()[0], Facts: &r.Facts}
	if r.Profile.Service.Configured() && !r.Profile.SendsRequests() {
		c.KeyOf = func(seq int64) string { return r.load.Message(seq, 0).Key }
	}
	r.parts = append(r.parts, brokerlimits.New(c))
}

// quotaNamespace is a namespace whose broker throttles clients by quotas, and blocks publishers for
// no other reason.
type quotaNamespace interface {
	// FetchThrottled returns the total delay that quotas have imposed on the consumers of this process.
	FetchThrottled() time.Duration
}

// quotas is the part that reports delays caused by a quota.
type quotas struct {
	lifecycle.None
	namespace quotaNamespace
	blocked   func() time.Duration // total time the publishers were blocked
}

// addQuotas adds the quotas part if the broker has quotas.
func (r *run) addQuotas() {
	if namespace, has := r.Namespace.(quotaNamespace); has {
		r.parts = append(r.parts, &quotas{namespace: namespace, blocked: func() time.Duration { return r.monitor.BlockedFor(r.clock.Now()) }})
	}
}

// Report warns if a quota throttled the publishers or the consumers.
func (q *quotas) Report(_ *lifecycle.Facts, _ *result.Result, f *validate.Findings) {
	const effect = "latencies and rates reflect the quota, not the broker's capacity"
	const fix = "raise %s or request_percentage for this user or client id"
	if d := q.blocked().Round(time.Millisecond); d > 0 {
		f.Warn(result.CodeQuota, "a client quota throttled the publishers for %v: %s", d, effect).WithFix(fix, "producer_byte_rate")
	}
	if d := q.namespace.FetchThrottled().Round(time.Millisecond); d > 0 {
		f.Warn(result.CodeQuota, "a client quota throttled the consumers for %v in total: %s", d, effect).WithFix(fix, "consumer_byte_rate")
	}
}
