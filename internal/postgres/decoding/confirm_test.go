//go:build all

package decoding_test

import (
	"context"
	"os"
	osexec "os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"spillway/internal/postgres"
	"spillway/internal/postgres/decoding"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

// privateServer starts a PostgreSQL whose settings the test may change. It returns the configuration of a
// reader, and the path of the server's pg_receivewal.
func privateServer(t *testing.T) (c decoding.Config, receiveWAL string) {
	t.Helper()
	options := stack.Options{Services: []string{stack.PostgreSQL}, Root: os.Getenv("SPILLWAY_STACK_ROOT")}
	server := must.Get(stack.Start(t.Context(), options))(t)
	t.Cleanup(func() { must.Do(t, server.Close(context.Background())) })
	c = decoding.Config{Database: postgres.Config{URI: server.Addresses().Postgres, ConnectTimeout: postgrestest.Timeout}, Slot: "reader"}
	c.Pool = postgrestest.Open(t, c.Database).Pool()
	exec(t, c.Pool, "create table t (n int)")
	root := must.Get(stack.Pick(t.Context(), options))(t).Root
	major := text(t, c, "current_setting('server_version_num')::int / 10000")
	installed := must.Get(filepath.Glob(filepath.Join(root, "*", "usr/lib/postgresql", major, "bin/pg_receivewal")))(t)
	return c, append(installed, "pg_receivewal")[0] // or else that on PATH
}

// awaitTrue waits for a condition in SQL. It writes meanwhile, since a reader confirms only what arrives.
func awaitTrue(t *testing.T, c decoding.Config, query string) {
	t.Helper()
	postgrestest.Eventually(t, query, func() (ok bool) {
		exec(t, c.Pool, "set local synchronous_commit = local; insert into t values (1)")
		must.Do(t, c.Pool.QueryRow(t.Context(), "select coalesce(("+query+"), false)").Scan(&ok))
		return ok
	})
}

func text(t *testing.T, c decoding.Config, query string) (value string) {
	t.Helper()
	must.Do(t, c.Pool.QueryRow(t.Context(), "select ("+query+")::text").Scan(&value))
	return value
}

func setStandbyNames(t *testing.T, c decoding.Config, names string) {
	t.Helper()
	exec(t, c.Pool, "alter system set synchronous_standby_names = '"+names+"'", "select pg_reload_conf()")
	awaitTrue(t, c, "current_setting('synchronous_standby_names') = '"+names+"'")
}

// The reader connects first, so it has the lowest WAL sender, which wins among equal priorities.
func TestReader_isNoStandbyOfSharedServer(t *testing.T) {
	t.Parallel()
	c, receiveWAL := privateServer(t)
	reader, _ := follow(t, c)
	standby := osexec.CommandContext(t.Context(), receiveWAL, "--synchronous", "--directory", t.TempDir(), "--dbname", c.Database.URI)
	standby.Stderr = t.Output()
	must.Do(t, standby.Start())
	t.Cleanup(func() { standby.Wait() })

	const ofReader, ofStandby = " from pg_stat_replication where pid = (select active_pid from pg_replication_slots)", " from pg_stat_replication where application_name = 'pg_receivewal'"
	for _, row := range []struct {
		names, state string
		releasesWAL  bool
	}{
		{"", "async", true},
		{"*", "sync", false},
		{"ANY 1 (*)", "quorum", false},
		{"pg_receivewal", "sync", true},
		{`"` + strings.ToUpper(text(t, c, "select application_name"+ofReader)) + `", pg_receivewal`, "sync", false},
	} {
		setStandbyNames(t, c, row.names)
		now := "'" + text(t, c, "pg_current_wal_lsn()") + "'"
		awaitTrue(t, c, "select write_lsn > "+now+" and flush_lsn is null and sync_state = 'async'"+ofReader)
		awaitTrue(t, c, "select sync_state = '"+row.state+"'"+ofStandby)
		exec(t, c.Pool, "insert into t values (2)") // it waits for the real standby
		if got := text(t, c, "select confirmed_flush_lsn > "+now+" from pg_replication_slots where slot_name = 'reader'"); got != strconv.FormatBool(row.releasesWAL) {
			t.Errorf("%q: the slot has released WAL: %s", row.names, got)
		}
		must.Do(t, reader.Sync(t.Context()))
	}
}

func TestReader_limitsRetainedWAL(t *testing.T) {
	t.Parallel()
	c, _ := privateServer(t)
	c.MaxRetained = 1 << 20
	setStandbyNames(t, c, "*")
	reader, _ := follow(t, c)
	postgrestest.Eventually(t, "the reader gives up", func() bool {
		exec(t, c.Pool, "set local synchronous_commit = local; insert into t select generate_series(1, 1000)")
		return reader.Err() != nil
	})
	if err := reader.Err(); !strings.Contains(err.Error(), "more than 1 MiB of WAL") {
		t.Error(err)
	}
	awaitTrue(t, c, "select count(*) = 0 from pg_replication_slots")
}
