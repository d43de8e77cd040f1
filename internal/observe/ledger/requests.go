package ledger

import "spillway/internal/broker"

// This file has what a run of HTTP requests adds. There a confirm proves little: the broker also confirms
// an event that has no route, and a producer need not ask for confirms.

// Enqueued records whether the event of a request is known to have reached the queue. That replaces the
// outcome of its publishes, so only such an event can be lost. The last call counts.
func (l *Ledger) Enqueued(seq int64, enqueued bool) {
	l.update(seq, func(r *record) {
		switch r.set(lastPublish, true); {
		case enqueued:
			r.outcome = broker.Confirmed
		case r.outcome == broker.Confirmed:
			r.outcome, r.place = broker.Unknown, finished
		default:
			r.place = finished
		}
	})
}

// Flag records the problems that the account of requests has found with one.
func (t *Truth) Flag(seq int64, p Problem) { t.ofRequests.Set(seq, p) }
