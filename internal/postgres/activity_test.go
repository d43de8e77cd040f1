//go:build servers

package postgres_test

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

// restricted returns the addresses of a new database for a superuser, and for a new role without
// any privilege.
func restricted(t *testing.T) (superuser, role string) {
	t.Helper()
	admin, name := open(t, ""), postgrestest.SchemaName()
	exec(t, admin, "create role "+name+" login password 'hush'")
	exec(t, admin, "create database "+name)
	t.Cleanup(func() {
		for _, sql := range []string{"drop database " + name + " with (force)", "drop role " + name} {
			if _, err := admin.Pool().Exec(context.WithoutCancel(t.Context()), sql); err != nil {
				t.Error(err)
			}
		}
	})
	return withURI(t, func(u *url.URL) { u.Path = "/" + name }),
		withURI(t, func(u *url.URL) { u.Path, u.User = "/"+name, url.UserPassword(name, "hush") })
}

func TestSampler_restrictedRole(t *testing.T) {
	t.Parallel()
	superuser, role := restricted(t)
	config := func(uri, schema, name string) postgres.Config {
		return postgres.Config{URI: uri, Schema: schema, ApplicationName: name, ConnectTimeout: postgrestest.Timeout}
	}
	session := func(c postgres.Config, sql string) func(string) error {
		conn := must.Get(postgres.Connect(t.Context(), c))(t)
		t.Cleanup(func() { _ = conn.Close(context.WithoutCancel(t.Context())) })
		run := func(sql string) error { return conn.Exec(context.WithoutCancel(t.Context()), sql).Close() }
		must.Do(t, run(sql))
		return run
	}
	sample := func(s *postgres.Sampler) (postgres.Activity, error) {
		defer s.Close(t.Context())
		return s.Sample(t.Context())
	}
	handlers := func(uri, schema string) *postgres.Sampler {
		return postgres.NewHandlerSampler(config(uri, schema, "spillway-sampler"))
	}

	holder := session(config(role, "own", ""), "begin; select pg_advisory_xact_lock(1)")
	waiter := session(config(role, "own", "spillway-worker"), "select 1")
	session(config(role, "own", ""), "select 1")             // idle
	session(config(role, "own", "spillway-orders"), "begin") // not a handler
	locked := make(chan error, 1)
	go func() { locked <- waiter("select pg_advisory_xact_lock(1)") }()
	postgrestest.Eventually(t, "the role sees its own sessions", func() bool {
		a := must.Get(sample(handlers(role, "own")))(t)
		return a.RoundTrip > 0 && len(a.Waits) == 2 &&
			slices.Contains(a.Waits, postgres.Wait{Type: "Lock", Event: "advisory"}) && slices.Contains(a.Waits, postgres.Wait{Type: "Client", Event: "ClientRead"})
	})
	must.Do(t, holder("rollback"))
	must.Do(t, <-locked)

	admin := session(config(superuser, "other", ""), "begin")
	if _, err := sample(handlers(role, "other")); !errors.Is(err, postgres.ErrActivityHidden) {
		t.Errorf("sessions of another role: %v, want ErrActivityHidden", err)
	}
	must.Do(t, admin("rollback; set track_activities = off"))
	must.Do(t, admin("select 1"))
	if _, err := sample(handlers(superuser, "other")); !errors.Is(err, postgres.ErrActivityDisabled) {
		t.Errorf("without track_activities: %v, want ErrActivityDisabled", err)
	}
	must.Do(t, admin("revoke select on pg_stat_activity from public"))
	if a, err := sample(handlers(role, "own")); !errors.Is(err, postgres.ErrActivityDenied) || a.RoundTrip <= 0 {
		t.Errorf("without the view: %+v, %v; want a round trip and ErrActivityDenied", a, err)
	}
	db := postgrestest.Open(t, postgres.Config{URI: role})
	if s, err := db.Stats(t.Context()); err != nil || s.LockWaits != -1 || s.WALBytes == 0 {
		t.Errorf("statistics without the view: %+v, %v; want all but the lock waits", s, err)
	}
	must.Do(t, admin("begin; create table public.written ()"))
	brief, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if err := db.AwaitTransactions(brief); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("an open transaction without the view: %v, want it awaited", err)
	}
	must.Do(t, admin("commit"))
	must.Do(t, postgrestest.Open(t, postgres.Config{URI: role}).AwaitTransactions(t.Context()))
}

