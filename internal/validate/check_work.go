package validate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"spillway/internal/event"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/workers/retry"
)

// This file has the checks of how the consumers finished their work.

// checkAcks checks that a user's service acks what it applies. Unacked counts the applied messages that are still in
// the work queue. They may be duplicates, so only NeverAcked, the part with a proven missing ack, can fail the check.
func (j checker) checkAcks() result.Check {
	c := result.Check{Name: result.CheckAcks}
	neverAcked := j.messages.NeverAcked // nil if there is no proof either way
	limit := j.profile.Expect.Queued    // nil allows any number
	neverAckedAtMost := func(n int64) bool { return neverAcked != nil && *neverAcked <= n }
	switch {
	case !j.profile.Service.Configured():
		return c.With(result.CheckNotApplicable, "the workers are spillway's own")
	case j.profile.ServiceAlreadyRunning():
		return c.With(result.CheckUnknown, "the service keeps running, so the broker does not return what it holds")
	case j.messages.Unacked == nil && j.result.Drain == nil: // the result records no drain
		return c.With(result.CheckUnknown, "%s", j.whyUnknown("the run did not count them"))
	case j.messages.Unacked == nil:
		return c.With(result.CheckUnknown, "%s", j.whyUnknown("the broker hides messages that the audit could not read"))
	case *j.messages.Unacked == 0 || neverAckedAtMost(0):
		return c.With(result.CheckPass, "the service left no applied message unacked")
	case limit == nil || *j.messages.Unacked <= *limit || neverAckedAtMost(*limit):
		return c.With(result.CheckNotApplicable, "%s applied messages are still queued, which expect.queued allows", result.CountText(*j.messages.Unacked))
	case neverAcked == nil:
		why := cmp.Or(j.result.Drain.Shortfall().Message(), "they may be duplicates that the service had not reached")
		return c.With(result.CheckUnknown, "%s applied messages are still queued: %s", result.CountText(*j.messages.Unacked), why)
	default:
		return c.With(result.CheckFail, "%s applied messages were never acked and returned to the work queue when the service stopped",
			result.CountText(*neverAcked)).
			WithFix("%s", j.ackRemedy())
	}
}

// ackRemedy returns the fix for applied messages that were never acked.
func (j checker) ackRemedy() string {
	// On a broker other than RabbitMQ (Hosted), a timeout that took the deliveries back has the more specific fix.
	if timeout, found := j.result.Finding(result.CodeConsumerTimeout); found && j.profile.Hosted() {
		return timeout.Fix
	}
	if j.profile.Broker == profile.BrokerKafka {
		// A consumer that timed out has left its group, and cannot commit. Not every client logs that, so there may
		// be no finding of the timeout.
		return fmt.Sprintf("make the service commit an offset within %v of its effect, or on SIGTERM; "+
			"if its commits fail, check that a batch takes less than max.poll.interval.ms", result.AckGrace)
	}
	return fmt.Sprintf("make the service ack within %v of its commit, or on SIGTERM", result.AckGrace)
}

// checkLoops checks that no message is retried without end. It fails only if the diagnosis of a loop is an error, which
// means that the loop did harm. Package trial judges the loops of a drill more strictly.
func (j checker) checkLoops() result.Check {
	c := result.Check{Name: result.CheckLoops}
	if f, found := j.findViolation(result.CodeRequeueLoop, result.CodeCrashLoop); found {
		return c.FailedBy(f)
	}
	hasInvalid := len(j.profile.Load.Bad) > 0
	provokesRetries := len(j.profile.Faults) > 0 || hasInvalid || j.profile.Service.Dependency.Refused() > 0
	// A message that is still queued may be in a loop that no diagnosis has found: an invalid one can never succeed,
	// and a mere total of deliveries does not show how often one message came back.
	queuedMayLoop := hasInvalid || j.result.Observed.Lacks(result.SeeEachDelivery)
	switch {
	case !j.profile.Service.Configured():
		return c.With(result.CheckNotApplicable, "spillway's own workers stop at retry.attempts")
	case !provokesRetries && j.messages.QueuedAtEnd+j.messages.Parked == 0:
		return c.With(result.CheckNotApplicable, "no fault or invalid message made the service retry")
	case j.result.Observed.Lacks(result.SeeDeliveries):
		return c.With(result.CheckUnknown, "deliveries were not counted: that needs AMQP 0-9-1 without TLS, SQS through {{broker}}, JetStream, or service.retry on Kafka")
	case j.messages.QueuedAtEnd > 0 && hasInvalid && j.result.HasFinding(result.CodeServiceEnded):
		return c.With(result.CheckUnknown, "the service exited, and %s messages were still queued; if an invalid message crashes it, catch that error and park the message",
			result.CountText(j.messages.QueuedAtEnd))
	case j.messages.QueuedAtEnd > 0 && queuedMayLoop:
		return c.With(result.CheckUnknown, "%s messages were still queued, and the service may never give up on them; raise drain.timeout",
			result.CountText(j.messages.QueuedAtEnd))
	default:
		return c.With(result.CheckPass, "no message was looping at the end, after %s deliveries of %s messages",
			result.CountText(j.messages.Delivered), result.CountText(j.messages.Confirmed))
	}
}

