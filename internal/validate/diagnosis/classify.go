package diagnosis

import "spillway/internal/validate/account"

// This file finds the cause of each message that has a problem.

func (j *join) add(e account.Exception) {
	t := j.trails.At(e.Seq)
	if e.Problems&account.Duplicated != 0 {
		j.addToGroup(j.whyDuplicated(e.Seq, &t), e.Seq, &t)
	}
	if e.Problems&account.WithoutEffect != 0 && !j.audit.Bad(e.Seq) {
		j.addWithoutEffect(e.Seq, &t)
	}
	switch {
	case e.Problems&account.Lost != 0 && j.audit.QueueDeleted && !t.has(acked|autoAcked|rejected):
		j.groups[lostWithQueue].messages++
		j.groups[lostWithQueue].queue = &queue{} // its name changes
	case !j.sawAllTraffic():
	case e.Problems&account.Lost != 0:
		j.addLooping(j.whyLost(e.Seq, &t), e.Seq, &t)
	case e.Problems&(account.Stuck|account.Unacked) != 0:
		j.addStuck(e, &t)
	case e.Problems&account.Parked != 0:
		j.addParked(e.Seq, &t)
	}
}

func (j *join) whyDuplicated(seq int64, t *trail) cause {
	switch republished := j.republished.At(seq); {
	case j.sawAllTraffic() && t.has(delivered) && !t.has(deliveredAgain):
		return duplicatedInOneDelivery
	case republished:
		return duplicatedByPublish
	case t.has(redelivered):
		return duplicatedByRedelivery
	case t.has(retried):
		return duplicatedByRetry
	default:
		return duplicated
	}
}

// addWithoutEffect distinguishes a likely refusal from a message whose first attempt failed.
func (j *join) addWithoutEffect(seq int64, t *trail) {
	j.addToGroup(withoutEffect, seq, t)
	if t.has(redelivered | retried) {
		j.addToGroup(withoutEffectAfterRetry, seq, t)
	} else {
		j.refusals++
	}
}

// whyLost derives the cause from how the last delivery ended.
func (j *join) whyLost(seq int64, t *trail) cause {
	switch {
	case t.has(rejected|requeued) && j.audit.DeadLettering[j.queues.at(t.queue).counts.Queue]:
		return lostAsDeadLetter
	case t.has(rejected):
		return lostByReject
	case t.has(requeued) && j.loops[seq].requeues >= loopThreshold:
		return lostInRequeueLoop
	case t.has(requeued):
		return lostAfterRequeue
	case t.has(released) && j.inCrashLoop(t):
		return lostInCrashLoop
	case !t.has(acked | autoAcked):
		return unknownCause // the broker still had it
	case j.copied(t):
		return j.whyCopyLost(t)
	case t.has(autoAcked):
		return lostByAutoAck
	default:
		return lostByAck
	}
}

func (j *join) whyCopyLost(t *trail) cause {
	switch r := j.routes.used[t.route-1]; {
	case t.copy == copyReturned:
		return copyWasReturned
	case t.copy == copyNacked:
		return copyWasNacked
	case t.copy == copyUnconfirmed && r.failure != "":
		return copyClosedChannel
	case t.copy == copyConfirmed && !r.notMandatory:
		return copyWasDropped
	default:
		return copyVanished
	}
}

func (j *join) inCrashLoop(t *trail) bool {
	return int(t.releases) >= j.audit.Disruptions+crashThreshold
}

// addLooping adds a message to the group of its cause and, if the cause is a loop, records how
// often the message came back.
func (j *join) addLooping(c cause, seq int64, t *trail) {
	g := j.addToGroup(c, seq, t)
	switch c {
	case lostInCrashLoop, stuckInCrashLoop, parkedAfterCrashLoop:
		g.repeats = max(g.repeats, int64(t.releases))
	case lostInRequeueLoop, stuckInRequeueLoop:
		g.repeats += j.loops[seq].requeues
		j.explained[seq] = true
	}
}

// addStuck classifies a message that is still in a queue. One that was already handled can block
// its queue too.
func (j *join) addStuck(e account.Exception, t *trail) {
	handled := e.Problems&account.Unacked != 0
	switch {
	case j.heldIdle(t):
		if g := j.addToGroup(heldUnsettled, e.Seq, t); handled {
			g.handled++
		}
	case j.loops[e.Seq].requeues >= loopThreshold && j.loops[e.Seq].last.After(j.audit.HealedAt):
		j.addLooping(stuckInRequeueLoop, e.Seq, t)
	case j.inCrashLoop(t):
		j.addLooping(stuckInCrashLoop, e.Seq, t)
	case t.has(revoked|takenBack) && j.byTimeout(t) && !handled:
		j.addToGroup(stuckAfterTimeout, e.Seq, t)
	case t.has(revoked) && !t.has(takenBack) && j.byTimeout(t): // addRisks counts those that were redelivered
		j.addToGroup(heldUntilTimeout, e.Seq, t)
	case !handled:
		j.addWaiting(e)
	}
}

// byTimeout reports whether a revoked message that is back in its queue proves a consumer timeout.
// The queue was not deleted, so only a fault of its node could also have cancelled the consumer.
func (j *join) byTimeout(t *trail) bool {
	return j.queues.at(t.queue).timeoutNamed || j.audit.Disruptions == 0
}

// addWaiting records a stuck message that shows no cause of its own. Its queue may have lost its
// consumer.
func (j *join) addWaiting(e account.Exception) {
	for _, name := range e.Queues {
		if j.queues.byName[name] != nil {
			j.waiting[name]++
			return
		}
	}
}

// addParked finds risks that only a parked message proves: the message looped until a delivery
// limit, or its copy had no confirm.
func (j *join) addParked(seq int64, t *trail) {
	switch {
	case t.has(released) && j.inCrashLoop(t) && j.audit.Exits >= crashThreshold:
		j.addLooping(parkedAfterCrashLoop, seq, t)
	case t.has(ackedUnconfirmed) && !t.has(ackedEarly) && j.copied(t):
		j.addToGroup(ackedBeforeConfirm, seq, t)
	}
}
