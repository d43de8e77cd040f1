package diagnosis

import "spillway/internal/validate/account"

// This file finds the cause of each message that has a problem. History.Has(A|B) reports whether either flag is set.

func (d *diagnoser) classifyException(e account.Exception) {
	history := d.Histories.At(e.Seq)
	if e.Problems&account.Duplicated != 0 {
		d.addToGroup(d.whyDuplicated(e.Seq, &history), e.Seq, &history)
	}
	if e.Problems&account.WithoutEffect != 0 && !d.audit.Bad(e.Seq) {
		d.addWithoutEffect(e.Seq, &history)
	}
	isLost := e.Problems&account.Lost != 0
	wasSettled := history.Has(Acked | AutoAcked | Rejected)
	switch {
	case isLost && d.audit.QueueDeleted && !wasSettled:
		d.groups[lostWithQueue].messages++
		d.groups[lostWithQueue].queue = &Queue{} // the finding names no queue, since the queue's name changes
	case isLost && d.lacksOnlyEvent(e.Seq, &history):
		d.addToGroup(lostEvent, e.Seq, &history)
	case !d.Complete: // the causes below rest on the last delivery, which the proxy may have missed
	case isLost:
		why := d.whyLost(e.Seq, &history)
		d.addWithRepeats(why, e.Seq, &history)
		if why == unknownCause {
			d.lostWithoutCause++
		}
	case e.Problems&(account.Stuck|account.Unacked) != 0:
		d.addStuck(e, &history)
	case e.Problems&account.Parked != 0:
		d.addParked(e.Seq, &history)
	}
}

// lacksOnlyEvent reports whether a valid message counts as lost only because the event of service.done.event never
// came: it is committed, and the service did not treat it as a failure.
func (d *diagnoser) lacksOnlyEvent(seq int64, history *History) bool {
	awaitsEvent := d.audit.AwaitsEvent != nil && d.audit.AwaitsEvent(seq)
	if !awaitsEvent || d.audit.Bad(seq) {
		return false
	}
	hasFailed := history.Has(Rejected|Requeued) || d.publishedCopy(history)
	return !hasFailed
}

func (d *diagnoser) whyDuplicated(seq int64, history *History) cause {
	switch {
	case d.Complete && history.Has(Delivered) && !history.Has(DeliveredAgain):
		return duplicatedInOneDelivery
	case d.Republished.At(seq):
		return duplicatedByPublish
	case history.Has(Redelivered):
		return duplicatedByRedelivery
	case history.Has(Retried):
		return duplicatedByRetry
	default:
		return duplicated
	}
}

// addWithoutEffect counts a message that was handled without an effect. If it came a second time, its failed first
// attempt may have left a claim. Otherwise, or if it is a late event, the service has probably refused it on purpose.
func (d *diagnoser) addWithoutEffect(seq int64, history *History) {
	d.addToGroup(withoutEffect, seq, history)
	if history.Has(Redelivered|Retried) && !d.cameLate(seq) {
		d.addToGroup(withoutEffectAfterRetry, seq, history)
	} else {
		d.refusals++
	}
}

func (d *diagnoser) cameLate(seq int64) bool { return d.audit.CameLate != nil && d.audit.CameLate(seq) }

// whyLost derives the cause from how the last delivery ended.
func (d *diagnoser) whyLost(seq int64, history *History) cause {
	switch {
	case history.Has(Rejected|Requeued) && d.audit.DeadLettering[d.queueAt(history.Queue).Counts.Queue]:
		return lostAsDeadLetter
	case history.Has(Rejected):
		return lostByReject
	case history.Has(Requeued) && d.Loops[seq].Requeues >= loopThreshold:
		return lostInRequeueLoop
	case history.Has(Requeued):
		return lostAfterRequeue
	case history.Has(Released) && d.inCrashLoop(history):
		return lostInCrashLoop
	case history.Has(Released) && d.missedHeartbeats(history):
		return lostByHeartbeats
	case !history.Has(Acked | AutoAcked):
		return unknownCause // the broker still had it
	case d.publishedCopy(history):
		return d.whyCopyLost(history)
	case history.Has(AutoAcked):
		return lostByAutoAck
	default:
		return d.whyAckedAndLost(seq)
	}
}

func (d *diagnoser) whyAckedAndLost(seq int64) cause {
	switch a := &d.audit; {
	case a.Bad(seq): // the causes below apply only to a message that can be handled
		return lostByAck
	case a.Overdue[seq]: // it was stored for a background job, which did not finish it
		return lostByJob
	case d.cameLate(seq) && !a.LossAllowsForLate: // otherwise a skipped late event would not have counted as lost
		return lostAsLate
	case a.HasCommit != nil && a.HasCommit(seq):
		return lostAfterCommit
	default:
		return lostByAck
	}
}

