package ledger_test

import (
	"errors"
	"strings"
	"testing"

	"spillway/internal/observe/ledger"
)

// eventID returns the id of event n.
func eventID(n byte) [16]byte { return [16]byte{15: n} }

func TestEvents_Account(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		note func(*ledger.Events)
		want ledger.EventsAccount
		fine bool
	}{
		"no refusals": {func(*ledger.Events) {}, ledger.EventsAccount{}, true},
		"each refusal has its row and its event": {func(e *ledger.Events) {
			e.Refused(2)
			e.Written(eventID(1), true, true)
			e.Written(eventID(2), true, true)
			e.Stored(eventID(2))
			e.Stored(eventID(1))
		}, ledger.EventsAccount{Refused: 2, Rows: 2, Distinct: 2}, true},
		"an event that was published three times is two duplicates, and no fault": {func(e *ledger.Events) {
			e.Refused(1)
			e.Stored(eventID(1))
			e.Stored(eventID(1))
			e.Stored(eventID(1))
			e.Written(eventID(1), true, true)
		}, ledger.EventsAccount{Refused: 1, Rows: 1, Distinct: 1, Duplicates: 2}, true},
		"an event published before its relay died counts although its row is unsent": {func(e *ledger.Events) {
			e.Refused(1)
			e.Written(eventID(1), false, true)
			e.Stored(eventID(1))
		}, ledger.EventsAccount{Refused: 1, Rows: 1, Unsent: 1, Distinct: 1}, true},
		"a row marked sent without an event": {func(e *ledger.Events) {
			e.Refused(1)
			e.Written(eventID(1), true, true)
		}, ledger.EventsAccount{Refused: 1, Rows: 1, SentWithoutEvent: 1}, false},
		"a row that was not sent": {func(e *ledger.Events) {
			e.Refused(1)
			e.Written(eventID(1), false, true)
		}, ledger.EventsAccount{Refused: 1, Rows: 1, Unsent: 1}, false},
		"a refusal without a row": {func(e *ledger.Events) {
			e.Refused(1)
			e.RefusedWithoutRow()
		}, ledger.EventsAccount{Refused: 1, RefusedWithoutRow: 1}, false},
		"a row without a refusal, with the numbers made equal by a refusal without a row": {func(e *ledger.Events) {
			e.Refused(1)
			e.RefusedWithoutRow()
			e.Written(eventID(1), true, false)
			e.Stored(eventID(1))
		}, ledger.EventsAccount{Refused: 1, Rows: 1, Distinct: 1, RefusedWithoutRow: 1, RowsWithoutRefusal: 1}, false},
		"an event that no row has, with the numbers made equal by one that is lost": {func(e *ledger.Events) {
			e.Refused(1)
			e.Written(eventID(1), true, true)
			e.Stored(eventID(2))
		}, ledger.EventsAccount{Refused: 1, Rows: 1, Distinct: 1, SentWithoutEvent: 1, EventsWithoutRow: 1}, false},
	} {
		var e ledger.Events
		row.note(&e)
		got := e.Account()
		if got != row.want {
			t.Errorf("%s: account %+v, want %+v", name, got, row.want)
		}
		if err := got.Check(); (err == nil) != row.fine || err != nil && !errors.Is(err, ledger.ErrEvents) {
			t.Errorf("%s: broken: %v, want none: %v", name, err, row.fine)
		}
	}
}

func TestOrder_Violations(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		order ledger.Order
		want  int64
		names string
	}{
		"states must not go backwards":           {ledger.Order{}, 1, "[1]"},
		"no version may be skipped":              {ledger.Order{RequireEveryVersion: true}, 3, "[1 2 3]"},
		"none may be overtaken in its own shard": {ledger.Order{RequireShardOrder: true}, 2, "[1 4]"},
	} {
		o := row.order
		o.Changed(1, true)
		o.Changed(2, false)
		o.Changed(3, false)
		o.Ignored(4)
		if got := o.Violations(); got != row.want {
			t.Errorf("%s: %d violations, want %d", name, got, row.want)
		}
		err := o.Check(row.want - 1)
		if !errors.Is(err, ledger.ErrOrder) || !strings.HasSuffix(err.Error(), "x-seq "+row.names) {
			t.Errorf("%s: got %v, want it to name %s", name, err, row.names)
		}
		if err := o.Check(row.want); err != nil {
			t.Errorf("%s: what is allowed is %v", name, err)
		}
	}
}
