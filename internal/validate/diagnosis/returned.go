package diagnosis

import (
	"iter"

	"spillway/internal/result"
)

// This file has what follows from the messages that a service gave back to the broker, or never got.

// Returned yields the messages whose last delivery ended in one of the given ways, Requeued or Released. The
// broker had them last, so the service cannot have meant to ignore them. It yields none if the proxy may have
// missed a later delivery.
func (w *Wire) Returned(ways Flag) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for seq, history := range w.Histories.All() {
			settledCopy := history.Has(Acked | AutoAcked | Rejected) // the producer may have sent the message twice
			wasReturned := w.Complete && history.Has(ways) && !settledCopy
			if wasReturned && !yield(seq) {
				return
			}
		}
	}
}

// addBeyondLimit finds the messages that would have exceeded the delivery limit of their quorum queue on RabbitMQ 4.0
// to 4.2, which count every requeue. Only a run on another version can have such messages: 4.3 does not count a
// basic.nack, and 3.x has no limit by default.
func (d *diagnoser) addBeyondLimit() {
	for seq, l := range d.Loops {
		returns := l.Longest.Returns
		if d.Republished.At(seq) { // each of the two copies has its own count
			returns = (returns + 1) / 2
		}
		limit, limited := d.audit.DeliveryLimits[d.queueAt(l.Longest.Queue).Counts.Queue]
		if limited && returns > limit {
			g := d.addToGroup(beyondDeliveryLimit, seq, &History{Queue: l.Longest.Queue})
			g.repeats = max(g.repeats, returns)
		}
	}
}

// deliveryLimitText returns why a group exceeds its delivery limit, and the fix.
func (d *diagnoser) deliveryLimitText(g *group) (why, fix string) {
	queue := g.queue.Counts.Queue
	why = "RabbitMQ 4.0 to 4.2 count every requeue towards the queue's delivery limit of " + result.CountText(d.audit.DeliveryLimits[queue]) + ", and would have "
	if d.audit.DeadLettering[queue] {
		return why + "dead-lettered such a message", "on those versions, wait longer before a requeue, or raise x-delivery-limit"
	}
	return why + "dropped such a message", "on those versions, " + addDeadLetter + ", or set x-delivery-limit to -1"
}

// GivenBack reports whether a message waited in its queue again, other than in a loop. It is then at the head, where a
// full queue drops.
func (w *Wire) GivenBack(seq int64) bool {
	history := w.Histories.At(seq)
	times := int64(history.Releases) + w.Loops[seq].Requeues
	return history.Has(Requeued|Released) && !history.Has(Acked|AutoAcked|Rejected) && times < loopThreshold
}

// Undelivered returns a test for the messages that the broker has never delivered. It returns nil if the proxy may have
// missed a delivery, or has seen none. isBad tells the invalid messages, whose id may have been unreadable.
func (w *Wire) Undelivered(isBad func(seq int64) bool) func(seq int64) bool {
	if !w.Complete || len(w.Queues) == 0 {
		return nil
	}
	return func(seq int64) bool {
		history := w.Histories.At(seq)
		mayLackID := w.WithoutID > 0 && isBad(seq)
		return !history.Has(Delivered) && !mayLackID
	}
}
