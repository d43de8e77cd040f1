package bottleneck

import (
	"fmt"

	"spillway/internal/result"
)

// This file is about the redeliveries of a user's service on Kafka, JetStream and SQS, whose cause the run cannot see.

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
