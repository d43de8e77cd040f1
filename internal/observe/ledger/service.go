package ledger

import (
	"time"

	"spillway/internal/broker"
)

// PollState is what the poller of a user's service knows in addition to the events it has reported.
type PollState struct {
	Wire bool          // a proxy on the service's connections reports deliveries and acks as they happen
	Lag  time.Duration // time since the last poll for results started; 0 if that poll failed

	// Ended is the maximum age at which a message ended between the last two polls. A message is
	// oldest at its end, which a sample of the unfinished ones misses.
	Ended time.Duration

	// The remaining fields are set only with Wire. They describe the unreported messages: those
	// that the service has acked or rejected, but for which no poll has found a result yet.
	// They may be lost, so they age only while they may be in a retry queue.
	Unreported int
	Copied     time.Duration // age of the oldest that the service has republished or rejected
}

// SetPoller sets the source of PollState for a user's service. Call it before the first View.
func (l *Ledger) SetPoller(pollState func() PollState) { l.pollState = pollState }

// SettledByService records that a user's service acked or rejected a delivery, so no queue is known
// to hold the message. moreExpected keeps its record open for a result or a redelivery.
func (l *Ledger) SettledByService(seq int64, moreExpected bool) {
	l.update(seq, func(r *record) { r.settleByService(moreExpected) })
}

// addServiceState adds the broker's counts and the poll results to the view of a user's service.
func (l *Ledger) addServiceState(v *View, d *QueueDepths) {
	var p PollState
	if l.pollState != nil {
		p = l.pollState()
	}
	if p.Wire {
		v.addUnreported(&p, d)
		return
	}
	v.distribute(d)
	v.WorkBound = v.Work
	v.Work = max(0, v.Work-p.Lag) // the messages may have finished since the poll
	v.Unsettled = max(p.Ended, v.Unsettled-p.Lag)
	for i := range v.Classes {
		v.Classes[i].Unsettled = max(0, v.Classes[i].Unsettled-p.Lag)
	}
}

// addUnreported assigns the unreported messages (see PollState) to the places where the broker
// counts more messages than the ledger's records do.
func (v *View) addUnreported(p *PollState, d *QueueDepths) {
	v.Unreported = p.Unreported
	take := func(counted, known int) int {
		n := min(max(0, counted-known), v.Unreported)
		v.Unreported -= n
		return n
	}
	take(d.Parked, 0)
	for name := range v.Tiers {
		v.Tiers[name] = UnknownAge // the records miss the service's copies whose target queue is unknown
	}
	for name, counted := range d.Tiers {
		n := take(counted, v.InTier[name])
		v.InTier[name] += n
		v.RetryDebt += n
	}
	v.Held += take(d.Held, v.Held)
	v.Backlog += take(d.Ready, v.Backlog)
	v.Retry = UnknownAge
	v.Unsettled = max(v.Unsettled, p.Ended)
	if v.RetryDebt > 0 {
		v.Unsettled = max(v.Unsettled, p.Copied)
	}
}

// Enqueued records whether the event of a request is known to have reached the queue. That replaces the
// outcome of its publishes, so only such an event can be lost. The last call counts. A confirm proves
// little here: the broker also confirms an event that has no route, and a producer need not ask for confirms.
func (l *Ledger) Enqueued(seq int64, enqueued bool) {
	l.update(seq, func(r *record) {
		r.set(lastPublish, true)
		switch {
		case enqueued:
			r.outcome = broker.Confirmed
		case r.outcome == broker.Confirmed:
			r.outcome = broker.Unknown
			r.place = finished
		default:
			r.place = finished
		}
	})
}
