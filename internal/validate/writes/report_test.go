package writes

import (
	"testing"

	"spillway/internal/validate/rows"
)

func TestIsBurst(t *testing.T) {
	t.Parallel()
	every := func(step, from, until int64) (seqs []int64) {
		for seq := from; seq < until; seq += step {
			seqs = append(seqs, seq)
		}
		return seqs
	}
	for name, c := range map[string]struct {
		seqs []int64
		want bool
	}{
		"an outage": {every(1, 300, 600), true}, "a filter": {every(10, 3, 1000), false}, "one message": {[]int64{500}, false},
		"sold out": {every(1, 500, 1000), false}, "the first of each key": {every(1, 0, 50), false}, "a rare filter": {[]int64{400, 450}, false},
	} {
		if got := isBurst(c.seqs, 1000); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestBlamedText_isALowerBoundIfRowsNameNoMessage(t *testing.T) {
	t.Parallel()
	for want, tally := range map[string]*Tally{"2 messages": {}, "at least 2 messages": {UnnamedTypes: []int{1}}} {
		j := Judgement{evidence: Evidence{Tally: tally}}
		if got := j.blamedText([]int64{4, 7, 4}); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestWritesLine_quotesOddNames(t *testing.T) {
	t.Parallel()
	const want = `writes: {effects: [stock.reserved], ignore: ["a, b]\x3b c"]}`
	if got := writesLine([]string{"stock.reserved", "stock.reserved"}, []string{"a, b]; c"}); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestTally_draft(t *testing.T) {
	t.Parallel()
	row, tally := rows.Row{{Column: "id"}}, &Tally{}
	tally.Tables = map[string]rows.Table{"stock": {Columns: map[string]rows.Column{"at": {Type: "timestamp with time zone"}}}}
	tally.Tables["orders"] = rows.Table{Columns: map[string]rows.Column{
		"total": {Type: "numeric"}, "retry_count": {Type: "integer"}, "owner": {Type: "integer", Parent: "users"},
	}}
	tally.Changes = []rows.Change{{Table: "processed_messages", New: row}, {Table: "workers", Old: row, New: row, Updated: []string{"beat"}, Bookkeeping: true}}
	if got := tally.draftWrites(); got != "" {
		t.Errorf("for bookkeeping alone: %s", got)
	}
	tally.Changes = append(tally.Changes,
		rows.Change{Table: "stock", Old: row, New: row, Updated: []string{"reserved", "version", "at"}},
		rows.Change{Table: "orders", Old: row, New: row, Updated: []string{"status", "total", "retry_count", "owner"}}, rows.Change{Table: "orders", New: row})
	if got, want := tally.draftWrites(), "writes: {effects: [orders, orders.total, stock.reserved]}"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
