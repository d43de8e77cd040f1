//go:build servers

package completion

import (
	"maps"
	"strings"
	"testing"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

// ordersOf returns queries of a table of orders, for a run that has sent ten messages, and a
// function that adds rows to it.
func ordersOf(t *testing.T, key, query string) (q *Queries, insert func(values string)) {
	t.Helper()
	pool := postgrestest.New(t, postgres.Settings{}).Pool()
	must.Get(pool.Exec(t.Context(), `create table placed (id bigint, at timestamptz default clock_timestamp())`))(t)
	q = &Queries{Run: "r", SQL: query, Key: must.Get(envelope.ParseKey(key))(t), Pool: pool, Started: time.Now(), Span: func() int64 { return 10 }}
	must.Do(t, q.Check(t.Context()))
	return q, func(values string) { must.Get(pool.Exec(t.Context(), "insert into placed "+values))(t) }
}

func TestQueries_Poll_businessKeys(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		key, query string
		timed      bool
	}{
		{"{{seq}}", "select id from placed", false},
		{"{{seq}}", "select id from placed where at >= $1", false},
		{"order-{{seq}}", "select 'order-' || id, at from placed where at >= $1", true},
	} {
		q, insert := ordersOf(t, row.key, row.query)
		for _, seq := range []string{"0", "7"} {
			insert("values (" + seq + "), (" + seq + "), (10), (-1), (null), (9000000000000000000)")
			rows := must.Get(q.Poll(t.Context(), false))(t)
			if len(rows) != 2 || rows[0].Seq != int64(seq[0]-'0') || rows[0].At.IsZero() == row.timed {
				t.Errorf("%s: %v, want only message %s, twice", row.query, rows, seq)
			}
			for range 2 * deepEvery {
				must.Get(q.Poll(t.Context(), false))(t)
			}
		}
		got := map[int64]int64{}
		must.Get(q.readEffects(t.Context(), 10, func(seq, n int64, _ bool) { got[seq] = n }))(t)
		if want := map[int64]int64{0: 2, 7: 2, envelope.NoSeq: 8}; !maps.Equal(got, want) {
			t.Errorf("%s: effects %v, want %v", row.query, got, want)
		}
	}
}

func TestQueries_ignoresTimesInAnotherZone(t *testing.T) {
	t.Parallel()
	for shift, want := range map[string]string{
		"-5 h": "are 5 h behind the run's clock, and were ignored: they are read in the wrong time zone", "330 min": "are 5.5 h ahead of",
		"-68 min": "are 1.1 h behind the run's clock, and were ignored: return the time at which",
	} {
		for _, shared := range []bool{false, true} {
			q, insert := ordersOf(t, "{{seq}}", "select id, at from placed where at >= $1")
			q.Shared = shared
			insert("values (99, now() - interval '1 h')") // a foreign row from before the run
			for i, seq := range []string{"0", "1"} {
				insert("values (" + seq + ", now() + interval '" + shift + "')")
				if rows := must.Get(q.Poll(t.Context(), shared && i == 0))(t); len(rows) != i+1 || !rows[i].At.IsZero() {
					t.Errorf("%s: %v, want message %s without a time", shift, rows, seq)
				}
			}
			got := map[int64]int64{}
			must.Get(q.readEffects(t.Context(), 10, func(seq, n int64, _ bool) { got[seq] = n }))(t)
			if text := offsetText(q.timeError).Message(); got[0] != 1 || got[1] != 1 || (got[envelope.NoSeq] == 0) != shared || !strings.Contains(text, want) {
				t.Errorf("%s, shared %v: effects %v, %q, want %q", shift, shared, got, text, want)
			}
		}
	}
}

func TestQueries_CheckNoRunKeys(t *testing.T) {
	t.Parallel()
	q, insert := ordersOf(t, "7{{seq}}", "select id from placed")
	insert("values (1), (7)")
	must.Do(t, q.CheckNoRunKeys(t.Context()))
	insert("values (70)")
	for _, queries := range [][2]string{{q.SQL, ""}, {q.SQL + " where false", "select id, 1 from placed"}} {
		q.SQL, q.Effects = queries[0], queries[1]
		if err := q.CheckNoRunKeys(t.Context()); err == nil || !strings.Contains(err.Error(), `returns the key "70" before the first message`) {
			t.Errorf("%v: %v", queries, err)
		}
	}
}
