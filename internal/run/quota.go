package run

import (
	"time"

	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/validate"
)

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
func (q *quotas) Report(_ *lifecycle.Outcome, _ *result.Result, f *validate.Findings) {
	const effect = "latencies and rates reflect the quota, not the broker's capacity"
	const fix = "raise %s or request_percentage for this user or client id"
	if d := q.blocked().Round(time.Millisecond); d > 0 {
		f.Warn(result.CodeQuota, "a client quota throttled the publishers for %v: %s", d, effect).WithFix(fix, "producer_byte_rate")
	}
	if d := q.namespace.FetchThrottled().Round(time.Millisecond); d > 0 {
		f.Warn(result.CodeQuota, "a client quota throttled the consumers for %v in total: %s", d, effect).WithFix(fix, "consumer_byte_rate")
	}
}
