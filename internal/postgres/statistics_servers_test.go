//go:build servers

package postgres_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

func TestStats_countsWrites(t *testing.T) {
	t.Parallel()
	db := postgrestest.New(t, postgres.Settings{SKUs: 100, InitialStock: 5})
	exec(t, db, `alter table stock set (autovacuum_enabled = false)`) // otherwise dead tuples may be removed before they are seen
	before := stats(t, db)
	const writes = 20
	for range writes {
		exec(t, db, `update stock set reserved = reserved + 1`)
	}
	if got := stats(t, db).Since(before).WALBytes; got < writes*100*50 {
		t.Errorf("%d bytes of WAL for %d row versions of some 100 bytes", got, writes*100)
	}
	postgrestest.Eventually(t, "the commits to be reported", func() bool { return stats(t, db).Since(before).Commits >= writes })
	postgrestest.Eventually(t, "dead tuples to be reported", func() bool { return stats(t, db).DeadTuples > 0 })
}

func TestStats_withoutSchemaCoversTheDatabase(t *testing.T) {
	t.Parallel()
	uri, _ := restricted(t)
	db := postgrestest.Open(t, postgres.Config{URI: uri})
	service := postgrestest.Open(t, postgres.Config{URI: uri, ApplicationName: "shop"})
	exec(t, service, `create table orders with (autovacuum_enabled = false) as select 1 as n`)
	postgrestest.Eventually(t, "dead tuples to be reported", func() bool {
		exec(t, service, `update orders set n = n + 1`)
		return stats(t, db).DeadTuples > 0
	})
	holder := must.Get(db.Pool().Begin(t.Context()))(t)
	defer holder.Rollback(t.Context())
	must.Get(holder.Exec(t.Context(), `lock orders`))(t)
	done := make(chan error, 1)
	go func() {
		_, err := service.Pool().Exec(t.Context(), `update orders set n = 0`)
		done <- err
	}()
	postgrestest.Eventually(t, "the service's wait to be counted", func() bool { return stats(t, db).LockWaits == 1 })
	must.Do(t, holder.Rollback(t.Context()))
	must.Do(t, <-done)
}

// A counter's row must fit in its own page, and no index may cover the updated column, or every
// update pays for an index entry. Each row is updated once: further rounds need the first versions
// pruned, which other tests' open transactions prevent.
func TestStock_updatesAreHOT(t *testing.T) {
	t.Parallel()
	const skus = 2000
	db := postgrestest.New(t, postgres.Settings{SKUs: skus, InitialStock: 5})
	exec(t, db, `update stock set reserved = reserved + 1, updated_at = clock_timestamp()`)
	const query = `select %s from pg_stat_user_tables where schemaname = current_schema() and relname = 'stock'`
	postgrestest.Eventually(t, "the updates to be reported", func() bool {
		return scan[int](t, db, fmt.Sprintf(query, "n_tup_upd")) == skus
	})
	if hot := scan[int](t, db, fmt.Sprintf(query, "n_tup_hot_upd")); hot < skus*95/100 {
		t.Errorf("%d of %d updates were HOT", hot, skus)
	}
}

func stats(t *testing.T, db *postgres.DB) postgres.Statistics {
	t.Helper()
	return must.Get(db.Stats(t.Context()))(t)
}

func TestPoolStats_wait(t *testing.T) {
	t.Parallel()
	db := postgrestest.NewSized(t, postgres.Settings{}, 1)
	before := db.PoolStats()
	for hold := 10 * time.Millisecond; db.PoolStats().Waits == before.Waits && hold < postgrestest.Timeout; hold *= 2 { // retry if the connection was released before anything waited
		held := must.Get(postgres.Acquire(t.Context(), db.Pool()))(t)
		if s := db.PoolStats(); s.Acquired != 1 || s.Idle != 0 || s.Max != 1 {
			t.Errorf("pool is %+v with its one connection held", s)
		}
		time.AfterFunc(hold, held.Release)
		must.Do(t, db.Ping(t.Context()))
	}
	after := db.PoolStats()
	if after.Waits-before.Waits != 1 || after.Wait <= before.Wait {
		t.Errorf("pool went from %+v to %+v", before, after)
	}
}

func TestOpenAll_countsNoWaits(t *testing.T) {
	t.Parallel()
	db := postgrestest.NewSized(t, postgres.Settings{}, 4)
	db.OpenAll(t.Context())
	if s := db.PoolStats(); s.Idle != 4 || s.Acquired != 0 || s.Waits != 0 || s.Wait != 0 {
		t.Errorf("pool is %+v, want 4 idle connections and no waits", s)
	}
	if err := db.Ping(t.Context()); err != nil || db.PoolStats().Waits != 0 {
		t.Errorf("a filled pool was waited for: %+v, %v", db.PoolStats(), err)
	}
}

func TestOpenAll_leavesServerConnectionsFree(t *testing.T) {
	t.Parallel()
	db := postgrestest.NewSized(t, postgres.Settings{}, 10_000)
	db.OpenAll(t.Context())
	if s, most := db.PoolStats(), scan[int](t, db, `select current_setting('max_connections')::int`)/8; s.Idle > most {
		t.Errorf("the pool has %d connections, want at most %d", s.Idle, most)
	}
}

func TestVersionAndSettings(t *testing.T) {
	t.Parallel()
	db := open(t, "")
	version, err := db.Version(t.Context())
	if err != nil || version == "" || strings.Contains(version, " ") || version[0] < '1' || version[0] > '9' {
		t.Errorf("version is %q, %v", version, err)
	}
	settings := must.Get(db.Settings(t.Context()))(t)
	for _, name := range []string{"synchronous_commit", "fsync", "full_page_writes", "wal_level", "shared_buffers", "max_connections"} {
		if got, want := settings[name], scan[string](t, db, `select current_setting($1)`, name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func TestDoctor_healthyServer(t *testing.T) {
	t.Parallel()
	db := open(t, "")
	names := make([]string, 0, 4)
	for _, c := range db.Doctor(t.Context()) {
		names = append(names, c.Name)
		if !c.OK || c.Fix != "" || c.Detail == "" {
			t.Errorf("check %+v", c)
		}
	}
	if got := strings.Join(names, ", "); got != "version, primary, create schemas, connections" {
		t.Errorf("checks are %s", got)
	}
}

func TestDoctor_poolTooLarge(t *testing.T) {
	t.Parallel()
	db := postgrestest.Open(t, postgres.Config{URI: postgrestest.URI(t), MaxConns: 100000})
	checks := db.Doctor(t.Context())
	capacity := checks[len(checks)-1]
	if capacity.OK || !strings.Contains(capacity.Detail, "100000 needed") || capacity.Fix == "" {
		t.Errorf("check %+v", capacity)
	}
}

func TestDoctor_unresponsiveServer(t *testing.T) {
	t.Parallel()
	db := postgrestest.Open(t, postgres.Config{URI: postgrestest.URI(t)})
	db.Close()
	if checks := db.Doctor(t.Context()); len(checks) != 1 || checks[0].OK || checks[0].Name != "answers" {
		t.Errorf("checks are %+v", checks)
	}
}
