package diagnosis

import (
	"iter"
	"slices"
	"time"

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
	// DeadLettering names the queues whose dead letters have a route to a queue.
	DeadLettering map[string]bool
	// QueueDeleted means that the work queue dies with the service's connection, and that this has ended in the run.
	QueueDeleted bool
}

// crashThreshold is how often a message must be released, beyond the releases that faults explain,
// to count as a crash loop. A delivery is released when its channel closes before an ack or reject.
const crashThreshold = 2

// Diagnose returns the defects that the evidence shows, most severe first, and then the risks.
func (r *Recorder) Diagnose(a Audit) []result.Finding {
	r.mu.Lock()
	defer r.mu.Unlock()
	j := &join{Recorder: r, audit: a, waiting: map[string]int64{}, explained: map[int64]bool{}}
	j.countOutputs()
	for e := range a.Exceptions {
		j.add(e)
	}
	j.addStalled()
	j.addRisks()
	return j.diagnoses()
}

// NeverAcked counts the handled messages that the service held without an ack until it was stopped,
// while idle for longer than any delivery had taken. It is 0 if the wire observation is incomplete.
func (r *Recorder) NeverAcked(exceptions iter.Seq[account.Exception]) (n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.sawAllTraffic() {
		return 0
	}
	for e := range exceptions {
		if t := r.trails.At(e.Seq); e.Problems&account.Unacked != 0 && r.heldIdle(&t) {
			n++
		}
	}
	return n
}

// TimedOut counts the handled messages that are still in a queue after the broker stopped their
// consumer. The broker ignores a late ack, so they do not show that an ack is missing.
func (r *Recorder) TimedOut(exceptions iter.Seq[account.Exception]) (n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for e := range exceptions {
		if t := r.trails.At(e.Seq); e.Problems&account.Unacked != 0 && t.has(revoked|takenBack) && !r.heldIdle(&t) {
			n++
		}
	}
	return n
}

// heldIdle reports whether an idle consumer held the message until the end. It excludes the
// service's own copies, which frameworks hold on purpose until a retry is due, and deliveries that
// the broker has revoked.
func (r *Recorder) heldIdle(t *trail) bool {
	return t.unsettled() && !t.has(ownCopy|revoked) && r.queues.at(t.queue).atStop.idleFor > 0
}

// join is the state of one Diagnose call: it joins the recorder's evidence with the audit, and
// groups the messages with a problem by cause.
type join struct {
	*Recorder

	audit          Audit
	groups         [numCauses]group
	waiting        map[string]int64     // stuck messages without a cause of their own, by queue
	explained      map[int64]bool       // looping messages that already have a cause
	healthyByRoute [maxPlaces + 1]int64 // by route: messages that were published to it, and took effect at their only delivery
	refusals       int64                // likely business refusals: valid messages without an effect that were delivered only once
}

// group is the messages with one cause.
type group struct {
	messages int64
	bad      int64 // subset of messages: invalid on purpose
	handled  int64 // subset of messages: had an effect
	repeats  int64 // total requeues, or the maximum releases of one message
	queue    *queue
	route    *route
	several  bool // the messages span several queues or routes
}

// outputThreshold tells the routes of a service's output events from those of its retries; both
// reuse the id of the input message. A route carries output events if at least this many healthy
// messages were published to it. A retry route may have a few too: those whose commit succeeded but
// returned an error.
const outputThreshold = 10

// countOutputs fills healthyByRoute: it counts the messages that were delivered once, and subtracts
// those with a problem.
func (j *join) countOutputs() {
	for _, t := range j.trails.All() {
		if !t.has(deliveredAgain) {
			j.healthyByRoute[t.route]++
		}
	}
	for e := range j.audit.Exceptions {
		if t := j.trails.At(e.Seq); !t.has(deliveredAgain) {
			j.healthyByRoute[t.route]--
		}
	}
}

// copied reports whether the service's publish after the message's last delivery was a copy of the
// message, as for a retry, and not an output event.
func (j *join) copied(t *trail) bool {
	return t.copy == copyNacked || t.copy != noCopy && j.healthyByRoute[t.route] < outputThreshold
}