func TestServiceSampler_omitsTransactionLeftOpen(t *testing.T) {
	t.Parallel()
	superuser, _ := restricted(t)
	conn := must.Get(pgconn.Connect(t.Context(), superuser))(t)
	defer func() { _ = conn.Close(t.Context()) }()
	s := postgres.NewServiceSampler(postgres.Config{URI: superuser, ApplicationName: "spillway-sampler", ConnectTimeout: postgrestest.Timeout})
	defer s.Close(t.Context())
	for want, sql := range []string{"begin", "select 1"} { // before the first sample, and after it
		must.Do(t, conn.Exec(t.Context(), sql).Close())
		if a := must.Get(s.Sample(t.Context()))(t); len(a.Waits) != want {
			t.Errorf("after %s: %v, want %d sessions", sql, a.Waits, want)
		}
	}
}

// A login trigger (PostgreSQL 17) holds a session where it has a role, but no state yet.
func TestSampler_connectingSessionIsNotHidden(t *testing.T) {
	t.Parallel()
	superuser, _ := restricted(t)
	config := func(name string) postgres.Config {
		return postgres.Config{URI: superuser, ApplicationName: name, ConnectTimeout: postgrestest.Timeout}
	}
	admin := must.Get(postgres.Connect(t.Context(), config("spillway-admin")))(t)
	defer func() { _ = admin.Close(t.Context()) }()
	must.Do(t, admin.Exec(t.Context(), `
create function hold() returns event_trigger language plpgsql as $$ begin
  if current_setting('application_name') = 'held' then perform pg_advisory_xact_lock(1); end if;
end $$;
create event trigger hold on login execute function hold();
select pg_advisory_lock(1)`).Close())
	held, connected := must.Get(pgconn.ParseConfig(superuser))(t), make(chan error, 1)
	held.RuntimeParams["application_name"] = "held"
	go func() {
		conn, err := pgconn.ConnectConfig(t.Context(), held)
		if err == nil {
			err = conn.Close(t.Context())
		}
		connected <- err
	}()
	postgrestest.Eventually(t, "the session waits in the trigger", func() bool {
		const waiting = "select pid from pg_stat_activity where datname = current_database() and state is null and wait_event = 'advisory'"
		return len(must.Get(admin.Exec(t.Context(), waiting).ReadAll())(t)[0].Rows) == 1
	})

	s := postgres.NewServiceSampler(config("spillway-sampler"))
	defer s.Close(t.Context())
	if a, err := s.Sample(t.Context()); err != nil || len(a.Waits) > 0 {
		t.Errorf("got %v, %v; want no waits and no error", a.Waits, err)
	}
	must.Do(t, admin.Exec(t.Context(), "select pg_advisory_unlock(1)").Close())
	must.Do(t, <-connected)
}

// A leader that waits for its parallel worker has the wait event type IPC, as a commit has that waits for a standby.
func TestStalled_isNotClientsOwnWait(t *testing.T) {
	t.Parallel()
	uri, _ := restricted(t)
	config := postgres.Config{URI: uri, Schema: "own", ConnectTimeout: postgrestest.Timeout}
	db := must.Get(postgres.Open(t.Context(), config))(t)
	defer db.Close()
	exec(t, db, "create function public.nap() returns void language sql parallel safe as 'select pg_sleep(600)'")
	start := func(sql string) {
		conn := must.Get(postgres.Connect(t.Context(), config))(t)
		t.Cleanup(func() { _ = conn.Conn().Close() })
		conn.Exec(context.WithoutCancel(t.Context()), sql)
	}
	start("select public.nap()")
	postgrestest.Eventually(t, "an old statement", func() (old bool) {
		must.Do(t, db.Pool().QueryRow(t.Context(), `select exists (select from pg_stat_activity
			where datname = current_database() and wait_event = 'PgSleep' and query_start < now() - interval '1 second')`).Scan(&old))
		return old
	})
	if db.Stalled(t.Context()) {
		t.Error("a statement that sleeps counts as a stall")
	}
	start("set debug_parallel_query = on; select public.nap()")
	postgrestest.Eventually(t, "a stall", func() bool { return db.Stalled(t.Context()) })
}
