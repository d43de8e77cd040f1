// Package followups judges the events that a consumer publishes about its messages. It compares the
// [Run] of a drill with reference runs, which had no fault. Steady-load counts as one.
//
// Terms:
//   - The shape of a commit is the tables that it changed, with their operations.
//   - A route is an exchange and a routing key. A copy is the message itself, published to a retry or parking queue.
//   - A drillSeq is a message's sequence number in the drill. It identifies the message in the reference runs too.
//   - A message begins at its first commit, or at its delivery if it has none.
//   - An event is due if every reference message with the same shape of first commit had one on that route.
//   - A job is the background work of a service that stores a message, and finishes it after the ack.
//   - An event is untraced if it names no message, so that it can only be counted.
//   - A table is revisited if later commits update or delete its rows, as a relay does in an outbox.
//
// Invariants: an event is called lost only if its message wrote the same as in a reference run, had
// the event there, and nothing suggests that it is still to come. A repeated event is no defect.
package followups

import (
	"slices"
	"time"
)

// Run is what a service has published in one run. A route is an exchange and a routing key, as
// "shop/order.reserved".
type Run struct {
	// Messages has the valid messages that the service has finished, by their drillSeq (see writes.Order).
	Messages  map[int64]*Message
	Untraced  map[string]int  // by route: the events that name no message
	Revisited map[string]bool // by table
	End       time.Time       // when the service was stopped

	hasRows bool // see AddRows
}

// Message is what a service did with one message.
type Message struct {
	// Delivered, Committed and Acked are the first of each, or zero.
	Delivered, Committed, Acked time.Time

	Retried  bool              // it was delivered again before its first commit
	Shape    string            // of its first commit; see attribution.Transaction.Shape
	Inserted []string          // the tables into which its commits have inserted
	Events   map[string]Events // by route

	written written
}

// Events summarises the events of one message on one route.
type Events struct {
	Count int // of distinct events that the broker has not refused
	First time.Time

	Unconfirmed bool // the broker may not have taken one of them
	Shared      bool // one names other messages too
	SameID      bool // one has the id of the message
	SameBody    bool // one has the body of the message
	CameBack    bool // the message was delivered again after a publish with its id or body, as in a retry
}

// mayBeCopy reports whether the publish may be the message itself, on its way to a retry or parking queue.
func (e Events) mayBeCopy() bool { return e.SameID || e.SameBody }

// Began returns the time from which the events of a message are due.
func (m *Message) Began() time.Time {
	if m.Committed.IsZero() {
		return m.Delivered
	}
	return m.Committed
}

// outboxTables returns the tables in which the message has a row that a relay may still have to handle.
func (m *Message) outboxTables(revisited map[string]bool) []string {
	return slices.DeleteFunc(slices.Clone(m.Inserted), func(table string) bool { return !revisited[table] })
}

// Announced counts each message once for each route on which it has an event. A repeat does not raise that.
func (r *Run) Announced() (n int) {
	for _, m := range r.Messages {
		n += len(m.Events)
	}
	return n
}
