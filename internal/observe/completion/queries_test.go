//go:build servers

package completion

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

// inboxOf creates a service's tables with messages 0 to 2 of a run, one of them twice, and one
// foreign message.
func inboxOf(t *testing.T, run string, start time.Time) *Queries {
	t.Helper()
	db := postgrestest.New(t, postgres.Settings{})
	execute := func(query string, args ...any) {
		must.Get(db.Pool().Exec(t.Context(), query, args...))(t)
	}
	execute(`create table handled (id uuid, at timestamptz); create table effects (id text)`)
	for seq := range int64(3) {
		id := envelope.Identity{Run: run, Seq: seq}.MessageID(start)
		execute(`insert into handled values ($1, $2)`, id, start.Add(time.Duration(seq)*time.Minute))
		execute(`insert into effects select $1 from generate_series(0, $2)`, id, seq)
	}
	execute(`insert into handled select id, at from handled order by at limit 1`)
	execute(`insert into handled values (gen_random_uuid(), $1)`, start)
	return &Queries{Run: run, SQL: "select id, at from handled where at >= $1", Pool: db.Pool(), Started: start, Span: func() int64 { return 3 }}
}

func TestQueries(t *testing.T) {
	t.Parallel()
	start := time.Now().Add(-time.Hour)
	d := inboxOf(t, "r", start)
	must.Do(t, d.Check(t.Context()))
	d.newest = start.Add(90 * time.Second)
	late, err := d.Poll(t.Context(), false)
	if err != nil || len(late) != 1 || late[0].Seq != 2 || late[0].At.Sub(start).Round(time.Second) != 2*time.Minute {
		t.Errorf("since then %v, %v", late, err)
	}
	check := func(want map[int64]int64, without ...int64) {
		t.Helper()
		got, idle := map[int64]int64{}, []int64(nil)
		_, err := d.readEffects(t.Context(), 3, func(seq, n int64, none bool) {
			if got[seq] = n; none {
				idle = append(idle, seq)
			}
		})
		if slices.Sort(idle); err != nil || !maps.Equal(got, want) || !slices.Equal(idle, without) {
			t.Errorf("effects %v, without any %v, %v; want %v and %v", got, idle, err, want, without)
		}
	}
	check(map[int64]int64{0: 2, 1: 1, 2: 1, envelope.NoSeq: 1})
	d.Effects = "select id, count(*) from effects group by id"
	check(map[int64]int64{0: 2, 1: 2, 2: 3, envelope.NoSeq: 1}, envelope.NoSeq)
	d.Effects += " having count(*) > 2"
	check(map[int64]int64{0: 2, 1: 1, 2: 3, envelope.NoSeq: 1}, envelope.NoSeq, 0, 1)
}

func TestQueries_Check(t *testing.T) {
	t.Parallel()
	d := inboxOf(t, "r", time.Now())
	for query, want := range map[string]string{
		"select id, at, at from handled":                "must return these columns: the message id or service.done.key",
		"select id, at::timestamp from handled":         "as in processed_at at time zone 'UTC', or omit the time column",
		"select 1, at from handled":                     "set service.done.key",
		"select id, at::text from handled":              "must return these columns",
		"select id, at from handled where at > $1 + $2": "service.done.sql",
		"select id, at from elsewhere":                  `"elsewhere" does not exist`,
	} {
		d.SQL = query
		if err := d.Check(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", query, err, want)
		}
	}
	d.SQL = "delete from handled returning id, at"
	if _, err := d.Poll(t.Context(), false); err == nil || !strings.Contains(err.Error(), "read-only") {
		t.Errorf("a query that writes: %v", err)
	}
}
