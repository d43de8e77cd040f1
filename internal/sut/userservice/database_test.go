//go:build servers

package userservice

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/broker/topology"
	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/profile"
	"spillway/internal/sut"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
)

// Frameworks create tables when the service starts, so a query may name one that does not exist
// yet. Other errors in the query are still reported early.
func TestServiceDatabase_serviceCreatesTables(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]string{"select id, at from made_later": "", "select 1, 2": "must return these columns"} {
		r := &sut.Env{RunID: "20261201t101500-1a2b", Profile: &profile.Profile{}, Plan: &topology.Plan{}}
		r.PostgresURI, r.Profile.Service.Done.SQL = postgrestest.URI(t), query
		db := must.Get(openServiceDatabase(t.Context(), r, postgrestest.SchemaName()))(t)
		switch err := db.Provision(t.Context(), postgres.Settings{}); {
		case want != "":
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %s", query, err, want)
			}
		case err != nil:
			t.Errorf("%s: %v", query, err)
		default:
			must.Do(t, db.Drop(context.WithoutCancel(t.Context())))
		}
	}
}

// The profile's queries use the search_path that setup.sql left set, unless it is the empty one
// from pg_dump.
func TestServiceDatabase_searchPath(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"CREATE SCHEMA app; SET search_path = app; CREATE TABLE inbox ()",
		"SELECT pg_catalog.set_config('search_path', '', false); CREATE TABLE public.inbox ()",
	} {
		file := filepath.Join(t.TempDir(), "schema.sql")
		must.Do(t, os.WriteFile(file, []byte(text), 0o600))
		r := &sut.Env{Profile: &profile.Profile{Setup: profile.Setup{SQL: []string{file}}}, Files: traffic.Files{}, Plan: &topology.Plan{}}
		r.PostgresURI = postgrestest.URI(t)
		r.Files.Reader(".")(r.Profile, func(path, message string) { t.Fatal(path, message) })
		db := must.Get(openServiceDatabase(t.Context(), r, postgrestest.SchemaName()))(t)
		must.Do(t, db.Provision(t.Context(), postgres.Settings{}))
		if _, err := db.Pool().Exec(t.Context(), "select from inbox"); err != nil {
			t.Errorf("%s: %v", text, err)
		}
		must.Do(t, db.Drop(context.WithoutCancel(t.Context())))
	}
}
