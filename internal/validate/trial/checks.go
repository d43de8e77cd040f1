package trial

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/diagnosis"
)

// makeChecks returns the checks of the run, adapted to a drill, and then those that only a drill has.
func (t *Trial) makeChecks() (all result.Checks) {
	for _, c := range validate.CheckRun(t.Result, t.Profile) {
		switch c.Name {
		case result.CheckLoss:
			all = append(all, t.checkLoss(c))
		case result.CheckLoops:
			all = append(all, t.checkCallLoops(t.checkLoops(c)))
		case result.CheckDuplicates:
			all = append(all, t.waiveInReferenceRun(t.checkDuplicates(c)))
		case result.CheckEffects:
			all = append(all, t.waiveInReferenceRun(c))
		case result.CheckQueued:
		// The check of progress replaces it, since messages may still wait for a retry.
		case "expect.shed", "expect.confirmed_shortage":
		// A load that was not confirmed is no fault of the service; see invalidReason.
		case "expect.without_effect":
			// The check of effects covers it.
		default:
			all = append(all, c)
		}
	}
	all = append(all, t.allowPendingRetries(t.checkProgress()), t.checkRecovery(), t.hit(t.Result))
	return append(all, t.checkOtherPaths()...)
}

// isReferenceRun reports whether the trial is the one whose writes the others are compared with.
func (t *Trial) isReferenceRun() bool {
	seesMessages := t.Result.Known("messages.applied") || t.equalCounters() != ""
	comparesCommits := t.Profile.ComparesWrites() && t.Result.Commits() != nil
	return t.Name == SteadyLoad && comparesCommits && seesMessages
}

// waiveInReferenceRun makes a check not applicable if it is unknown only because this run is the reference, which
// has nothing to be compared with. It returns any other check unchanged.
func (t *Trial) waiveInReferenceRun(c result.Check) result.Check {
	// If some messages cause more calls or mails than others, only a reference run tells how many each should cause.
	hasUnevenEffects := slices.ContainsFunc(t.Result.Counted(), func(e result.Effects) bool { return e.Fewest < e.Most })
	isReferenceForEffects := t.Name == SteadyLoad && hasUnevenEffects && t.Profile.ComparesEffects()
	isReference := t.isReferenceRun() || isReferenceForEffects
	hasOtherCause := t.Result.Messages.NotAudited > 0 || t.Result.HasFinding(result.CodeWritesDiffer)
	if c.Status == result.CheckUnknown && isReference && !hasOtherCause {
		return c.With(result.CheckNotApplicable, "this is the reference run, whose writes the other drills are compared with")
	}
	return c
}

// checkDuplicates is unknown while the second delivery that the drill provoked may still be waiting.
func (t *Trial) checkDuplicates(c result.Check) result.Check {
	retriesMayWait := t.Result.Messages.QueuedAtEnd > 0 || t.Result.HasFinding(result.CodeNotDrained)
	if c.Status == result.CheckPass && t.Name == LostRetryAck && retriesMayWait {
		return c.With(result.CheckUnknown, "retries were still waiting at the end, so a duplicate effect could not be detected yet: raise drain.timeout")
	}
	return c
}

// checkLoops also fails for a requeue loop that ended, of which a run only warns, and for poison messages
// that circle through a retry queue. A drill tolerates a requeue loop only while a queue is blocked,
// since the service then has nowhere else to put the message.
func (t *Trial) checkLoops(c result.Check) result.Check {
	if loop, found := t.Result.Finding(result.CodeRequeueLoop); found && !t.blocksQueue {
		return c.FailedBy(loop)
	}
	if each := t.deliveriesPerPoisonMessage(); c.Status != result.CheckFail && each >= diagnosis.MaxPoisonDeliveries {
		return c.With(result.CheckFail, "%s still retried after about %s deliveries each: the service does not give up on poison messages",
			result.Plural(t.Result.Messages.QueuedAtEnd, "message"), result.CountText(each)).
			WithFix("limit the attempts, and park the messages that fail")
	}
	return c
}

