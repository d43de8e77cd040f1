//go:build servers

package postgres_test

import (
	"context"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

func openAt(t *testing.T, uri string) *postgres.DB {
	t.Helper()
	return postgrestest.Open(t, postgres.Config{URI: uri, MaxConns: 3})
}

// withoutDatabase connects to the server, and drops the named database before and after the test.
// The name must be unique to the test.
func withoutDatabase(t *testing.T, name string) *postgres.DB {
	t.Helper()
	server := openAt(t, postgrestest.URI(t))
	must.Do(t, server.DropDatabase(t.Context(), name)) // left by a test that was killed
	t.Cleanup(func() {
		must.Do(t, server.DropDatabase(context.WithoutCancel(t.Context()), name))
	})
	return server
}

// ownDatabase creates the named database, and opens both it and the server's existing one.
func ownDatabase(t *testing.T, name string) (server, own *postgres.DB) {
	t.Helper()
	server = withoutDatabase(t, name)
	must.Do(t, server.CreateDatabase(t.Context(), name))
	return server, openAt(t, inDatabase(t, name))
}

func inDatabase(t *testing.T, name string) string {
	t.Helper()
	return must.Get(postgres.InDatabase(postgrestest.URI(t), name))(t)
}

func TestCreateDatabase_lifecycle(t *testing.T) {
	t.Parallel()
	const name = "spillway_test_own"
	server, _ := ownDatabase(t, name)
	if left, err := server.LeftoverDatabases(t.Context(), name); err != nil || len(left) > 0 {
		t.Errorf("in use, and left over: %v, %v", left, err)
	}
	if err := server.DropDatabase(t.Context(), name); err != nil {
		t.Errorf("with a session: %v", err)
	}
	if _, err := postgres.Open(t.Context(), postgres.Config{URI: inDatabase(t, name), MaxConns: 1}); err == nil {
		t.Error("it is still there")
	}
	if err := server.DropDatabase(t.Context(), "postgres"); err != nil {
		t.Errorf("a database of others: %v", err)
	}
	if left, err := server.LeftoverDatabases(t.Context(), "postgres"); err != nil || slices.Contains(left, "postgres") {
		t.Errorf("a database of others is left over: %v, %v", left, err)
	}
}

// blockCreation locks the template, so that every CREATE DATABASE on the server waits until
// release.
func blockCreation(t *testing.T, server *postgres.DB) (release func()) {
	t.Helper()
	tx := must.Get(server.Pool().Begin(t.Context()))(t)
	release = func() { _ = tx.Rollback(context.WithoutCancel(t.Context())) } // a second rollback does nothing
	t.Cleanup(release)
	must.Get(tx.Exec(t.Context(), "comment on database template0 is null"))(t)
	return release
}

// sqlCreating reports whether a statement that creates the database $1 is running.
const sqlCreating = `select exists (select from pg_stat_activity where state = 'active' and starts_with(query, 'create database "' || $1 || '"'))`

// TestCreateDatabase_marksDespiteInterruption matters because an unmarked database would never be
// cleaned up.
func TestCreateDatabase_marksDespiteInterruption(t *testing.T) {
	t.Parallel()
	const name = "spillway_test_interrupted"
	server := withoutDatabase(t, name)
	release := blockCreation(t, server)
	ctx, interrupt := context.WithCancel(t.Context())
	made := make(chan error, 1)
	go func() { made <- server.CreateDatabase(ctx, name) }()
	postgrestest.Eventually(t, "the server to begin", func() bool { return scan[bool](t, server, sqlCreating, name) })
	interrupt()
	release()
	if err := <-made; err != nil {
		t.Errorf("it was cut short: %v", err)
	}
	if left, err := server.LeftoverDatabases(t.Context(), name); err != nil || !slices.Equal(left, []string{name}) {
		t.Errorf("leftovers are %v, %v; want the one that was made", left, err)
	}
}

// TestDropDatabase_partlyDropped sets the connection limit of -2, as PostgreSQL does before it
// drops a database.
func TestDropDatabase_partlyDropped(t *testing.T) {
	t.Parallel()
	const name = "spillway_test_half"
	server := withoutDatabase(t, name)
	must.Do(t, server.CreateDatabase(t.Context(), name))
	must.Get(server.Pool().Exec(t.Context(), "update pg_database set datconnlimit = -2 where datname = $1", name))(t)
	if left, err := server.LeftoverDatabases(t.Context(), name); err != nil || len(left) != 1 {
		t.Errorf("%v: left are %q, want it", err, left)
	}
	must.Do(t, server.DropDatabase(t.Context(), name))
	if scan[bool](t, server, "select exists (select from pg_database where datname = 'spillway_test_half')") {
		t.Error("it is still there")
	}
}

// TestDropDatabase_creatorKilled cuts the connection, as a process exit does, while the server
// creates the database.
func TestDropDatabase_creatorKilled(t *testing.T) {
	t.Parallel()
	const name = "spillway_test_killed"
	server := withoutDatabase(t, name)
	sockets := make(chan net.Conn, 10)
	var killed atomic.Bool
	maker := postgrestest.Open(t, postgres.Config{URI: postgrestest.URI(t), MaxConns: 1, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		if killed.Load() { // pgx cancels the statement of a broken connection over a new one, which a killed process cannot
			return nil, net.ErrClosed
		}
		socket, err := new(net.Dialer).DialContext(ctx, network, address)
		if err == nil {
			sockets <- socket
		}
		return socket, err
	}})
	release := blockCreation(t, server)
	made := make(chan error, 1)
	go func() { made <- maker.CreateDatabase(t.Context(), name) }()
	postgrestest.Eventually(t, "the server to begin", func() bool { return scan[bool](t, server, sqlCreating, name) })
	killed.Store(true)
	for len(sockets) > 0 {
		_ = (<-sockets).Close() // the pool may have closed it
	}
	if err := <-made; err == nil {
		t.Fatal("the database was created while its template was locked")
	}
	short, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := server.DropDatabase(short, name); err == nil {
		t.Error("the removal did not wait for the creation")
	}
	release()
	must.Do(t, server.DropDatabase(t.Context(), name))
	if scan[bool](t, server, sqlCreating+" or exists (select from pg_database where datname = $1)", name) {
		t.Error("it is there, or will be")
	}
}

