//go:build servers

package postgres_test

import (
	"context"
	"errors"
	"maps"
	"net/url"
	"strings"
	"testing"
	"time"

	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

// counted creates a database, and opens it as a service and as a run does.
func counted(t *testing.T) (service, run *postgres.DB, uri string) {
	t.Helper()
	name := postgrestest.SchemaName()
	ownDatabase(t, name)
	uri = must.Get(postgres.InDatabase(postgrestest.URI(t), name))(t)
	service = postgrestest.Open(t, postgres.Config{URI: uri, MaxConns: 1, ApplicationName: "shop"})
	return service, postgrestest.Open(t, postgres.Config{URI: uri, Untracked: true}), uri
}

func TestStatements_countOnlyTrackedSessions(t *testing.T) {
	t.Parallel()
	service, run, _ := counted(t)
	ctx := t.Context()
	must.Get(service.Pool().Exec(ctx, "create table t as select generate_series(1, 3) as n"))(t)
	s := must.Get(run.OpenStatements(ctx))(t)
	before := must.Get(s.Read(ctx, strings.ToLower))(t)
	for _, db := range []*postgres.DB{service, service, run} {
		must.Get(db.Pool().Exec(ctx, "select n from t"))(t)
	}
	got := map[string]postgres.Executed{}
	for text, e := range must.Get(s.Read(ctx, strings.ToLower))(t) {
		if e = e.Since(before[text]); e.Calls > 0 {
			e.Seconds = 0
			got[text] = e
		}
	}
	if want := (map[string]postgres.Executed{"select n from t": {Calls: 2, Rows: 6, Blocks: 2}}); !maps.Equal(got, want) {
		t.Errorf("counted %+v, want %+v", got, want)
	}
	var inPublic int
	must.Do(t, run.Pool().QueryRow(ctx, "select count(*) from pg_class where relnamespace = 'public'::regnamespace").Scan(&inPublic))
	if inPublic != 1 {
		t.Errorf("the schema public has %d relations, want only the service's table", inPublic)
	}

	must.Get(service.Pool().Exec(ctx, "select pg_sleep(0.05)"))(t)
	service.Close()
	postgrestest.Eventually(t, "the service's session reports its time", func() bool {
		times := must.Get(s.Times(ctx))(t)
		return times.Open == 0 && times.Active >= 50*time.Millisecond
	})
}

func TestStatements_useTheServicesExtension(t *testing.T) {
	t.Parallel()
	service, run, _ := counted(t)
	must.Get(service.Pool().Exec(t.Context(), `create schema "My Tools"; create extension pg_stat_statements schema "My Tools"`))(t)
	s := must.Get(run.OpenStatements(t.Context()))(t)
	if all := must.Get(s.Read(t.Context(), strings.ToLower))(t); all[`create schema "my tools"`].Calls != 1 {
		t.Errorf("read %v, want the service's statements", all)
	}

	must.Get(run.Pool().Exec(t.Context(), `select "My Tools".pg_stat_statements_reset(0, oid, 0) from pg_database where datname = current_database()`))(t)
	if _, err := s.Read(t.Context(), strings.ToLower); !errors.Is(err, postgres.ErrStatementsMissing) {
		t.Errorf("after a reset: %v, want %v", err, postgres.ErrStatementsMissing)
	}
}

func TestStatements_offIsNotZero(t *testing.T) {
	t.Parallel()
	_, run, uri := counted(t)
	name := strings.TrimPrefix(must.Get(url.Parse(uri))(t).Path, "/")
	must.Get(run.Pool().Exec(t.Context(), "alter database "+name+" set pg_stat_statements.track = none"))(t)
	run.Pool().Reset()
	s := must.Get(run.OpenStatements(t.Context()))(t)
	if _, err := s.Read(t.Context(), strings.ToLower); !errors.Is(err, postgres.ErrStatementsMissing) {
		t.Errorf("got %v, want %v", err, postgres.ErrStatementsMissing)
	}
}

func TestStatements_ordinaryRole(t *testing.T) {
	t.Parallel()
	server, role := openAt(t, postgrestest.URI(t)), postgrestest.SchemaName()
	must.Get(server.Pool().Exec(t.Context(), "create role "+role+" login password 'p'"))(t)
	t.Cleanup(func() { must.Get(server.Pool().Exec(context.WithoutCancel(t.Context()), "drop role "+role))(t) })
	address := must.Get(url.Parse(postgrestest.URI(t)))(t)
	address.User = url.UserPassword(role, "p")
	db := postgrestest.Open(t, postgres.Config{URI: address.String(), Untracked: true})
	if _, err := db.OpenStatements(t.Context()); !errors.Is(err, postgres.ErrStatementsDenied) {
		t.Errorf("got %v, want %v", err, postgres.ErrStatementsDenied)
	}
}