// deliveriesPerPoisonMessage estimates how often each poison message was delivered. It returns 0 if
// none is still queued, or if the run cannot tell.
func (t *Trial) deliveriesPerPoisonMessage() int64 {
	m := &t.Result.Messages
	onlyPoisonIsRetried := t.poisons && len(t.Profile.Faults) == 0
	if !onlyPoisonIsRetried || m.QueuedAtEnd == 0 || t.Result.Observed.Lacks(result.SeeEachDelivery) {
		return 0
	}
	redeliveries := m.Delivered - m.Offered
	poisonMessages := m.QueuedAtEnd + m.Parked
	return 1 + redeliveries/poisonMessages
}

// checkProgress fails if messages are stuck: they wait for no retry and no timer of the broker, and the
// service has stopped finishing any.
func (t *Trial) checkProgress() result.Check {
	c := result.Check{Name: result.CheckProgress}
	drain := t.Result.Drain
	stuck := t.stuckCount()
	stallCodes := []string{result.CodePrefetchStalled, result.CodeNoReconnect, result.CodeConsumerTimeout, result.CodeMissedHeartbeats, result.CodeGivenUp}
	for _, f := range t.Result.Findings {
		if f.Severity == result.Error && slices.Contains(stallCodes, f.Code) {
			return c.FailedBy(f)
		}
	}
	m := &t.Result.Messages
	switch queued := m.QueuedAtEnd; {
	case queued > 0 && drain.TooShort():
		return c.With(result.CheckUnknown, "%s still queued, but %s", result.Plural(queued, "message"), drain.Shortfall().Message())
	case stuck == 0 && m.NotAudited > 0:
		return c.With(result.CheckUnknown, "the audit was incomplete")
	case stuck == 0 && mayLackAcks(m):
		return c.With(result.CheckNotApplicable, "only applied messages are left, which the check of acks judges")
	case stuck == 0:
		return c.With(result.CheckPass, "no message is stuck")
	case drain == nil || drain.IdleSeconds < result.StallTime.Seconds():
		return c.With(result.CheckUnknown, "%s", t.whyUnfinished(stuck))
	}
	stalled := fmt.Sprintf("%s still queued after %.0f s without progress", result.Plural(stuck, "message"), drain.IdleSeconds)
	if prefetch := t.prefetchOfRetries(); prefetch > 0 {
		return c.With(result.CheckFail, "%s: retries that are not due yet fill the prefetch of %d", stalled, prefetch).
			WithFix("let retries wait in a queue of their own")
	}
	return c.With(result.CheckFail, "%s: the service does not finish them", stalled).
		WithFix("look for the cause in service-1.log in the drill's directory")
}

// whyUnfinished explains the messages that are left of a service that has not stalled.
func (t *Trial) whyUnfinished(stuck int64) string {
	if t.poisons && t.Result.HasFinding(result.CodeServiceEnded) {
		return "the service exited, and had " + result.Plural(stuck, "message") +
			" left at the end: if an invalid message crashes it, catch that error and park the message"
	}
	return "the service was still working on " + result.Plural(stuck, "message") + " at the end: lower load.rate or raise drain.timeout"
}

// mayLackAcks reports whether applied messages are left that the service is not known to have acked. It prefers the
// proven count, NeverAcked, and falls back on the applied messages that returned to the queue when the service stopped.
func mayLackAcks(m *result.Messages) bool {
	return result.OrZero(cmp.Or(m.NeverAcked, m.Unacked)) > 0
}