func (j *join) addToGroup(c cause, seq int64, t *trail) *group {
	g := &j.groups[c]
	q := j.queues.at(t.queue)
	var r *route
	if t.route != 0 && c.isLostCopy() {
		r = j.routes.used[t.route-1]
	}
	if g.messages == 0 {
		g.queue, g.route = q, r
	}
	g.several = g.several || r != g.route || r == nil && q.id != g.queue.id
	g.count(j.audit.Bad(seq))
	return g
}

func (g *group) count(bad bool) {
	g.messages++
	if bad {
		g.bad++
	}
}

// addStalled finds the queues whose messages wait for a consumer that is gone. It also drops the
// group heldUnsettled if all its messages were handled and none waits behind them.
func (j *join) addStalled() {
	if held := &j.groups[heldUnsettled]; held.messages > 0 && held.messages == held.handled && j.countWaiting(held) == 0 {
		*held = group{} // all work was done; the run reports the missing acks
	}
	crashing := j.groups[stuckInCrashLoop].queue
	g := &j.groups[withoutConsumer]
	for name, n := range j.waiting {
		q := j.queues.byName[name]
		if q.atStop.abandonedFor == 0 || q == crashing {
			continue
		}
		g.several = g.queue != nil
		if g.queue == nil || name < g.queue.counts.Queue {
			g.queue = q
		}
		g.messages += n
	}
}

// countWaiting returns the number of messages that wait in the queue of a group.
func (j *join) countWaiting(g *group) int64 { return j.waiting[g.queue.counts.Queue] }

// addRisks finds unsafe patterns that did no harm in this run.
func (j *join) addRisks() {
	for seq, l := range j.loops {
		if t := j.trails.At(seq); l.hot() && !j.explained[seq] {
			j.addToGroup(hotLoop, seq, &t).repeats += l.requeues
		}
	}
	for seq, t := range j.trails.All() {
		if t.has(ackedEarly) && j.sawAllTraffic() {
			j.addToGroup(ackedBeforeConfirm, seq, &t)
		}
		if t.has(takenBack) && j.byTimeout(&t) {
			j.addToGroup(heldUntilTimeout, seq, &t)
		}
	}
	for _, q := range j.queues.used {
		if q.counts.AutoAck {
			j.groups[usesAutoAck].addQueue(q)
		}
		if q.unlimited {
			j.groups[unlimitedPrefetch].addQueue(q)
		}
	}
}

func (g *group) addQueue(q *queue) {
	if g.several = g.queue != nil; !g.several {
		g.queue = q
	}
	g.messages += q.counts.Deliveries
}

// diagnoses describes each group that is worth a finding.
func (j *join) diagnoses() []result.Finding {
	all := j.refused.diagnoses(&j.audit)
	for c := unknownCause + 1; c < numCauses; c++ {
		if j.groups[c].messages == 0 || !j.isReportable(c) {
			continue
		}
		all = append(all, j.finding(c))
	}
	slices.SortStableFunc(all, func(a, b result.Finding) int { return rank(a) - rank(b) })
	return all
}

func rank(d result.Finding) int {
	if d.Severity == result.Error {
		return 0
	}
	return 1
}

// isReportable reports whether a group proves something that no other group reports.
func (j *join) isReportable(c cause) bool {
	switch c {
	case withoutEffect: // the profile sets the allowed number of refusals
		return j.audit.MaxWithoutEffect != nil && j.groups[c].messages > *j.audit.MaxWithoutEffect
	case withoutEffectAfterRetry: // without that limit, only a service with no other refusals is suspect
		return j.audit.MaxWithoutEffect == nil && j.refusals == 0 && j.sawAllTraffic()
	case usesAutoAck:
		return j.groups[lostByAutoAck].messages == 0
	case heldUntilTimeout:
		return j.groups[stuckAfterTimeout].messages == 0
	case hotLoop:
		return j.groups[stuckInRequeueLoop].messages+j.groups[lostInRequeueLoop].messages == 0
	default:
		return true
	}
}
