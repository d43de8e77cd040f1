package diagnosis

import "spillway/internal/validate/account"

// This file finds the cause of each message that has a problem.

func (j *join) add(e account.Exception) {
	t := j.Histories.At(e.Seq)
	if e.Problems&account.Duplicated != 0 {
		j.addToGroup(j.whyDuplicated(e.Seq, &t), e.Seq, &t)
	}
	if e.Problems&account.WithoutEffect != 0 && !j.audit.Bad(e.Seq) {
		j.addWithoutEffect(e.Seq, &t)
	}
	switch {
	case e.Problems&account.Lost != 0 && j.audit.QueueDeleted && !t.Has(Acked|AutoAcked|Rejected):
		j.groups[lostWithQueue].messages++
		j.groups[lostWithQueue].queue = &Queue{} // its name changes
	case e.Problems&account.Lost != 0 && j.lacksOnlyEvent(e.Seq, &t):
		j.addToGroup(lostEvent, e.Seq, &t)
	case !j.Complete:
	case e.Problems&account.Lost != 0:
		j.addLooping(j.whyLost(e.Seq, &t), e.Seq, &t)
	case e.Problems&(account.Stuck|account.Unacked) != 0:
		j.addStuck(e, &t)
	case e.Problems&account.Parked != 0:
		j.addParked(e.Seq, &t)
	}
}

// lacksOnlyEvent reports whether a lost message is committed, and the service has not asked for another attempt.
func (j *join) lacksOnlyEvent(seq int64, t *History) bool {
	return j.audit.AwaitsEvent != nil && j.audit.AwaitsEvent(seq) && !j.audit.Bad(seq) && !t.Has(Rejected|Requeued) && !j.copied(t)
}

func (j *join) whyDuplicated(seq int64, t *History) cause {
	switch republished := j.Republished.At(seq); {
	case j.Complete && t.Has(Delivered) && !t.Has(DeliveredAgain):
		return duplicatedInOneDelivery
	case republished:
		return duplicatedByPublish
	case t.Has(Redelivered):
		return duplicatedByRedelivery
	case t.Has(Retried):
		return duplicatedByRetry
	default:
		return duplicated
	}
}

// addWithoutEffect distinguishes a likely refusal from a message whose first attempt failed.
func (j *join) addWithoutEffect(seq int64, t *History) {
	j.addToGroup(withoutEffect, seq, t)
	if t.Has(Redelivered | Retried) {
		j.addToGroup(withoutEffectAfterRetry, seq, t)
	} else {
		j.refusals++
	}
}

// whyLost derives the cause from how the last delivery ended.
func (j *join) whyLost(seq int64, t *History) cause {
	switch {
	case t.Has(Rejected|Requeued) && j.audit.DeadLettering[j.queueAt(t.Queue).Counts.Queue]:
		return lostAsDeadLetter
	case t.Has(Rejected):
		return lostByReject
	case t.Has(Requeued) && j.Loops[seq].Requeues >= loopThreshold:
		return lostInRequeueLoop
	case t.Has(Requeued):
		return lostAfterRequeue
	case t.Has(Released) && j.inCrashLoop(t):
		return lostInCrashLoop
	case !t.Has(Acked | AutoAcked):
		return unknownCause // the broker still had it
	case j.copied(t):
		return j.whyCopyLost(t)
	case t.Has(AutoAcked):
		return lostByAutoAck
	default:
		return j.whyAckedAndLost(seq)
	}
}

func (j *join) whyAckedAndLost(seq int64) cause {
	switch a := &j.audit; {
	case a.Bad(seq):
		return lostByAck
	case a.CameLate != nil && a.CameLate(seq):
		return lostAsLate
	case a.HasCommit != nil && a.HasCommit(seq):
		return lostAfterCommit
	default:
		return lostByAck
	}
}

func (j *join) whyCopyLost(t *History) cause {
	switch r := j.Routes[t.Route-1]; {
	case t.Copy == CopyReturned:
		return copyWasReturned
	case t.Copy == CopyNacked:
		return copyWasNacked
	case t.Copy == CopyUnconfirmed && r.Failure != "":
		return copyClosedChannel
	case t.Copy == CopyConfirmed && !r.NotMandatory:
		return copyWasDropped
	default:
		return copyVanished
	}
}

func (j *join) inCrashLoop(t *History) bool {
	return int(t.Releases) >= j.audit.Disruptions+crashThreshold
}

// addLooping adds a message to the group of its cause and, if the cause is a loop, records how
// often the message came back.
func (j *join) addLooping(c cause, seq int64, t *History) {
	g := j.addToGroup(c, seq, t)
	switch c {
	case lostInCrashLoop, stuckInCrashLoop, parkedAfterCrashLoop:
		g.repeats = max(g.repeats, int64(t.Releases))
	case lostInRequeueLoop, stuckInRequeueLoop:
		g.repeats += j.Loops[seq].Requeues
		j.explained[seq] = true
	}
}

// addStuck classifies a message that is still in a queue. One that was already handled can block
// its queue too.
func (j *join) addStuck(e account.Exception, t *History) {
	handled := e.Problems&account.Unacked != 0
	switch {
	case j.heldIdle(t):
		if g := j.addToGroup(heldUnsettled, e.Seq, t); handled {
			g.handled++
		}
	case j.Loops[e.Seq].Requeues >= loopThreshold && j.Loops[e.Seq].Last.After(j.audit.HealedAt):
		j.addLooping(stuckInRequeueLoop, e.Seq, t)
	case j.inCrashLoop(t):
		j.addLooping(stuckInCrashLoop, e.Seq, t)
	case t.Has(Revoked|TakenBack) && j.byTimeout(t) && !handled:
		j.addToGroup(stuckAfterTimeout, e.Seq, t)
	case t.Has(Revoked) && !t.Has(TakenBack) && j.byTimeout(t): // addRisks counts those that were redelivered
		j.addToGroup(heldUntilTimeout, e.Seq, t)
	case !handled:
		j.addWaiting(e)
	}
}

// byTimeout reports whether a revoked message that is back in its queue proves a consumer timeout.
// The queue was not deleted, so only a fault of its node could also have cancelled the consumer.
func (j *join) byTimeout(t *History) bool {
	return j.queueAt(t.Queue).TimeoutNamed || j.audit.Disruptions == 0
}

// addWaiting records a stuck message that shows no cause of its own. Its queue may have lost its
// consumer.
func (j *join) addWaiting(e account.Exception) {
	for _, name := range e.Queues {
		if j.QueuesByName[name] != nil {
			j.waiting[name]++
			return
		}
	}
}

// addParked finds risks that only a parked message proves: the message looped until a delivery
// limit, or its copy had no confirm.
func (j *join) addParked(seq int64, t *History) {
	switch {
	case t.Has(Released) && j.inCrashLoop(t) && j.audit.Exits >= crashThreshold:
		j.addLooping(parkedAfterCrashLoop, seq, t)
	case t.Has(AckedUnconfirmed) && !t.Has(AckedEarly) && j.copied(t):
		j.addToGroup(ackedBeforeConfirm, seq, t)
	}
}