// write begins a transaction that the server regards as having written.
func write(t *testing.T, db *postgres.DB) pgx.Tx {
	t.Helper()
	tx := begin(t, db.Pool())
	must.Get(tx.Exec(t.Context(), `select pg_current_xact_id()`))(t)
	return tx
}

func TestAwaitTransactions_ignoresOtherDatabases(t *testing.T) {
	t.Parallel()
	server, own := ownDatabase(t, "spillway_test_transactions")
	write(t, server) // it lasts for the whole test
	ctx, cancel := context.WithTimeout(t.Context(), postgrestest.Timeout)
	defer cancel()
	if err := own.AwaitTransactions(ctx); err != nil {
		t.Errorf("a transaction in another database: %v", err)
	}
	tx := write(t, own)
	started := scan[time.Time](t, own, `select clock_timestamp()`)
	ended := make(chan error, 1)
	go func() { ended <- own.AwaitTransactions(ctx) }()
	steps := map[int64]bool{} // start times of the polls' statements
	postgrestest.Eventually(t, "a transaction that is under way is looked at again", func() bool {
		const last = `select coalesce(max(query_start), $1) from pg_stat_activity where datname = current_database() and query_start > $1 and query like $2`
		steps[scan[time.Time](t, own, last, started, "%pg_prepared_xacts%").UnixMicro()] = true
		return len(steps) > 4 // one for no statement, and three for the first poll: parse, bind and execute
	})
	write(t, own) // it starts later, and also lasts for the whole test
	must.Do(t, tx.Commit(t.Context()))
	must.Do(t, <-ended)
}

func TestReadOnlyDatabase_isReported(t *testing.T) {
	t.Parallel()
	server := openAt(t, postgrestest.URI(t))
	if err := server.CheckPrimary(t.Context()); err != nil {
		t.Errorf("a primary: %v", err)
	}
	at := must.Get(url.Parse(postgrestest.URI(t)))(t)
	at.RawQuery += "&default_transaction_read_only=on"
	reader := openAt(t, at.String())
	if err := reader.CheckPrimary(t.Context()); err != nil {
		t.Errorf("a session that only reads: %v", err)
	}
	if err := reader.CreateDatabase(t.Context(), "spillway_test_never"); !errors.Is(err, postgres.ErrReadOnly) || !strings.Contains(err.Error(), "give the address of a primary") {
		t.Errorf("a database is made there: %v", err)
	}
}
