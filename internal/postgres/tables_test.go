//go:build servers

package postgres_test

import (
	"errors"
	"net/url"
	"slices"
	"strings"
	"testing"

	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

func TestTables_countOnlyTrackedSessions(t *testing.T) {
	t.Parallel()
	service, run, _ := counted(t)
	ctx := t.Context()
	must.Get(service.Pool().Exec(ctx, `
create table prices as select generate_series(1, 3) as n; analyze prices;
create table large as select generate_series(1, 40000) as n;
create schema "My Shop"; create table "My Shop".events (n int primary key) partition by range (n);
create table first partition of "My Shop".events default; insert into first values (1), (2);
create temporary table scratch as select 1`))(t)
	s := must.Get(run.OpenStatements(ctx))(t)
	read := func() (tables []postgres.Table) {
		for _, table := range must.Get(s.Tables(ctx))(t) {
			tables = append(tables, table)
		}
		slices.SortFunc(tables, func(a, b postgres.Table) int { return strings.Compare(a.Name, b.Name) })
		return tables
	}
	if got := read(); len(got) != 3 || got[2].Rows != 3 {
		t.Errorf("read %+v, want three tables, and the rows of prices before the session reports them", got)
	}

	for _, db := range []*postgres.DB{service, service, run} {
		must.Get(db.Pool().Exec(ctx, `select n from prices; select n from "My Shop".events where n + 0 = 1`))(t)
	}
	run.Pool().Reset() // so that its sessions report, too
	service.Close()
	want := []postgres.Table{
		{Name: "My Shop.events", SeqScans: 3, SeqRows: 4, Rows: 2, Indexes: 1}, // the index was built with a scan
		{Name: "large", Rows: 40000},
		{Name: "prices", SeqScans: 2, SeqRows: 6, Rows: 3, SizeKnown: true},
	}
	postgrestest.Eventually(t, "the service's session reports its scans", func() bool { return read()[2].SeqScans > 0 && must.Get(s.Times(ctx))(t).Open == 0 })
	got := read()
	got[1].SizeKnown = false // autovacuum may have come by
	if !slices.Equal(got, want) {
		t.Errorf("read %+v, want %+v", got, want)
	}
}

func TestTables_offIsNotZero(t *testing.T) {
	t.Parallel()
	_, run, uri := counted(t)
	name := strings.TrimPrefix(must.Get(url.Parse(uri))(t).Path, "/")
	must.Get(run.Pool().Exec(t.Context(), "alter database "+name+" set track_counts = off"))(t)
	run.Pool().Reset()
	s := must.Get(run.OpenStatements(t.Context()))(t)
	if _, err := s.Tables(t.Context()); !errors.Is(err, postgres.ErrTablesUncounted) {
		t.Errorf("got %v, want %v", err, postgres.ErrTablesUncounted)
	}
}