// stuckCount returns the number of queued messages that are not waiting for a retry. In a drill without
// faults or poison messages, nothing should need a retry, so all of them count.
func (t *Trial) stuckCount() (n int64) {
	m := &t.Result.Messages
	provokesRetries := len(t.Profile.Faults) > 0 || t.poisons
	queuesWereRead := m.Queues != nil
	if !queuesWereRead || !provokesRetries {
		return m.QueuedAtEnd
	}
	for _, q := range m.Queues {
		// If a queue has no more messages than the service sent retries to it, all of them may be such retries.
		if q.Role == result.RoleWork && q.Messages > t.retriesTo(q.Name) {
			n += q.Messages
		}
	}
	if t.Result.Drain != nil { // leave out the retries that fell due after the service was stopped
		n = min(n, t.Result.Drain.Waiting)
	}
	return min(n, m.QueuedAtEnd)
}

// retriesDue returns the number of queued messages for which a retry is known to be due: they are in a retry queue, are
// the service's own retries, or wait for a timer of the broker.
func (t *Trial) retriesDue() (n int64) {
	m := &t.Result.Messages
	for _, q := range m.Queues {
		if q.Role == result.RoleRetry || (q.Role == result.RoleWork && q.Messages <= t.retriesTo(q.Name)) {
			n += q.Messages
		}
	}
	if t.Result.Drain != nil {
		n = max(n, t.Result.Drain.Hidden)
	}
	return min(n, m.QueuedAtEnd)
}

// retriesTo returns how many retries the service published to a queue that it consumes. Celery and
// Dramatiq hold them unacked until they are due.
func (t *Trial) retriesTo(queue string) (n int64) {
	for _, route := range PublishesOf(t.Result) {
		if route.RoutingKey == queue {
			n += route.Published
		}
	}
	return n
}

// prefetchOfRetries returns the prefetch limit of a consumer that was blocked by its own retries,
// or 0 if there is none. Such a consumer ended with a full prefetch window, and the service
// published at least that many retries to its queue.
func (t *Trial) prefetchOfRetries() int {
	if t.Result.Service == nil {
		return 0
	}
	for _, c := range t.Result.Service.Consumers {
		endedFull := c.Prefetch > 0 && c.Released >= int64(c.Prefetch) // Released were unacked when the channel closed
		if endedFull && t.retriesTo(c.Queue) >= int64(c.Prefetch) {
			return c.Prefetch
		}
	}
	return 0
}

const (
	// minRecoveryLoadSeconds is how many seconds of load must follow a fault for a service to show
	// its recovery.
	minRecoveryLoadSeconds = 3
	// recoveredShare is the share of the messages after a fault that a service must handle.
	recoveredShare = 0.25
)

// checkRecovery fails for a service that keeps failing messages after the fault has ended. A service has
// recovered if it handled as many messages as arrived before the fault, plus recoveredShare of those
// that arrived after it. With 100 messages before and 200 after, it must handle 150.
func (t *Trial) checkRecovery() result.Check {
	c := result.Check{Name: result.CheckRecovery}
	res := t.Result
	i := slices.IndexFunc(res.Phases, func(p result.Phase) bool { return p.Name == "load" })
	if !t.mustRecover || i < 0 || len(res.Faults) == 0 {
		return c.With(result.CheckNotApplicable, "the drill has no outage to recover from")
	}
	if t.isProducer() {
		return t.checkProducerRecovery(c, res.Phases[i].EndSeconds)
	}
	load := res.Phases[i]
	if t.CatchUp { // the load may have ended early, but the requirement follows from its planned duration
		load.EndSeconds = load.StartSeconds + t.Profile.Load.Duration.Seconds()
	}
	secondsBefore := t.Profile.Load.Warmup.Seconds() + (res.Faults[0].StartSeconds - load.StartSeconds)
	secondsAfter := load.EndSeconds - res.Faults[0].EndSeconds
	secondsToRecover := secondsAfter * (1 - recoveredShare) // after that, too little load is left for its share
	required := t.Profile.Load.Rate * (secondsBefore + secondsAfter*recoveredShare)
	required -= float64(res.DroppedByBroker()) // the service never got those, and the check of loss judges them
	handled := float64(res.Messages.Applied + res.Messages.Ignored)
	switch {
	case res.Messages.Settled > 0 && res.Known("messages.applied"):
		return c.With(result.CheckUnknown, "it is unknown whether the service meant to ignore the messages without a commit")
	case !res.Known("messages.applied"):
		return c.With(result.CheckUnknown, "%s", validate.SetDone(res)) // the advice to set service.done
	case secondsAfter < minRecoveryLoadSeconds:
		return c.With(result.CheckUnknown, "only %.1f s of load followed the outage", max(0, secondsAfter))
	case handled >= required:
		return c.With(result.CheckPass, "%s", summaryApplied(t))
	case res.Messages.NotAudited > 0 || t.allowPendingRetries(t.checkProgress()).Status == result.CheckUnknown:
		return c.With(result.CheckUnknown, "the service may not have had the time to apply the rest")
	case t.Name == DependencyOutage:
		return c.With(result.CheckFail, "only %s: the service still failed %.0f s after the dependency was back", summaryApplied(t), secondsToRecover).
			WithFix("while its circuit breaker is open, let messages wait or retry them")
	default:
		return c.With(result.CheckFail, "only %s: the service still failed %.0f s after the database was back", summaryApplied(t), secondsToRecover).
			WithFix("make it replace broken connections")
	}
}

