package trial

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/effects"
)

// This file has the checks for an outage of the HTTP dependency that the service calls.

// hitDependency checks that the outage refused a call. It is not applicable to a service whose messages cause no call.
func hitDependency(res *result.Result) result.Check {
	refused := res.Evidence().Count(profile.CounterCallsRefused)
	noCalls := result.Effects{Source: profile.SourceHTTP} // the stand-in's entry if all its counts are zero
	neverCalled := refused == 0 && res.Service != nil && slices.Contains(res.Service.Effects, noCalls)
	appliedAll := res.Messages.Applied == res.Messages.Offered
	if neverCalled && appliedAll && !res.HasFinding(result.CodeFaultFailed) {
		return faultCheck.With(result.CheckNotApplicable, "the service applied every message, and made no call to {{dependency}} during the outage")
	}
	return hitIf(res, refused, "calls refused", "the service made no call during the outage")
}

// checkCallLoops adds to the check of loops what the refused calls show, such as retries inside the process.
func (t *Trial) checkCallLoops(c result.Check) result.Check {
	looping := t.Result.Evidence().Count(profile.CounterCallsLooping)
	unnamed := t.Result.Evidence().Count(profile.CounterCallsUnnamed)
	switch {
	case c.Status == result.CheckFail:
		return c
	case looping > 0:
		return c.With(result.CheckFail, "%s retried without a backoff: refused %d times or more in a row, less than %v apart",
			result.Plural(looping, "call"), effects.LoopCalls, effects.LoopInterval).
			WithFix("retry after a delay that grows with each attempt, and limit the attempts")
	case t.Name == DependencyOutage && retriesAtOnce(t.Result):
		return c.With(result.CheckFail, "messages were retried up to %d times through the broker without a delay", len(t.Result.Service.Attempts.Retries)).
			WithFix("publish a retry to a queue whose TTL returns it later, and limit the attempts")
	case c.Status == result.CheckPass && unnamed >= effects.LoopCalls: // enough calls to hide a loop
		return c.With(result.CheckUnknown, "%s named no message, so a retry looks like a first attempt", result.Plural(unnamed, "refused call"))
	default:
		return c
	}
}

// A service retries at once if some message had at least manyRetries retries, and none of the first quickRetries added
// a delay. Later retries prove nothing, since they wait behind each other in the work queue.
const (
	quickRetries = 4
	manyRetries  = 6
)

// retriesAtOnce reports whether the service retries failed messages without waiting, in its process or in a queue.
func retriesAtOnce(res *result.Result) bool {
	if res.Service == nil || res.Service.Attempts == nil {
		return false
	}
	a := res.Service.Attempts // Retries[0] describes the first retry of all messages, Retries[1] the second, and so on
	if len(a.Retries) < manyRetries || a.SuccessSeconds == nil {
		return false
	}
	// A retry has a delay if the time between its deliveries exceeds that of a successful attempt by LoopInterval.
	hasDelay := func(r result.ServiceRetry) bool {
		betweenDeliveries := r.MinHeldSeconds + r.MinWaitSeconds // in the service, and then in the broker
		return betweenDeliveries >= *a.SuccessSeconds+effects.LoopInterval.Seconds()
	}
	return !slices.ContainsFunc(a.Retries[:quickRetries], hasDelay)
}

// allowPendingRetries makes c, the check of progress, unknown if messages are left in a drill that must see every retry
// end. It cannot fail, since a handler that sleeps before its retry looks like one that is stuck. Nor can it pass,
// since the service may yet drop the message.
func (t *Trial) allowPendingRetries(c result.Check) result.Check {
	res := t.Result
	retriesPending := t.awaitsRetries && res.Messages.QueuedAtEnd != 0
	if !retriesPending || c.Status == result.CheckUnknown {
		return c
	}
	consumerGone := res.HasFinding(result.CodeNoReconnect, result.CodeConsumerTimeout) && c.Status == result.CheckFail
	if consumerGone { // no retry delay explains that failure
		return c
	}
	var names []string
	for _, q := range res.Messages.Queues {
		if q.Role != result.RoleParking && q.Messages > 0 {
			names = append(names, q.Name)
		}
	}
	left := result.Plural(res.Messages.QueuedAtEnd, "message") + " still waited"
	cause := "the retry delay outlasts the drill"
	if len(names) > 0 {
		left += " in " + strings.Join(names, " and ")
	}
	if c.Status == result.CheckFail {
		cause = "the service holds them for a retry delay that outlasts the drill, or is stuck"
	}
	return result.Check{Name: c.Name}.With(result.CheckUnknown, "%s at the end: %s; raise drain.timeout", left, cause)
}

func summaryDependency(t *Trial) string {
	f := &t.Result.Faults[0]
	return fmt.Sprintf("%s refused in %.1f s: %s",
		result.Plural(t.Result.Evidence().Count(profile.CounterCallsRefused), "call"), f.EndSeconds-f.StartSeconds, summaryOutage(t))
}