// checkParking checks that no valid message was parked without a reason. Expired messages count too: they were parked,
// and then removed by the parking queue's TTL. ParkedValid and ExpiredValid are nil if they are unknown.
func (j checker) checkParking() result.Check {
	c := result.Check{Name: result.CheckParking}
	m := j.messages
	knowsExpired := m.Expired == 0 || m.ExpiredValid != nil
	knowsValid := m.ParkedValid != nil && knowsExpired
	if m.Parked+m.Expired > 0 && !knowsValid {
		return c.With(result.CheckUnknown, "the result does not say which parked messages were valid")
	}
	switch valid := result.OrZero(m.ParkedValid) + result.OrZero(m.ExpiredValid); {
	case valid == 0 && m.NotAudited > 0:
		return c.With(result.CheckUnknown, "%s", j.whyUnknown("the run was not audited"))
	case valid == 0:
		return c.With(result.CheckPass, "no valid message was parked")
	case expectsParking(j.profile):
		return c.With(result.CheckNotApplicable, "%s valid messages were parked, which the profile's faults, failures or limits allow", result.CountText(valid))
	default:
		return c.With(result.CheckFail, "%s valid messages were parked without a fault or failure setting%s",
			result.CountText(valid), parkingReasons(m)).
			WithFix("%s, or allow it with the threshold messages.parked<=%d", parkedRemedy(j.profile), m.Parked)
	}
}

// expectsParking reports whether the profile makes valid messages fail, or states how many may be
// parked.
func expectsParking(p *profile.Profile) bool {
	fail := p.WorstFail()
	remote := p.Effect.Service
	handlerShare := fail.Transient + fail.Permanent + fail.Dies + fail.Unknown
	failingShare := handlerShare + remote.Busy + remote.Down + remote.Unclear + p.Service.Dependency.Refused()
	injectsFailures := len(p.Faults) > 0 || failingShare > 0
	hasParkedThreshold := slices.ContainsFunc(p.ParsedThresholds(), func(t profile.Threshold) bool {
		return strings.HasPrefix(t.Path, "messages.parked") || strings.HasPrefix(t.Path, "rates.parked")
	})
	return injectsFailures || p.Expect.Parked != nil || hasParkedThreshold
}

// parkingReasons lists the known reasons in parentheses, or returns "" if there are none.
func parkingReasons(m *result.Messages) string {
	var reasons []string
	for _, reason := range slices.Sorted(maps.Keys(m.ParkedByReason)) {
		if n := m.ParkedByReason[reason]; n > 0 && reason != event.ReasonUnseen {
			// The workers give this reason to a permanent failure. The profile injects none, or the check would not
			// have failed, so it came from the effect's service or command.
			if reason == string(retry.ForbiddenTransition) {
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
	if quota := p.Workers.Service.Quota; quota > 0 && p.Workers.RateLimit == 0 {
		return fmt.Sprintf("set workers.rate_limit=%v", quota)
	}
	switch {
	case p.Service.Configured():
		return "check message.body against the service's log"
	case p.Workers.Batch.Size > 0 && p.Workers.Batch.OnFailure == profile.FailAll && len(p.Load.Bad) > 0:
		return "set workers.batch.on_failure=each, so that an invalid message fails alone"
	case p.Effect.Kind != profile.EffectNone:
		return "check the responses of the effect's service or command"
	default:
		return "check workers.handler_timeout and the servers' logs"
	}
}

func (j checker) checkPoison() result.Check {
	c := result.Check{Name: result.CheckPoison}
	why, unjudged := j.result.FindingMessage(result.CodeBadNotJudged)
	switch applied := j.messages.InvalidApplied; {
	case len(j.profile.Load.Bad) == 0:
		return c.With(result.CheckNotApplicable, "load.bad is empty")
	case unjudged:
		return c.With(result.CheckUnknown, "%s", why)
	case applied == nil, *applied == 0 && j.messages.NotAudited > 0: // after an incomplete audit, 0 proves nothing
		return c.With(result.CheckUnknown, "%s", j.whyUnknown("the run did not count them"))
	case *applied > 0:
		return c.With(result.CheckFail, "%s deliberately invalid messages took effect", result.CountText(*applied)).
			WithFix("validate a message before its effect, and dead-letter an invalid one")
	default:
		return c.With(result.CheckPass, "no invalid message took effect")
	}
}
