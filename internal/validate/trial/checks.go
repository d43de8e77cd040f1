package trial

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/diagnosis"
)

// makeChecks makes the checks of a trial: those of its run, with a stricter one for loops, and with
// progress in place of expect.queued, since messages may still wait for a retry. A load that was not
// confirmed is no fault of the service (see invalidReason), and effects covers expect.without_effect.
func (t *Trial) makeChecks() (all result.Checks) {
	for _, c := range validate.CheckRun(t.Result, t.Profile) {
		switch c.Name {
		case result.CheckLoops:
			all = append(all, t.checkCallLoops(t.checkLoops(c)))
		case result.CheckDuplicates:
			all = append(all, t.unlessReference(t.checkDuplicates(c)))
		case result.CheckEffects:
			all = append(all, t.unlessReference(c))
		case result.CheckQueued, "expect.shed", "expect.confirmed_shortage", "expect.without_effect":
		default:
			all = append(all, c)
		}
	}
	all = append(all, t.allowPendingRetries(t.checkProgress()), t.checkRecovery(), t.hit(t.Result))
	return append(all, checkOtherPaths(t.Result)...)
}

// isReferenceRun reports whether the trial is the one whose writes the others are compared with.
func (t *Trial) isReferenceRun() bool {
	return t.Name == SteadyLoad && t.Profile.ComparesWrites() && t.Result.Commits() != nil && t.Result.Known("messages.applied")
}

// unlessReference replaces a check that is unknown because the run has no reference run. It stays unknown if the
// run differs from one.
func (t *Trial) unlessReference(c result.Check) result.Check {
	isUneven := t.Name == SteadyLoad && slices.ContainsFunc(t.Result.Counted(), func(e result.Effects) bool { return e.Fewest < e.Most })
	if c.Status == result.CheckUnknown && (t.isReferenceRun() || isUneven && t.Profile.ComparesEffects()) && t.Result.Messages.NotAudited == 0 && !t.Result.HasFinding(result.CodeWritesDiffer) {
		return c.With(result.CheckNotApplicable, "this is the reference run, whose writes the other drills are compared with")
	}
	return c
}

// checkDuplicates is unknown while the second delivery that the drill provoked may still be waiting.
func (t *Trial) checkDuplicates(c result.Check) result.Check {
	res := t.Result
	if c.Status == result.CheckPass && t.Name == LostRetryAck && (res.Messages.QueuedAtEnd > 0 || res.HasFinding(result.CodeNotDrained)) {
		return c.With(result.CheckUnknown, "retries were still waiting at the end, so a duplicate effect could not be detected yet: raise drain.timeout")
	}
	return c
}

// checkLoops also fails for a requeue loop that ended, of which a run only warns, and for poison messages
// that circle through a retry queue. A drill tolerates a requeue loop only while a queue is blocked,
// since the service then has nowhere else to put the message.
func (t *Trial) checkLoops(c result.Check) result.Check {
	res := t.Result
	m := &t.Result.Messages
	if i := slices.IndexFunc(res.Findings, func(f result.Finding) bool { return f.Code == result.CodeRequeueLoop }); i >= 0 && !t.blocksQueue {
		return c.FailedBy(res.Findings[i])
	}
	if c.Status == result.CheckFail || !t.poisons || m.QueuedAtEnd == 0 || len(t.Profile.Faults) > 0 || res.Observed.Lacks(result.SeeEachDelivery) {
		return c
	}
	if each := 1 + (m.Delivered-m.Offered)/(m.QueuedAtEnd+m.Parked); each >= diagnosis.MaxPoisonDeliveries {
		return c.With(result.CheckFail, "%s still retried after about %s deliveries each: the service does not give up on poison messages",
			countText(m.QueuedAtEnd, "message"), numberText(each)).
			WithFix("limit the attempts, and park the messages that fail")
	}
	return c
}

// checkProgress fails if messages are stuck: they wait for no retry and no timer of the broker, and the
// service has stopped finishing any.
func (t *Trial) checkProgress() result.Check {
	c := result.Check{Name: result.CheckProgress}
	drain := t.Result.Drain
	stuck := t.stuckCount()
	for _, f := range t.Result.Findings {
		if f.Severity == result.Error && slices.Contains([]string{result.CodePrefetchStalled, result.CodeNoReconnect, result.CodeConsumerTimeout}, f.Code) {
			return c.FailedBy(f)
		}
	}
	m := &t.Result.Messages
	switch queued := m.QueuedAtEnd; {
	case queued > 0 && drain.TooShort():
		return c.With(result.CheckUnknown, "%s still queued, but %s", countText(queued, "message"), drain.Shortfall().Message())
	case stuck == 0 && m.NotAudited > 0:
		return c.With(result.CheckUnknown, "the audit was incomplete")
	case stuck == 0 && mayLackAcks(m):
		return c.With(result.CheckNotApplicable, "only applied messages are left, which the check of acks judges")
	case stuck == 0:
		return c.With(result.CheckPass, "no message is stuck")
	case drain == nil || drain.IdleSeconds < result.StallTime.Seconds():
		return c.With(result.CheckUnknown, "%s", t.whyUnfinished(stuck))
	}
	stalled := fmt.Sprintf("%s still queued after %.0f s without progress", countText(stuck, "message"), drain.IdleSeconds)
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
		return "the service exited, and had " + countText(stuck, "message") +
			" left at the end: if an invalid message crashes it, catch that error and park the message"
	}
	return "the service was still working on " + countText(stuck, "message") + " at the end: lower load.rate or raise drain.timeout"
}

