package diagnosis

import (
	"iter"
	"slices"
	"strings"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// Audit is what the run knows about its messages after the audit.
type Audit struct {
	Exceptions       iter.Seq[account.Exception]
	Bad              func(seq int64) bool // whether load.bad made the message invalid on purpose
	Failing          account.Problem      // problems that exceed the profile's expect, and so fail the run
	MaxWithoutEffect *int64               // expect.without_effect: how many valid messages may have no effect; nil if not set
	// Disruptions is the number of times that a fault may have closed the service's connections.
	Disruptions int
	// HealedAt is when the last fault ended. Later failures are not attributed to a fault.
	HealedAt time.Time
	// Exits is the number of times that a process of the service exited by itself.
	Exits int
	// Crashes is the number of those exits that were not clean, in a run without faults.
	Crashes int
	// LossIsLowerBound means that some messages can be lost without being counted.
	LossIsLowerBound bool
	// DeadLettering names the queues whose dead letters have a route to a queue.
	DeadLettering map[string]bool
	// BrokenDeadLettering says for each queue with a dead-letter exchange why that reaches no queue.
	BrokenDeadLettering map[string]string
	// Drops is what the broker has dropped, or may have. That is no defect of the service.
	Drops account.Drops
	// ParkingRefused means that a fault has kept messages from reaching the parking queue.
	ParkingRefused bool
	// DeliveryLimits has the limit of each quorum queue that has one on RabbitMQ 4.0 to 4.2.
	DeliveryLimits map[string]int64
	// QueueDeleted means that the broker deletes the work queue when the service's connection
	// closes, and that the connection may have closed during the run.
	QueueDeleted bool
	// HasCommit, if not nil, reports whether a commit names a message.
	HasCommit func(seq int64) bool
	// Overdue has the messages that the service has stored for a job, and not finished in time.
	Overdue map[int64]bool
	// Discarded has the invalid messages that the service gave up on purpose, and that no queue has kept. They are not lost.
	Discarded []int64
	// CameLate, if not nil, reports whether a message came after a newer event of the same order.
	CameLate func(seq int64) bool
	// LossAllowsForLate means that loss was judged from the service's commits, which already excuses a late event that
	// the service skipped. Being late is then not the cause of any loss.
	LossAllowsForLate bool
	// AwaitsEvent, if not nil, reports whether a message has a commit, but counts as handled only
	// once the service publishes the event of service.done.event.
	AwaitsEvent func(seq int64) bool
	// ValidMessagesErr means that the service has logged an error, although the run sent only valid
	// messages.
	ValidMessagesErr bool
	// Celery means that the service is a Celery worker, whose acks are not sent by the user's code.
	Celery bool
}

// crashThreshold is how often a message must be released, beyond the releases that faults explain,
// to count as a crash loop. A delivery is released when its channel closes before an ack or reject.
const crashThreshold = 2

// Diagnose returns the defects that the evidence shows, most severe first, and then the risks.
func (w *Wire) Diagnose(audit Audit) []result.Finding {
	d := &diagnoser{Wire: w, audit: audit, waiting: map[string]int64{}, explained: map[int64]bool{}}
	d.countHealthyByRoute() // classifyException needs these counts
	for e := range audit.Exceptions {
		d.classifyException(e)
	}
	d.addStalled()
	d.addRisks()
	d.addBeyondLimit()
	return append(d.sortedFindings(), w.warnOfDiscarded(audit)...)
}

// warnOfDiscarded returns, as a warning, the finding that the discarded messages would have if they counted as lost.
func (w *Wire) warnOfDiscarded(audit Audit) []result.Finding {
	audit.Failing = 0
	audit.LossIsLowerBound = false
	d := &diagnoser{Wire: w, audit: audit}
	for _, seq := range audit.Discarded {
		if history := w.Histories.At(seq); history.Has(Rejected) {
			d.addToGroup(lostAsDeadLetter, seq, &history)
		}
	}
	if d.groups[lostAsDeadLetter].messages == 0 {
		return nil
	}
	return []result.Finding{d.findingFor(lostAsDeadLetter)}
}

// NeverAcked counts the handled messages that the service held without an ack until it was stopped,
// while idle for longer than any delivery had taken. It is 0 if the wire observation is incomplete.
func (w *Wire) NeverAcked(exceptions iter.Seq[account.Exception]) (n int64) {
	if !w.Complete {
		return 0
	}
	for e := range exceptions {
		if history := w.Histories.At(e.Seq); e.Problems&account.Unacked != 0 && w.heldIdle(&history) {
			n++
		}
	}
	return n
}

// TimedOut counts the handled messages that are still in a queue after the broker stopped their
// consumer. The broker ignores a late ack, so they do not show that an ack is missing.
func (w *Wire) TimedOut(exceptions iter.Seq[account.Exception]) (n int64) {
	for e := range exceptions {
		if history := w.Histories.At(e.Seq); e.Problems&account.Unacked != 0 && history.Has(Revoked|TakenBack) && !w.heldIdle(&history) {
			n++
		}
	}
	return n
}

// heldIdle reports whether an idle consumer held the message until the end. It excludes the
// service's own copies, which frameworks hold on purpose until a retry is due, and deliveries that
// the broker has revoked.
func (w *Wire) heldIdle(history *History) bool {
	return history.isUnsettled() && !history.Has(OwnCopy|Revoked) && w.queueAt(history.Queue).AtStop.IdleFor > 0
}

// diagnoser is the state of one Diagnose call: it joins the evidence with the audit, and groups the
// messages with a problem by cause.
type diagnoser struct {
	*Wire

	audit            Audit
	groups           [numCauses]group
	waiting          map[string]int64     // stuck messages without a cause of their own, by queue
	explained        map[int64]bool       // looping messages that already have a cause
	healthyByRoute   [MaxPlaces + 1]int64 // by route: messages that were published to it, and took effect at their only delivery
	refusals         int64                // likely business refusals: valid messages without an effect that were delivered only once
	lostWithoutCause int64                // lost messages that are in no group with a finding
}

// group is the messages with one cause.
type group struct {
	messages int64
	bad      int64 // subset of messages: invalid on purpose
	handled  int64 // subset of messages: had an effect
	behind   int64 // subset of messages: valid, and prefetched behind another when their channel last closed
	repeats  int64 // total requeues, or the maximum releases of one message
	queue    *Queue
	route    *Route
	several  bool // the messages span several queues or routes
}

// outputThreshold tells the routes of a service's output events from those of its retries; both
// reuse the id of the input message. A route carries output events if at least this many healthy
// messages were published to it. A retry route may have a few too: those whose commit succeeded but
// returned an error.
const outputThreshold = 10

// countHealthyByRoute counts the messages that were delivered once, and subtracts those with a problem.
func (d *diagnoser) countHealthyByRoute() {
	for _, history := range d.Histories.All() {
		if !history.Has(DeliveredAgain) {
			d.healthyByRoute[history.Route]++
		}
	}
	for e := range d.audit.Exceptions {
		if history := d.Histories.At(e.Seq); !history.Has(DeliveredAgain) {
			d.healthyByRoute[history.Route]--
		}
	}
}

// publishedCopy reports whether the service's publish after the message's last delivery was a copy of the
// message, as for a retry, and not an output event.
func (d *diagnoser) publishedCopy(history *History) bool {
	if history.Copy == NoCopy {
		return false
	}
	return history.Copy == CopyNacked || d.healthyByRoute[history.Route] < outputThreshold
}

// addToGroup counts a message in the group of cause c, and returns the group. The group keeps the
// queue of its first message, and also the route if the cause is a lost copy.
func (d *diagnoser) addToGroup(c cause, seq int64, history *History) *group {
	g := &d.groups[c]
	q := d.queueAt(history.Queue)
	var r *Route
	if history.Route != 0 && c.isLostCopy() {
		r = d.Routes[history.Route-1] // routes are numbered from 1
	}
	if g.messages == 0 {
		g.queue = q
		g.route = r
	}
	isNamedByQueue := r == nil // the finding for a lost copy names its route instead
	isOtherQueue := isNamedByQueue && q.ID != g.queue.ID
	if r != g.route || isOtherQueue {
		g.several = true
	}
	g.addMessage(d.audit.Bad(seq))
	if history.Closure&Prefetched != 0 && !d.audit.Bad(seq) {
		g.behind++
	}
	return g
}

func (g *group) addMessage(bad bool) {
	g.messages++
	if bad {
		g.bad++
	}
}

// addStalled finds the queues whose messages wait for a consumer that is gone. It also drops the
// group heldUnsettled if all its messages were handled and none waits behind them.
func (d *diagnoser) addStalled() {
	if held := &d.groups[heldUnsettled]; held.messages > 0 && held.messages == held.handled && d.countWaiting(held) == 0 {
		*held = group{} // all work was done; the run reports the missing acks
	}
	explained := []*Queue{d.groups[stuckInCrashLoop].queue, d.groups[stuckByHeartbeats].queue} // these have their own findings
	g := &d.groups[withoutConsumer]
	for name, n := range d.waiting {
		q := d.QueuesByName[name]
		hasConsumer := q.AtStop.AbandonedFor == 0
		if hasConsumer || slices.Contains(explained, q) {
			continue
		}
		g.several = g.queue != nil
		if g.queue == nil || name < g.queue.Counts.Queue { // the first by name, whatever the order of the map
			g.queue = q
		}
		g.messages += n
	}
}

// countWaiting returns the number of messages that wait in the queue of a group.
func (d *diagnoser) countWaiting(g *group) int64 { return d.waiting[g.queue.Counts.Queue] }

// addRisks finds unsafe patterns that did no harm in this run.
func (d *diagnoser) addRisks() {
	for seq, l := range d.Loops {
		if history := d.Histories.At(seq); l.isHot() && !d.explained[seq] {
			d.addToGroup(hotLoop, seq, &history).repeats += l.Requeues
		}
	}
	for seq, history := range d.Histories.All() {
		if history.Has(AckedEarly) && d.Complete {
			d.addToGroup(ackedBeforeConfirm, seq, &history)
		}
		if history.Has(TakenBack) && d.provesConsumerTimeout(&history) {
			d.addToGroup(heldUntilTimeout, seq, &history)
		}
		if d.missedHeartbeats(&history) {
			d.addToGroup(releasedByHeartbeats, seq, &history)
		}
	}
	d.addQueueRisks()
}

// addQueueRisks finds the risks that lie in how a queue is consumed.
func (d *diagnoser) addQueueRisks() {
	for _, q := range d.Queues {
		if q.BlockedFor > 0 {
			d.groups[blockedByAlarm].addQueue(q)
		}
		if q.Counts.AutoAck {
			d.groups[usesAutoAck].addQueue(q)
		}
		if q.Unlimited {
			d.groups[unlimitedPrefetch].addQueue(q)
		}
	}
}

// addQueue counts all deliveries of a queue, for a risk that lies in the settings of its consumers.
func (g *group) addQueue(q *Queue) {
	g.several = g.queue != nil
	if !g.several {
		g.queue = q
	}
	g.messages += q.Counts.Deliveries
}

// sortedFindings describes each group that is worth a finding.
func (d *diagnoser) sortedFindings() []result.Finding {
	all := d.Refused.asFindings(&d.audit)
	otherLost := d.lostWithoutCause - d.audit.Drops.Lost
	for c := unknownCause + 1; c < numCauses; c++ {
		if d.groups[c].messages == 0 || !d.isReportable(c) {
			continue
		}

		f := d.findingFor(c)
		if causeKinds[c].problem == account.Lost && otherLost > 0 { // so that the counts add up to the run's loss
			f.What += ", and " + result.CountText(otherLost) + " more for an unknown reason"
			otherLost = 0
		}
		all = append(all, f)
	}
	all = append(all, d.WrongAcks.asClosedChannels()...)
	if d.groups[stuckInCrashLoop].messages == 0 { // otherwise that group has reported the crashes
		all = append(all, d.audit.crashLoop()...)
	}
	slices.SortStableFunc(all, func(a, b result.Finding) int { return severityRank(a) - severityRank(b) })
	return all
}

func severityRank(d result.Finding) int {
	if d.Severity == result.Error {
		return 0
	}
	return 1
}

// isReportable reports whether a group proves something that no other group reports.
func (d *diagnoser) isReportable(c cause) bool {
	switch c {
	case withoutEffect: // the profile sets the allowed number of refusals
		return d.audit.MaxWithoutEffect != nil && d.groups[c].messages > *d.audit.MaxWithoutEffect
	case withoutEffectAfterRetry: // without that limit, only a service with no other refusals is suspect
		return d.audit.MaxWithoutEffect == nil && d.refusals == 0 && d.Complete
	case usesAutoAck:
		return d.groups[lostByAutoAck].messages == 0
	case releasedByHeartbeats:
		return d.groups[stuckByHeartbeats].messages+d.groups[lostByHeartbeats].messages == 0
	case heldUntilTimeout:
		return d.groups[stuckAfterTimeout].messages == 0
	case hotLoop:
		return d.groups[stuckInRequeueLoop].messages+d.groups[lostInRequeueLoop].messages == 0
	default:
		return true
	}
}

// Exceeded returns the problems whose counts exceed what the profile allows. Queued messages are not stuck if the drain
// was too short for them.
func Exceeded(e *profile.Expect, a *account.Account, d *result.Drain) (problems account.Problem) {
	for problem, exceeded := range map[account.Problem]bool{
		account.Lost:          a.Lost > e.Lost,
		account.Duplicated:    a.DuplicateEffects > e.DuplicateEffects,
		account.Stuck:         e.Queued != nil && a.Queued > *e.Queued && !d.TooShort(),
		account.WithoutEffect: e.WithoutEffect != nil && a.WithoutEffect > *e.WithoutEffect,
	} {
		if exceeded {
			problems |= problem
		}
	}
	return problems
}

// Disruptions returns how many times the faults may close a service's connections to the broker.
func Disruptions(p *profile.Profile) (n int) {
	for _, f := range p.Faults {
		switch {
		case f.Kind == profile.FaultCrashAfterCommit:
			n += p.MaxCommitShapes() // the fault strikes once for each shape of transaction
		case !strings.HasPrefix(f.Kind, "postgres.") && f.Target != profile.TargetDatabase:
			n += max(1, f.Times)
		}
	}
	return n
}
