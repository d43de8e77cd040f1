package bottleneck

import (
	"fmt"

	"spillway/internal/result"
)

// This file is about a user's service that repeats work or pauses, for a reason other than a lack of capacity.

// interruptedService applies if the service crashes in a loop, or the broker has blocked or closed its connection. The
// other rules would take the pauses for a lack of capacity.
func interruptedService(r *serviceRun) *finding {
	for _, cause := range []struct{ code, evidence string }{
		{result.CodeMissedHeartbeats, "The broker closed the service's connection for missed heartbeats"},
		{result.CodeCrashLoop, "The service crashes again and again"},
	} {
		if f, found := r.result.Finding(cause.code); found {
			return &finding{unsure: true, evidence: cause.evidence + ", so its capacity is unknown.", advice: advice{text: asSentence(f.Fix)}}
		}
	}
	if blocked, found := r.result.Finding(result.CodeConsumerBlocked); found {
		return &finding{names: []string{result.BottleneckBrokerAlarm}, evidence: asSentence(blocked.Headline()), advice: advice{text: asSentence(blocked.Fix)}}
	}
	return nil
}

// brokerTimer applies if a timer of the broker has made the service repeat work. The other rules would take
// that for failures, or for a lack of capacity.
func brokerTimer(r *run) *finding {
	timeout, found := r.result.Finding(result.CodeConsumerTimeout)
	isNegligible := !r.backlogged && r.retriedShare < significant
	if !found || !r.profile.Hosted() || isNegligible {
		return nil
	}
	return &finding{
		unsure:   true,
		evidence: fmt.Sprintf("The service repeats work, so its capacity is unknown: %s.", timeout.Headline()),
		advice:   advice{text: asSentence(timeout.Fix)},
	}
}

// sawFailures reports whether the retries can be put down to failures. Where the run only has the broker's count of
// redeliveries, a timer may have caused them, so an injected failure, a logged error or an exit is required.
func (r *run) sawFailures() bool {
	p := r.profile
	provoked := len(p.Faults)+len(p.Load.Bad) > 0 || p.Service.Dependency.Refused() > 0
	onlyCounted := p.Service.Configured() && p.Hosted() && len(p.Service.Retry) == 0
	return !onlyCounted || provoked || r.result.HasFinding(result.CodeLoggedError, result.CodeServiceEnded)
}

// retriedAttemptsText says how many attempts were retried.
func (r *run) retriedAttemptsText() string {
	if r.sawFailures() {
		return percentText(r.retriedShare) + " of the attempts fail and are retried"
	}
	return percentText(r.retriedShare) + " of the deliveries are repeated"
}

// retryRemedy starts the advice on retries.
func (r *run) retryRemedy() string {
	if r.sawFailures() {
		return "Fix the failures"
	}
	return "Find out why messages are delivered again"
}
