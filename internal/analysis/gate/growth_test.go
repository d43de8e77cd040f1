package gate_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/report/gatedoc"
)

// callsBy holds the calls per message of each statement.
type callsBy map[string]float64

// runOnly replaces the statements of a service.
func (c callsBy) runOnly(s *gatetest.Service) {
	s.Statements = nil
	for _, text := range slices.Sorted(maps.Keys(c)) {
		s.Runs(text, c[text], c[text], 0)
	}
}

func TestCause_namesTheStatementsThatGrew(t *testing.T) {
	t.Parallel()
	const (
		insert, widerInsert = "insert into orders (id) values ($1)", "insert into orders (id, at) values ($1)"
		price, widerPrice   = "select cents from prices where id = $1", "select cents, tax from prices where id = $1"
		stock               = "select n from stock where sku = $1"
		stockIsNew          = "`select … from stock where sku = $1` is new or edited, and runs once per message"
	)
	for name, c := range map[string]struct {
		was, now callsBy
		want     string
	}{
		"an added column, and an added query": {callsBy{insert: 1}, callsBy{widerInsert: 1, stock: 1}, stockIsNew},
		"two edits":                           {callsBy{insert: 1, price: 3}, callsBy{widerInsert: 1, widerPrice: 3, stock: 1}, stockIsNew},
		"a renamed table":                     {callsBy{insert: 1}, callsBy{"insert into sales (id) values ($1)": 1, stock: 1}, stockIsNew},
		"another driver's spelling":           {callsBy{"BEGIN": 1, insert: 1}, callsBy{"begin": 1, `INSERT INTO "orders" ("id") VALUES ($1)`: 1, stock: 1}, stockIsNew},
		"an insert that moves into a WITH query": {
			callsBy{insert: 1}, callsBy{"with new as (" + insert + " on conflict do nothing returning id) select count(*) from new": 1, stock: 1}, stockIsNew,
		},
		"an added lock": {callsBy{price: 1}, callsBy{price + " for update of prices skip locked": 1, stock: 1}, stockIsNew},
		"an edited and an added query of one table": {
			callsBy{price: 1}, callsBy{widerPrice: 1, "select avg(cents) from prices": 1}, "`select avg(cents) from prices` is new or edited, and runs once per message",
		},
		"an edited query in a loop, and an added one": {
			callsBy{price: 1}, callsBy{widerPrice: 5, "select avg(cents) from prices": 1},
			"`select … from prices where id = $1` is new or edited, and runs 5 times per message",
		},
		"two equally similar queries": {
			callsBy{price: 1}, callsBy{widerPrice: 1, price + " limit $2": 3}, "`select … from prices where id = $1 limit $2` is new or edited, and runs 3 times per message",
		},
		"a lookup that is split in two": {
			callsBy{"select dimension, cents from parts where tariff = $1": 1},
			callsBy{"select id from parts where tariff = $1": 1, "select dimension, cents from parts where id = $1": 4},
			"`select … from parts where id = $1` is new or edited, and runs 4 times per message",
		},
		"a batch that becomes a loop": {
			callsBy{"select cents from prices where id = any($1)": 1}, callsBy{price: 11}, "`select … from prices where id = $1` is new or edited, and runs 11 times per message",
		},
		"a removed query of another table": {
			callsBy{"select n from quotas where sku = $1": 1}, callsBy{stock: 3}, "`select … from stock where sku = $1` is new or edited, and runs 3 times per message",
		},
		"a removed write of the same table": {
			callsBy{"delete from stock where sku = $1": 1}, callsBy{stock: 3}, "`select … from stock where sku = $1` is new or edited, and runs 3 times per message",
		},
		"others that grew, but not by chance": {
			callsBy{insert: 1, price: 1, "commit": 1}, callsBy{insert: 2, price: 11, "commit": 1.02},
			"`select … from prices where id = $1` now runs 11 times per message, was 1; also grew: `" + insert + "` (2 per message, was 1)",
		},
		"more than the first line holds": {
			callsBy{insert: 1}, callsBy{insert: 2, price: 4, stock: 3, "delete from carts where id = $1": 1},
			"`select … from prices where id = $1` now runs 4 times per message, was 0; also grew: `select … from stock where sku = $1` (3 per message, was 0), 2 other statements",
		},
	} {
		r := gatetest.Gated(t, 1, c.was.runOnly, c.now.runOnly)
		if headline := documentOf(r).Headline; r.Status != gate.Fail || gatedoc.Reason(r) != c.want || !strings.Contains(headline, c.want) {
			t.Errorf("%s: %s\nwant %s", name, headline, c.want)
		}
	}
}

func TestCause_givesNoEarlierFigureForAnEditedStatement(t *testing.T) {
	t.Parallel()
	r := gatetest.Gated(t, 1, nil, func(s *gatetest.Service) {
		s.Statements[0].Text, s.Statements[0].Blocks = "select id, cents from prices where lower(name) = $1", 45*gatetest.Messages
	})
	if want := "`select … from prices where lower(name) = $1` is new or edited, and touches 45 blocks per message"; gatedoc.Reason(r) != want {
		t.Errorf("%s, want %s", gatedoc.Reason(r), want)
	}
	if got := r.Comparison.AllA[0].Work.Statements[0].Text; got != gatetest.SQLPrice {
		t.Errorf("the baseline's result now has %q", got)
	}
}

// The new query resembles that of a removed timer, which must not excuse it.
func TestCause_editsDoNotChangeTheVerdict(t *testing.T) {
	t.Parallel()
	poller := func(s *gatetest.Service) { s.Runs(gatetest.SQLOutbox, 1, 1, 45) }
	r := gatetest.Gated(t, 1, poller, func(s *gatetest.Service) {
		s.Statements = s.Statements[:2]
		s.Runs("select * from outbox where id = $1", 1, 1, 0)
	})
	if r.Status != gate.Fail {
		t.Error(headlineOf(r))
	}
}
