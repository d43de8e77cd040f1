package bottleneck

import (
	"fmt"

	"spillway/internal/result"
)

// This file has the rules for a user's service that holds its messages long before it retries them.

// minTimeout is the shortest time, in seconds, that is taken for a timeout or a sleep.
const minTimeout = 0.5

// failureTime returns the shortest time for which the service held a message before a retry, or 0 if it retried none.
func (r *serviceRun) failureTime() float64 {
	if s := r.result.Service; s != nil && s.Attempts != nil && len(s.Attempts.Retries) > 0 {
		return s.Attempts.Retries[0].MinHeldSeconds
	}
	return 0
}

// failedShare returns the share of the attempts that were retried, also by publishing the message again.
func (r *serviceRun) failedShare() float64 {
	var retried int64
	if s := r.result.Service; s != nil && s.Attempts != nil {
		for _, retry := range s.Attempts.Retries {
			retried += retry.Messages
		}
	}
	return max(r.retriedShare, finiteOrZero(float64(retried)/float64(r.result.Messages.Delivered)))
}

// serviceSlowFailures applies if many attempts fail after a long wait, while the database does next to nothing. The
// other rules would take the waiting handlers for busy ones, and advise more of them.
//
// A typical cause is a pool deadlock: each handler holds one connection, and times out waiting for a second. The rule
// names the pool alone if its connections are idle in a transaction, and more attempts wait than it has connections.
// A connection that is held outside a transaction cannot be seen, so otherwise the pool is only a candidate.
func serviceSlowFailures(r *serviceRun) *finding {
	held := r.failureTime()
	share := r.failedShare()
	databaseIsWorking := r.sessions.Active+r.sessions.AnyLock >= dominant
	areFewOrQuick := share < significant || held < minTimeout
	if !r.saturatesService() || areFewOrQuick || databaseIsWorking {
		return nil
	}
	failuresPerSecond := r.finishedRate * share / (1 - share)
	waiting := failuresPerSecond * held // attempts that wait at once (Little's law)
	f := &finding{evidence: fmt.Sprintf("%s of the attempts fail, each after %s or more, while the database runs next to no statement.",
		percentText(share), formatSeconds(held))}
	if r.sessionsCapped() && r.sessions.Idle >= saturated*r.sessions.Busy && saturated*waiting > r.sessions.Busy {
		f.names = []string{result.BottleneckPool}
		f.fastestWasSlow = true
		f.evidence += fmt.Sprintf(" About %s wait at once, and its %s connections are idle in a transaction: the handlers time out on their pool.",
			countText(waiting), countText(r.sessions.Busy))
		f.advice.text = "Take one connection per message, and release it soon. Otherwise make the pool larger than the prefetch; more prefetch makes it worse."
		return f
	}
	f.names = []string{result.BottleneckPool, result.BottleneckRetries}
	f.evidence += " They time out inside the service, as on a pool from which each takes two connections, or they sleep before a retry."
	f.advice.text = "Make its pool larger than its prefetch, or let retries wait in the broker. More prefetch may make it worse."
	return f
}

// retrySleepText returns a sentence if a few failed attempts take much of the service's time, or "".
func (r *serviceRun) retrySleepText() string {
	held := r.failureTime()
	share := r.failedShare()
	heldPerMessage := share / (1 - share) * held // a message has share/(1-share) failed attempts
	if held < minTimeout || heldPerMessage < significant*r.split.total/(1-r.retriedShare) {
		return ""
	}
	return fmt.Sprintf("Much of the time goes to the %s of the attempts that hold their message for %s before a retry, which could wait in the broker.",
		percentText(share), formatSeconds(held))
}
