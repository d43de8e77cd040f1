package account

import (
	"fmt"

	"spillway/internal/result"
)

// Events collects, by id, the refusal events that the audit finds on the servers. A worker that
// refuses a message writes such an event to its outbox, and a relay publishes it; they are
// unrelated to package event. Events takes about 50 bytes per event. The zero value is ready to
// use. It is not safe for concurrent use.
type Events struct {
	found   map[[16]byte]eventMark
	account EventsAccount
}

// eventMark records where an event was found.
type eventMark uint8

const (
	eventWritten eventMark = 1 << iota
	eventSent
	eventStored
)

// EventsAccount is the result of auditing the outgoing events.
type EventsAccount struct {
	Refused    int64 // messages with a refusal in the effect log
	Rows       int64 // events in the outbox
	Unsent     int64 // subset of Rows: not marked sent
	Distinct   int64 // distinct event ids at the broker
	Duplicates int64 // extra copies at the broker, which are allowed

	RefusedWithoutRow  int64 // refused messages without an outbox row
	RowsWithoutRefusal int64 // outbox rows for messages that were not refused
	SentWithoutEvent   int64 // rows marked sent whose event is not at the broker
	EventsWithoutRow   int64 // events at the broker without an outbox row
}

// Refused records the number of messages with a refusal in the effect log.
func (e *Events) Refused(messages int64) { e.account.Refused = messages }

// RefusedWithoutRow records a refused message that has no outbox row.
func (e *Events) RefusedWithoutRow() { e.account.RefusedWithoutRow++ }

// Written records an event's outbox row: whether it is marked sent, and whether its message was
// refused.
func (e *Events) Written(id [16]byte, sent, refused bool) {
	e.account.Rows++
	if !refused {
		e.account.RowsWithoutRefusal++
	}
	if !sent {
		e.account.Unsent++
		e.addMark(id, eventWritten)
		return
	}
	e.addMark(id, eventWritten|eventSent)
}

// Stored records one copy of an event found at the broker.
func (e *Events) Stored(id [16]byte) {
	if e.found[id]&eventStored != 0 {
		e.account.Duplicates++
		return
	}
	e.account.Distinct++
	e.addMark(id, eventStored)
}

func (e *Events) addMark(id [16]byte, m eventMark) {
	if e.found == nil {
		e.found = make(map[[16]byte]eventMark)
	}
	e.found[id] |= m
}

// Account compares the recorded rows and events by id. Call it after everything is recorded.
func (e *Events) Account() EventsAccount {
	a := e.account
	for _, m := range e.found {
		switch {
		case m&eventSent != 0 && m&eventStored == 0:
			a.SentWithoutEvent++
		case m&eventWritten == 0:
			a.EventsWithoutRow++
		}
	}
	return a
}

// Check returns nil if every refused message has its event in the outbox and at the broker, and
// there are no other events. Otherwise it returns a finding that lists the
// counts. An unpublished row also fails the check: its event is not lost, but no subscriber has
// received the refusal.
func (a *EventsAccount) Check() []result.Finding {
	equal := a.Refused == a.Rows && a.Rows == a.Distinct
	if equal && a.RefusedWithoutRow+a.RowsWithoutRefusal+a.SentWithoutEvent+a.EventsWithoutRow == 0 {
		return nil
	}
	return []result.Finding{{
		Severity: result.Error, Code: result.CodeEventsMismatch,
		What: fmt.Sprintf("refused messages, their outbox rows and their events at the broker do not match: %d refused, %d rows, %d distinct events",
			a.Refused, a.Rows, a.Distinct),
		Fix: fmt.Sprintf("%d refused without a row, %d rows of messages not refused, %d rows marked sent without an event, %d rows unsent, %d events without a row",
			a.RefusedWithoutRow, a.RowsWithoutRefusal, a.SentWithoutEvent, a.Unsent, a.EventsWithoutRow),
	}}
}
