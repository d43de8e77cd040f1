package deliveries

import (
	"time"

	"spillway/internal/observe/wiretap"
	"spillway/internal/validate/diagnosis"
)

// maxCount is the value at which the counters of a history stop.
const maxCount = 255

// deliver adds a delivery to a message's history. Some flags describe only the last delivery, and start afresh; the
// others last for the whole run. republished is set if the producer sent the message twice, so a second delivery need
// not be the service's copy.
func deliver(t *diagnosis.History, e *wiretap.Event, queue diagnosis.PlaceID, republished bool) {
	lasting := t.Flags &^ diagnosis.OfLastDelivery
	next := lasting | diagnosis.Delivered
	if t.Has(diagnosis.Delivered) {
		next |= diagnosis.DeliveredAgain
	}
	switch {
	case e.Redelivered:
		next |= diagnosis.Redelivered | t.Flags&diagnosis.OwnCopy
		if t.Has(diagnosis.Revoked) {
			next |= diagnosis.TakenBack
		}
	case t.Copy != diagnosis.NoCopy: // the copy that the service published has come back
		next |= diagnosis.OwnCopy | diagnosis.Retried
		// An ack is early if the broker did not have the copy safely yet, so that a crash could have lost the message.
		// A copy that followed the ack counts only if it returns to the same queue, which shows that it is a retry.
		ackedBeforeRetry := t.Has(diagnosis.CopiedAfterAck) && queue == t.Queue
		ackedEarly := t.Has(diagnosis.AckedUnconfirmed) || ackedBeforeRetry
		if ackedEarly && !republished {
			next |= diagnosis.AckedEarly
		}
	}
	if e.AutoAck {
		next |= diagnosis.AutoAcked
	} else if t.Held < maxCount {
		t.Held++
	}
	t.Flags = next
	t.Queue = queue
	t.Copy = diagnosis.NoCopy
	t.Route = 0
}

// settle records an ack, a reject or a release. stopping is set if the run is stopping the service.
func settle(t *diagnosis.History, e *wiretap.Event, stopping bool) {
	if t.Held > 0 {
		t.Held--
	}
	switch {
	case e.Kind == wiretap.Acked:
		t.Flags |= diagnosis.Acked
		if t.Copy == diagnosis.CopyUnconfirmed && t.Held == 0 { // otherwise the copy may belong to another delivery
			t.Flags |= diagnosis.AckedUnconfirmed
		}
	case e.Kind == wiretap.Rejected && e.Requeue:
		t.Flags |= diagnosis.Requeued
	case e.Kind == wiretap.Rejected:
		t.Flags |= diagnosis.Rejected
	case stopping:
		t.Flags |= diagnosis.Released | diagnosis.HeldAtStop
	default:
		t.Flags |= diagnosis.Released
		release(t, e)
	}
}

// release records why a channel closed while it held a delivery.
func release(t *diagnosis.History, e *wiretap.Event) {
	t.Closure &^= diagnosis.Prefetched
	if e.Prefetched {
		t.Closure |= diagnosis.Prefetched
	}
	switch {
	case e.MissedHeartbeat > 0:
		t.Closure |= diagnosis.MissedHeartbeats
	case t.Releases < maxCount && !t.Has(diagnosis.Revoked): // a revoked delivery is the broker's doing
		t.Releases++
	}
}

// publish tracks a copy from its publish to the broker's response.
func publish(t *diagnosis.History, e *wiretap.Event, route diagnosis.PlaceID) {
	if e.Kind == wiretap.Published {
		t.Copy = diagnosis.CopyUnconfirmed
		t.Route = route
		if e.Transacted { // the proxy reports such a publish only at its commit
			t.Copy = diagnosis.CopyConfirmed
		} else if t.Has(diagnosis.Acked) && t.Held == 0 {
			t.Flags |= diagnosis.CopiedAfterAck
		}
		return
	}
	if t.Copy == diagnosis.NoCopy || t.Route != route { // the copy was already delivered, or superseded
		return
	}
	switch e.Kind {
	case wiretap.Confirmed:
		t.Copy = diagnosis.CopyConfirmed
	case wiretap.Nacked:
		t.Copy = diagnosis.CopyNacked
	default:
		t.Copy = diagnosis.CopyReturned
	}
}

// maxLoops bounds the messages whose requeues are counted, to about 10 MiB. The first messages
// are enough to detect a loop.
const maxLoops = 1 << 16

// loops counts the requeues of each message that had one.
type loops map[int64]diagnosis.Loop

func (l loops) add(seq int64, at time.Time) {
	entry, known := l[seq]
	if !known {
		if len(l) == maxLoops {
			return
		}
		entry.First = at
	}
	entry.Requeues++
	entry.Last = at
	l[seq] = entry
}

// deliver updates the streak of a message that had a requeue: how often in a row it came back from a requeue without
// leaving its queue. before is its history up to this delivery.
func (l loops) deliver(e *wiretap.Event, queue diagnosis.PlaceID, before *diagnosis.History) {
	entry, known := l[e.Seq]
	if !known {
		return
	}
	leftQueue := before.Has(diagnosis.Acked) || before.Has(diagnosis.Rejected) // Rejected excludes a requeue
	isFromSameQueue := e.Redelivered && queue == entry.Current.Queue
	if leftQueue || !isFromSameQueue {
		entry.Current = diagnosis.Streak{Queue: queue}
	}
	if e.Redelivered && before.Has(diagnosis.Requeued) {
		entry.Current.Returns++
	}
	if entry.Current.Returns > entry.Longest.Returns {
		entry.Longest = entry.Current
	}
	l[e.Seq] = entry
}
