package diagnosis

import "iter"

// This file has what follows from the messages that a service gave back to the broker.

// Returned yields the messages whose last delivery ended in one of the given ways, Requeued or Released. The
// broker had them last, so the service cannot have meant to ignore them. It yields none if the proxy may have
// missed a later delivery.
func (w *Wire) Returned(ways Flag) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for seq, t := range w.Histories.All() {
			settledCopy := t.Has(Acked | AutoAcked | Rejected) // the producer may have sent the message twice
			if w.Complete && t.Has(ways) && !settledCopy && !yield(seq) {
				return
			}
		}
	}
}

// addBeyondLimit finds the messages that came back more often than RabbitMQ 4.0 to 4.2 deliver them. Those
// versions count every requeue towards the delivery limit of a quorum queue. Version 4.3 does not count a
// basic.nack, and 3.x has no limit by default. A broker that does count them never gets there.
func (j *join) addBeyondLimit() {
	for seq, l := range j.Loops {
		returns := l.Longest.Returns
		if j.Republished.At(seq) { // each of the two copies has its own count
			returns = (returns + 1) / 2
		}
		limit, limited := j.audit.DeliveryLimits[j.queueAt(l.Longest.Queue).Counts.Queue]
		if limited && returns > limit {
			g := j.addToGroup(beyondDeliveryLimit, seq, &History{Queue: l.Longest.Queue})
			g.repeats = max(g.repeats, returns)
		}
	}
}

// deliveryLimitText returns why a group exceeds its delivery limit, and the fix.
func (j *join) deliveryLimitText(g *group) (why, fix string) {
	queue := g.queue.Counts.Queue
	why = "RabbitMQ 4.0 to 4.2 count every requeue towards the queue's delivery limit of " + number(j.audit.DeliveryLimits[queue]) + ", and would have "
	if j.audit.DeadLettering[queue] {
		return why + "dead-lettered such a message", "on those versions, wait longer before a requeue, or raise x-delivery-limit"
	}
	return why + "dropped such a message", "on those versions, " + addDeadLetter + ", or set x-delivery-limit to -1"
}
