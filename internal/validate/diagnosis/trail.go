package diagnosis

import "spillway/internal/observe/wiretap"

// trail is what the wire observer saw of one message. A "copy" is a publish of that message by the
// service, as for a retry. The counters stop at maxCount, which keeps the number of distinct trails
// low, as sparse.Table requires.
type trail struct {
	flags    flag
	copy     copyState // state of the service's newest copy since the last delivery
	queue    placeID   // queue of the last delivery
	route    placeID   // route of the newest copy
	held     uint8     // unsettled deliveries
	releases uint8     // how often a channel closed while holding it, unless it was revoked or the run stopped the service
}

type flag uint16

const (
	// These describe the last delivery; deliver clears them.
	autoAcked flag = 1 << iota
	acked
	rejected // rejected without requeue
	requeued
	released         // its channel closed before an ack or reject
	revoked          // the broker stopped its consumer before an ack or reject
	ownCopy          // the delivery was a copy that the service had published
	ackedUnconfirmed // acked while the service's copy had no confirm
	copiedAfterAck   // the service published its copy only after the ack

	// These describe all deliveries.
	delivered
	deliveredAgain
	redelivered // redelivered by the broker, after a requeue or a closed channel
	retried     // a copy came back
	ackedEarly  // a copy came back whose original had been acked without a confirm
	takenBack   // redelivered after the broker had stopped its consumer
	heldAtStop  // released only because the run stopped the service

	ofLastDelivery = delivered - 1 // mask of the first group
)

// copyState is the outcome of a publish by the service.
type copyState uint8

const (
	noCopy copyState = iota
	copyUnconfirmed
	copyConfirmed // by a confirm, or by the commit of a transaction
	copyNacked
	copyReturned
)

// maxCount is the value at which the counters of a trail stop.
const maxCount = 255

func (t *trail) has(f flag) bool { return t.flags&f != 0 }

// deliver starts a delivery. republished is set if the producer sent the message twice, so a second
// delivery need not be the service's copy.
func (t *trail) deliver(e *wiretap.Event, queue placeID, republished bool) {
	next := t.flags&^ofLastDelivery | delivered
	if t.has(delivered) {
		next |= deliveredAgain
	}
	switch {
	case e.Redelivered:
		next |= redelivered | t.flags&ownCopy
		if t.has(revoked) {
			next |= takenBack
		}
	case t.copy != noCopy:
		next |= ownCopy | retried
		if !republished && (t.has(ackedUnconfirmed) || t.has(copiedAfterAck) && queue == t.queue) {
			next |= ackedEarly
		}
	}
	if e.AutoAck {
		next |= autoAcked
	} else if t.held < maxCount {
		t.held++
	}
	t.flags, t.queue, t.copy, t.route = next, queue, noCopy, 0
}

// settle ends a delivery. stopping is set if the run is stopping the service.
func (t *trail) settle(e *wiretap.Event, stopping bool) {
	if t.held > 0 {
		t.held--
	}
	switch {
	case e.Kind == wiretap.Acked:
		t.flags |= acked
		if t.copy == copyUnconfirmed && t.held == 0 { // otherwise the copy may belong to another delivery
			t.flags |= ackedUnconfirmed
		}
	case e.Kind == wiretap.Rejected && e.Requeue:
		t.flags |= requeued
	case e.Kind == wiretap.Rejected:
		t.flags |= rejected
	case stopping:
		t.flags |= released | heldAtStop
	default:
		t.flags |= released
		if t.releases < maxCount && !t.has(revoked) {
			t.releases++
		}
	}
}

// publish tracks a copy from its publish to the broker's response.
func (t *trail) publish(e *wiretap.Event, route placeID) {
	if e.Kind == wiretap.Published {
		t.copy, t.route = copyUnconfirmed, route
		if e.Transacted {
			t.copy = copyConfirmed
		} else if t.has(acked) && t.held == 0 {
			t.flags |= copiedAfterAck
		}
		return
	}
	if t.copy == noCopy || t.route != route { // the copy was already delivered, or superseded
		return
	}
	switch e.Kind {
	case wiretap.Confirmed:
		t.copy = copyConfirmed
	case wiretap.Nacked:
		t.copy = copyNacked
	default:
		t.copy = copyReturned
	}
}

// unsettled reports whether the service held the message when the run started to stop it, and never
// settled it.
func (t *trail) unsettled() bool { return t.has(heldAtStop) || t.held > 0 }
