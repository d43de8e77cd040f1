package commits

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/attribution"
	"spillway/internal/observe/ledger"
	"spillway/internal/postgres/decoding"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/account"
	"spillway/internal/validate/rows"
	"spillway/internal/validate/writes"
)

// playOrders audits a run of two orders, whose rows name no message. Messages 0 and 1 create them, and 2 and 3 close
// them. A word says what a message does: it commits "alone" in hand, "beside" the other of its order, or "after" its
// ack; or it is "dropped".
func playOrders(t *testing.T, words string, pairing *Pairing) (*Observer, account.Account) {
	t.Helper()
	p := &profile.Profile{Service: profile.UserService{Queue: "work"}}
	p.Message.Versions = slices.Grow(p.Message.Versions, 2)[:2]
	key := must.Get(envelope.ParseKey("order-{{seq}}"))(t)
	o := &Observer{cfg: Config{Run: "run", Profile: p, Pairing: pairing, OrderKeys: []envelope.Key{key}}, rules: rows.Rules{Effects: []string{"orders"}}}
	messages := ledger.New(nil, 0, 0)
	never := func(int64) bool { return false }
	var held []int64
	o.Wire(Wiring{
		Clock: event.NewClock(), Messages: messages, IsBad: never, Rejected: never,
		Failed:       func(seq int64) bool { return seq == 0 },
		TypeOf:       func(seq int64) int { return int(pairing.Order.DrillSeq(seq) / 2) },
		FirstOfOrder: func(order int64) int64 { return order },
		AggregateOf:  func(content int64) int64 { return content % 2 },
		InHand:       func(int64, time.Time) []int64 { return held },
		Committed:    func(int64, time.Duration, string, *attribution.Transaction) {},
	})
	o.paths.Watch()
	truth := account.NewTruth(4)
	h := handler{Observer: o}
	xid := uint32(0)
	for seq := range truth.Span() {
		messages.Arrived(event.Arrival{Seq: seq})
		messages.Sent(event.Sent{Seq: seq})
		messages.Settled(event.Settled{Seq: seq, Outcome: broker.Confirmed, Final: true})
		content := pairing.Order.DrillSeq(seq)
		word := strings.Fields(words)[content]
		held = map[string][]int64{"alone": {seq}, "beside": {seq, seq ^ 2}}[word]
		row := []decoding.Column{{Name: "id", Type: "text", Value: fmt.Sprint("order-", content%2)}}
		change := &decoding.Change{Table: "orders", New: row}
		if content >= 2 {
			change = &decoding.Change{Table: "orders", Op: decoding.Update, WholeOld: true, Old: row, New: append(row, decoding.Column{Name: "state", Type: "text", Value: "closed"})}
		}
		if xid += 10; word != "dropped" {
			h.Begin()
			h.Change(change)
			h.Commit(decoding.Commit{XID: xid})
		}
	}
	o.MarkHandled(truth)
	o.Reconcile(&lifecycle.Facts{}, truth)
	return o, messages.Account(truth)
}

const allAlone = "alone alone alone alone"

func TestReconcile_commitBelongsToTheMessageInHand(t *testing.T) {
	t.Parallel()
	reference := func(r *writes.Request) (tally *writes.Tally, _ error) {
		playOrders(t, allAlone, &Pairing{Order: r.Order, Record: func(made *writes.Tally) { tally = made }})
		return tally, nil
	}
	for words, want := range map[string]string{
		allAlone:                    "4 applied, 0 lost, compared: true",
		"beside alone beside alone": "3 applied, 0 lost, compared: true",
		"after after after after":   "2 applied, 0 lost, compared: true",
		"alone alone alone dropped": "3 applied, 1 lost, compared: false",
		"alone alone after dropped": "2 applied, 0 lost, compared: false",
	} {
		o, a := playOrders(t, words, &Pairing{References: &writes.References{}, Make: reference})
		if got := fmt.Sprintf("%d applied, %d lost, compared: %v", a.Applied, a.Lost, o.Compared()); got != want {
			t.Errorf("%s: %s, want %s", words, got, want)
		}
	}
}

// The commits have the transaction ids 10, 20, 30 and 40.
func TestUnmetTables(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		words  string
		failed []uint32
		want   string
	}{
		{allAlone, []uint32{15, 35}, "[]"},
		{allAlone, []uint32{15, 16}, "[orders of message.versions.1]"},
		{allAlone, []uint32{5, 25, 45}, "[orders of message.versions.0 orders of message.versions.1]"},
		{"after after after after", []uint32{15, 35}, "[message.versions.0 message.versions.1]"},
	} {
		o, _ := playOrders(t, row.words, &Pairing{})
		var failed []decoding.Failure
		for _, xid := range row.failed {
			failed = append(failed, decoding.Failure{Table: "orders", XID: xid})
		}
		unmet, _ := o.UnmetTables(failed)
		if got := fmt.Sprint(unmet); got != row.want {
			t.Errorf("%+v: %s", row, got)
		}
		if got := fmt.Sprint(o.UnmetTypes()); got != "[message.versions.1]" {
			t.Errorf("types without a failed attempt: %s", got)
		}
	}
}

func TestUnmetTables_namesARareTableOfMessages(t *testing.T) {
	t.Parallel()
	o, _ := playOrders(t, allAlone, &Pairing{})
	h := handler{Observer: o}
	insert := func(table, id string) {
		h.Begin()
		h.Change(&decoding.Change{Table: table, New: []decoding.Column{{Name: "id", Type: "text", Value: id}}})
		h.Commit(decoding.Commit{})
	}
	for range 20 {
		insert("orders", "order-1")
	}
	insert("alerts", "order-1")
	insert("migrations", "1")
	if _, rare := o.UnmetTables(nil); fmt.Sprint(rare) != "[alerts]" {
		t.Errorf("rare tables: %v", rare)
	}
	if _, rare := o.UnmetTables([]decoding.Failure{{Table: "alerts"}}); len(rare) > 0 {
		t.Errorf("rare tables after a failure: %v", rare)
	}
}