// checkProducerRecovery is checkRecovery for a producer, which must publish a request that was due
// after its faults.
func (t *Trial) checkProducerRecovery(c result.Check, loadEnd float64) result.Check {
	faultsEnd := 0.0
	lastPublishedDue := t.Result.Requests.LastPublishedDueSeconds
	for _, f := range t.Result.Faults {
		faultsEnd = max(faultsEnd, f.EndSeconds)
	}
	switch after := loadEnd - faultsEnd; {
	case lastPublishedDue != nil && *lastPublishedDue >= faultsEnd:
		return c.With(result.CheckPass, "a request after the fault was published")
	case after < minRecoveryLoadSeconds:
		return c.With(result.CheckUnknown, "only %.1f s of load followed the fault", max(0, after))
	case t.Result.Requests.Pending+t.Result.Requests.NotAudited+t.Result.Requests.Undecided > 0:
		return c.With(result.CheckUnknown, "the service may yet publish the later requests")
	default:
		return c.With(result.CheckFail, "no request was published in the %.0f s after the fault", after).
			WithFix("make the service replace broken connections")
	}
}

// unknownRequiredCheck returns the first unknown check without which the drill of a producer shows
// nothing.
func (t *Trial) unknownRequiredCheck(checks result.Checks) (unknown result.Check, found bool) {
	if !t.isProducer() {
		return result.Check{}, false
	}
	names := []string{result.CheckEvents}
	switch t.Name {
	case FailedCommit, Deadlock: // these roll orders back, whose events must not be published
		names = append(names, result.CheckPhantoms)
	case RepeatedRequest:
		names = append(names, result.CheckAcceptance, result.CheckRepeats)
	}
	if !t.Result.EndsAtQueue() { // the run follows the events on to a consumer
		names = append(names, result.CheckLoss)
	}
	for _, name := range names {
		if c := checks.Named(name); c.Status == result.CheckUnknown {
			return c, true
		}
	}
	return result.Check{}, false
}

// PublishesOf returns what the service has published, by route. res may be nil.
func PublishesOf(res *result.Result) []result.ServicePublishes {
	if res == nil || res.Service == nil {
		return nil
	}
	return res.Service.Publishes
}

// ParkingQueues returns the parking queues that held messages at the end of a run.
func ParkingQueues(res *result.Result) (names []string) {
	if res == nil {
		return nil
	}
	for _, q := range res.Messages.Queues {
		if q.Role == result.RoleParking && q.Messages > 0 {
			names = append(names, q.Name)
		}
	}
	return names
}
