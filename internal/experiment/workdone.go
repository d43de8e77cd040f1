package experiment

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
	"spillway/workers/retry"
)

// findUnfinished fails a run in which all messages are accounted for, but valid ones were parked or
// applied ones were never acked.
func (r *run) findUnfinished(res *result.Result, f *verdict.Findings) {
	p, m := r.opts.Profile, &res.Messages
	invalid := r.load.InvalidParked(m.Offered)
	valid := validParked(p, m, invalid)
	m.ParkedValid = &valid
	if n := unexplainedParked(p, m, invalid); n > 0 {
		f.Missed(result.CodeExpectation, "%s valid messages were parked without a fault or failure setting%s; %s, or allow it with the threshold messages.parked<=%d",
			result.NumberText(float64(n)), parkingReasons(m), parkedRemedy(p), m.Parked)
	}
	if !r.stopsService() || p.Service.Unchecked() || len(r.Account.Unaudited) > 0 { // the unacked count is then unknown, not 0
		return
	}
	m.Unacked = &r.Account.Unacked
	if n := neverAcked(p, m, r.Drained, r.heldWithoutAck()); n > 0 {
		f.Missed(result.CodeExpectation, "%s applied messages were never acked and returned to the work queue when the service stopped; "+
			"make the service ack within %v of its commit, or on SIGTERM", result.NumberText(float64(n)), ackGrace)
	}
}

// unexplainedParked returns how many messages were parked although the profile gives no reason for
// it. invalid is the number of parked messages that were deliberately invalid.
func unexplainedParked(p *profile.Profile, m *result.Messages, invalid int64) int64 {
	if expectsParking(p) {
		return 0
	}
	return max(0, m.Parked+m.Expired-unprocessable(p, m, invalid))
}

// validParked returns how many of the parked messages could have been handled.
func validParked(p *profile.Profile, m *result.Messages, invalid int64) int64 {
	return max(0, m.Parked-unprocessable(p, m, invalid))
}

// unprocessable returns how many parked messages no consumer could have handled: the deliberately
// invalid ones, those with an unknown schema version, and those that waited in vain for an earlier
// event.
func unprocessable(p *profile.Profile, m *result.Messages, invalid int64) int64 {
	if p.Load.Schemas.V3 > 0 {
		invalid += m.ParkedByReason[string(retry.UnknownSchema)]
	}
	if invalid > 0 || m.Confirmed < m.Offered { // if an event is missing, later events of the same order wait for it and time out
		invalid += m.ParkedByReason[string(retry.VersionMissing)]
	}
	return invalid
}

// expectsParking reports whether the profile makes valid messages fail, or states how many may be
// parked.
func expectsParking(p *profile.Profile) bool {
	fail, remote := p.Workers.Fail, p.Effect.Service
	failures := fail.Transient + fail.Permanent + fail.Dies + fail.Unknown + remote.Busy + remote.Down + remote.Unclear
	hasParkedThreshold := slices.ContainsFunc(p.ParsedThresholds(), func(t profile.Threshold) bool {
		return strings.HasPrefix(t.Path, "messages.parked") || strings.HasPrefix(t.Path, "rates.parked")
	})
	return len(p.Faults) > 0 || failures > 0 || p.Expect.Parked != nil || hasParkedThreshold
}

// parkingReasons lists the known reasons in parentheses, or returns "" if there are none.
func parkingReasons(m *result.Messages) string {
	var reasons []string
	for _, reason := range slices.Sorted(maps.Keys(m.ParkedByReason)) {
		if n := m.ParkedByReason[reason]; n > 0 && reason != event.ReasonUnseen {
			if reason == string(retry.ForbiddenTransition) { // without a failure setting, only a permanent failure of the effect gives this reason
				reason = "rejected by the effect"
			}
			reasons = append(reasons, fmt.Sprintf("%s %d", reason, n))
		}
	}
	if reasons == nil {
		return ""
	}
	return " (" + strings.Join(reasons, ", ") + ")"
}

func parkedRemedy(p *profile.Profile) string {
	switch {
	case p.Service.Configured():
		return "check message.body against the service's log"
	case p.Effect.Kind != profile.EffectNone:
		return "check the responses of the effect's service or command"
	default:
		return "check workers.handler_timeout and the servers' logs"
	}
}

// neverAcked returns the number of applied messages that were never acked, or 0 if expect.queued
// allows that many.
//
// After a drain timeout, a fault or a replay, the work queue may also hold duplicates that the
// service had not reached yet, so m.Unacked may be too high. In that case the function uses
// heldIdle, the number of messages that the proxy saw the idle service holding, unless every
// applied message is back in the queue.
func neverAcked(p *profile.Profile, m *result.Messages, drained bool, heldIdle int64) int64 {
	n := *m.Unacked
	if mayHaveDuplicates := !drained || len(p.Faults) > 0 || p.Publish.Replay.Share > 0; mayHaveDuplicates && n < m.Applied {
		n = heldIdle
	}
	if p.Expect.Queued == nil || n <= *p.Expect.Queued {
		return 0
	}
	return n
}

// heldWithoutAck returns the number of applied messages that an idle service held until the end, or
// 0 if the wire was not observed.
func (r *run) heldWithoutAck() int64 {
	if recorder := r.recorder(); recorder != nil {
		return recorder.NeverAcked(r.Exceptions)
	}
	return 0
}

// stopsService reports whether the run stops a user's service before the audit, so that the broker
// requeues what it has not acked.
func (r *run) stopsService() bool { return r.service != nil && !r.plan.InUse }

// ackGrace is how long a user's service has to ack, from its last observed commit until SIGTERM.
// Many services exit immediately on that signal.
const ackGrace = time.Second

// ackPoll is how often the run checks whether a service has settled what it holds.
const ackPoll = 20 * time.Millisecond

// awaitAcks gives a drained service time to ack, and then records the state of its consumers for
// the diagnosis.
func (r *run) awaitAcks(ctx context.Context) {
	if !r.stopsService() {
		return
	}
	recorder := r.recorder()
	switch {
	case !r.Drained:
	case r.tap == nil || r.wireIncomplete() != "":
		broker.Wait(ctx, ackGrace)
	default:
		ctx, cancel := context.WithTimeout(ctx, max(ackGrace, r.opts.Profile.Drain.Timeout))
		defer cancel()
		for ctx.Err() == nil && recorder.Busy(time.Now(), ackGrace) {
			broker.Wait(ctx, ackPoll)
		}
	}
	recorder.Stopping(time.Now(), ackGrace)
}