func (d *diagnoser) whyCopyLost(history *History) cause {
	route := d.Routes[history.Route-1] // routes are numbered from 1
	brokerClosedChannel := route.Failure != ""
	isMandatory := !route.NotMandatory
	switch {
	case history.Copy == CopyReturned:
		return copyWasReturned
	case history.Copy == CopyNacked:
		return copyWasNacked
	case history.Copy == CopyUnconfirmed && brokerClosedChannel:
		return copyClosedChannel
	case history.Copy == CopyConfirmed && isMandatory: // it was not returned, so it has reached a queue
		return copyWasDropped
	default:
		return copyVanished
	}
}

// inCrashLoop reports whether channels closed while holding the message clearly more often than the faults explain.
func (d *diagnoser) inCrashLoop(history *History) bool {
	return int(history.Releases) >= d.audit.Disruptions+crashThreshold
}

// missedHeartbeats reports whether the broker closed a connection that held the message because the service was silent,
// and did so more often than the faults explain.
func (d *diagnoser) missedHeartbeats(history *History) bool {
	return history.Closure&MissedHeartbeats != 0 && d.queueAt(history.Queue).Silences > d.audit.Disruptions
}

// addWithRepeats adds a message to the group of its cause and, if the cause is a loop, records how
// often the message came back.
func (d *diagnoser) addWithRepeats(c cause, seq int64, history *History) {
	g := d.addToGroup(c, seq, history)
	switch c {
	case lostInCrashLoop, stuckInCrashLoop, parkedAfterCrashLoop:
		g.repeats = max(g.repeats, int64(history.Releases))
	case lostInRequeueLoop, stuckInRequeueLoop:
		g.repeats += d.Loops[seq].Requeues
		d.explained[seq] = true
	}
}

// addStuck classifies a message that is still in a queue. One that was already handled can block
// its queue too.
func (d *diagnoser) addStuck(e account.Exception, history *History) {
	handled := e.Problems&account.Unacked != 0
	loop := d.Loops[e.Seq]
	loopsAfterFaults := loop.Requeues >= loopThreshold && loop.Last.After(d.audit.HealedAt)
	timedOut := history.Has(Revoked|TakenBack) && d.provesConsumerTimeout(history)
	switch {
	case d.missedHeartbeats(history) && !d.inCrashLoop(history):
		d.addToGroup(stuckByHeartbeats, e.Seq, history)
	case d.heldIdle(history):
		g := d.addToGroup(heldUnsettled, e.Seq, history)
		if handled {
			g.handled++
		}
	case loopsAfterFaults:
		d.addWithRepeats(stuckInRequeueLoop, e.Seq, history)
	case d.inCrashLoop(history):
		d.addWithRepeats(stuckInCrashLoop, e.Seq, history)
	case timedOut && !handled:
		d.addToGroup(stuckAfterTimeout, e.Seq, history)
	case timedOut && !history.Has(TakenBack): // addRisks counts those that were taken back
		d.addToGroup(heldUntilTimeout, e.Seq, history)
	case !handled:
		d.addWaiting(e)
	}
}

// provesConsumerTimeout reports whether a consumer timeout is why the broker stopped the consumer of a message. Either
// the broker said so, or no other cause is left: there was no disruption, and the queue was not deleted, since it got
// the message back.
func (d *diagnoser) provesConsumerTimeout(history *History) bool {
	return d.queueAt(history.Queue).TimeoutNamed || d.audit.Disruptions == 0
}

// addWaiting records a stuck message that shows no cause of its own. Its queue may have lost its
// consumer.
func (d *diagnoser) addWaiting(e account.Exception) {
	for _, name := range e.Queues {
		if d.QueuesByName[name] != nil {
			d.waiting[name]++
			return
		}
	}
}

// addParked finds risks that only a parked message proves: the message looped until a delivery
// limit, or its copy had no confirm. It leaves out the messages with AckedEarly, which addRisks counts.
func (d *diagnoser) addParked(seq int64, history *History) {
	switch {
	case history.Has(Released) && d.inCrashLoop(history) && d.audit.Exits >= crashThreshold:
		d.addWithRepeats(parkedAfterCrashLoop, seq, history)
	case history.Has(AckedUnconfirmed) && !history.Has(AckedEarly) && d.publishedCopy(history):
		d.addToGroup(ackedBeforeConfirm, seq, history)
	}
}
