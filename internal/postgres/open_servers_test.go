//go:build servers

package postgres_test

import (
	"net/url"
	"testing"

	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

// withURI returns the test server's address with a change applied.
func withURI(t *testing.T, change func(*url.URL)) string {
	t.Helper()
	u := must.Get(url.Parse(postgrestest.URI(t)))(t)
	change(u)
	return u.String()
}

func TestOpen_unknownUser(t *testing.T) {
	t.Parallel()
	uri := withURI(t, func(u *url.URL) { u.User = url.UserPassword("spillway_nobody", "hush") })
	wantRefusal(t, uri, postgres.ErrLoginRefused, `"spillway_nobody"`, "pg_hba.conf")
}

func TestOpen_unknownDatabase(t *testing.T) {
	t.Parallel()
	uri := withURI(t, func(u *url.URL) { u.Path = "/spillway_nowhere" })
	wantRefusal(t, uri, postgres.ErrNoDatabase, `"spillway_nowhere"`, "create it")
}

func TestOpen_sessionSettings(t *testing.T) {
	t.Parallel()
	db := postgrestest.Open(t, postgres.Config{
		URI: postgrestest.URI(t), Schema: `Odd "name"`, MaxConns: 3, ApplicationName: "bench",
	})
	var path, name string
	query := `select current_setting('search_path'), current_setting('application_name')`
	must.Do(t, db.Pool().QueryRow(t.Context(), query).Scan(&path, &name))
	if path != `"Odd ""name"""` || name != `Odd "name" bench` {
		t.Errorf("search_path is %s, application_name is %s", path, name)
	}
	if got := db.PoolStats().Max; got != 3 {
		t.Errorf("the pool holds %d, want 3", got)
	}
	if err := db.Ping(t.Context()); err != nil {
		t.Errorf("ping: %v", err)
	}
}