// mayLackAcks reports whether applied messages are left that the service is not known to have acked.
func mayLackAcks(m *result.Messages) bool {
	n := cmp.Or(m.NeverAcked, m.Unacked)
	return n != nil && *n > 0
}

// stuckCount returns the number of queued messages that are not waiting for a retry. In a drill without
// faults or poison messages, nothing should need a retry, so all of them count. Otherwise the count at
// the end of the drain limits it, since a retry can fall due after the service has been stopped.
func (t *Trial) stuckCount() (n int64) {
	m := &t.Result.Messages
	if m.Queues == nil || len(t.Profile.Faults) == 0 && !t.poisons {
		return m.QueuedAtEnd
	}
	for _, q := range m.Queues {
		if q.Role == result.RoleWork && q.Messages > t.copiesTo(q.Name) {
			n += q.Messages
		}
	}
	if t.Result.Drain != nil {
		n = min(n, t.Result.Drain.Waiting)
	}
	return min(n, m.QueuedAtEnd)
}

// copiesTo returns how many retries the service published to a queue that it consumes. Celery and
// Dramatiq hold them unacked until they are due.
func (t *Trial) copiesTo(queue string) (n int64) {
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
		if c.Prefetch > 0 && min(c.Released, t.copiesTo(c.Queue)) >= int64(c.Prefetch) {
			return c.Prefetch
		}
	}
	return 0
}

// minRecoveryLoadSeconds is how many seconds of load must follow a fault for a service to show its
// recovery.
const minRecoveryLoadSeconds = 3

// checkRecovery fails for a service that keeps failing messages after the fault has ended. A service has
// recovered if it applied as many messages as arrived before the fault, plus a quarter of those that
// arrived after it.
func (t *Trial) checkRecovery() result.Check {
	c := result.Check{Name: result.CheckRecovery}
	res := t.Result
	i := slices.IndexFunc(res.Phases, func(p result.Phase) bool { return p.Name == "load" })
	if !t.mustRecover || i < 0 || len(res.Faults) == 0 {
		return c.With(result.CheckNotApplicable, "the drill has no outage to recover from")
	}
	if res.Requests != nil {
		return t.checkProducerRecovery(c, res.Phases[i].EndSeconds)
	}
	load := res.Phases[i]
	if t.CatchUp { // an early end does not lower the bar
		load.EndSeconds = load.StartSeconds + t.Profile.Load.Duration.Seconds()
	}
	before := res.Faults[0].StartSeconds - load.StartSeconds
	after := load.EndSeconds - res.Faults[0].EndSeconds
	switch {
	case res.Messages.Settled > 0 && res.Known("messages.applied"):
		return c.With(result.CheckUnknown, "it is unknown whether the service meant to ignore the messages without a commit")
	case !res.Known("messages.applied"):
		return c.With(result.CheckUnknown, "%s", validate.SetDone(res))
	case after < minRecoveryLoadSeconds:
		return c.With(result.CheckUnknown, "only %.1f s of load followed the outage", max(0, after))
	case float64(res.Messages.Applied+res.Messages.Ignored) >= t.Profile.Load.Rate*(t.Profile.Load.Warmup.Seconds()+before+after/4):
		return c.With(result.CheckPass, "%s", summaryApplied(t))
	case res.Messages.NotAudited > 0 || t.allowPendingRetries(t.checkProgress()).Status == result.CheckUnknown:
		return c.With(result.CheckUnknown, "the service may not have had the time to apply the rest")
	case t.Name == DependencyOutage:
		return c.With(result.CheckFail, "only %s: the service still failed %.0f s after the dependency was back", summaryApplied(t), after*3/4).
			WithFix("while its circuit breaker is open, let messages wait or retry them")
	default:
		return c.With(result.CheckFail, "only %s: the service still failed %.0f s after the database was back",
			summaryApplied(t), after*3/4).
			WithFix("make it replace broken connections")
	}
}

// checkProducerRecovery is checkRecovery for a producer, which must publish a request that was due
// after its faults.
func (t *Trial) checkProducerRecovery(c result.Check, loadEnd float64) result.Check {
	healed := 0.0
	last := t.Result.Requests.LastPublishedDueSeconds
	for _, f := range t.Result.Faults {
		healed = max(healed, f.EndSeconds)
	}
	switch after := loadEnd - healed; {
	case last != nil && *last >= healed:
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
// nothing, or the zero value if there is none.
func (t *Trial) unknownRequiredCheck(checks result.Checks) result.Check {
	if t.Result.Requests == nil {
		return result.Check{}
	}
	names := []string{result.CheckEvents}
	switch t.Name {
	case FailedCommit, Deadlock:
		names = append(names, result.CheckPhantoms)
	case RepeatedRequest:
		names = append(names, result.CheckAcceptance, result.CheckRepeats)
	}
	if !t.Result.EndsAtQueue() {
		names = append(names, result.CheckLoss)
	}
	for _, name := range names {
		if c := checks.Named(name); c.Status == result.CheckUnknown {
			return c
		}
	}
	return result.Check{}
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
