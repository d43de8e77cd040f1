package account_test

import (
	"testing"

	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// eventID returns the id of event n.
func eventID(n byte) [16]byte { return [16]byte{15: n} }

func TestEvents_Account(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		note func(*account.Events)
		want account.EventsAccount
		fine bool
	}{
		"no refusals": {func(*account.Events) {}, account.EventsAccount{}, true},
		"each refusal has its row and its event": {func(e *account.Events) {
			e.Refused(2)
			e.Written(eventID(1), true, true)
			e.Written(eventID(2), true, true)
			e.Stored(eventID(2))
			e.Stored(eventID(1))
		}, account.EventsAccount{Refused: 2, Rows: 2, Distinct: 2}, true},
		"an event that was published three times is two duplicates, and no fault": {func(e *account.Events) {
			e.Refused(1)
			e.Stored(eventID(1))
			e.Stored(eventID(1))
			e.Stored(eventID(1))
			e.Written(eventID(1), true, true)
		}, account.EventsAccount{Refused: 1, Rows: 1, Distinct: 1, Duplicates: 2}, true},
		"an event published before its relay died counts although its row is unsent": {func(e *account.Events) {
			e.Refused(1)
			e.Written(eventID(1), false, true)
			e.Stored(eventID(1))
		}, account.EventsAccount{Refused: 1, Rows: 1, Unsent: 1, Distinct: 1}, true},
		"a row marked sent without an event": {func(e *account.Events) {
			e.Refused(1)
			e.Written(eventID(1), true, true)
		}, account.EventsAccount{Refused: 1, Rows: 1, SentWithoutEvent: 1}, false},
		"a row that was not sent": {func(e *account.Events) {
			e.Refused(1)
			e.Written(eventID(1), false, true)
		}, account.EventsAccount{Refused: 1, Rows: 1, Unsent: 1}, false},
		"a refusal without a row": {func(e *account.Events) {
			e.Refused(1)
			e.RefusedWithoutRow()
		}, account.EventsAccount{Refused: 1, RefusedWithoutRow: 1}, false},
		"a row without a refusal, with the numbers made equal by a refusal without a row": {func(e *account.Events) {
			e.Refused(1)
			e.RefusedWithoutRow()
			e.Written(eventID(1), true, false)
			e.Stored(eventID(1))
		}, account.EventsAccount{Refused: 1, Rows: 1, Distinct: 1, RefusedWithoutRow: 1, RowsWithoutRefusal: 1}, false},
		"an event that no row has, with the numbers made equal by one that is lost": {func(e *account.Events) {
			e.Refused(1)
			e.Written(eventID(1), true, true)
			e.Stored(eventID(2))
		}, account.EventsAccount{Refused: 1, Rows: 1, Distinct: 1, SentWithoutEvent: 1, EventsWithoutRow: 1}, false},
	} {
		var e account.Events
		row.note(&e)
		got := e.Account()
		if got != row.want {
			t.Errorf("%s: account %+v, want %+v", name, got, row.want)
		}
		if findings := got.Check(); (findings == nil) != row.fine || (len(findings) > 0 && findings[0].Code != result.CodeEventsMismatch) {
			t.Errorf("%s: broken: %v, want none: %v", name, findings, row.fine)
		}
	}
}

func TestOrder_Violations(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		order account.Order
		want  int64
		names string
	}{
		"states must not go backwards":           {account.Order{}, 1, "[1]"},
		"no version may be skipped":              {account.Order{RequireEveryVersion: true}, 3, "[1 2 3]"},
		"none may be overtaken in its own shard": {account.Order{RequireShardOrder: true}, 2, "[1 4]"},
	} {
		o := row.order
		o.Changed(1, true)
		o.Changed(2, false)
		o.Changed(3, false)
		o.Ignored(4)
		if got := o.Violations(); got != row.want {
			t.Errorf("%s: %d violations, want %d", name, got, row.want)
		}
		findings := o.Check(row.want - 1)
		if len(findings) != 1 || findings[0].Code != result.CodeOrderViolations || findings[0].Detail != "x-seq "+row.names {
			t.Errorf("%s: got %v, want it to name %s", name, findings, row.names)
		}
		if findings := o.Check(row.want); findings != nil {
			t.Errorf("%s: what is allowed is %v", name, findings)
		}
	}
}
