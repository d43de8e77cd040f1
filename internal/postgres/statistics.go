package postgres

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

// Statistics holds the server's counters. They are cumulative, so a run reads them twice and uses
// Since. WALBytes includes other work on the same server, and Commits other work in the same
// database.
type Statistics struct {
	WALBytes   int64 // write-ahead log since the cluster was created; exact and current
	Commits    int64 // commits in the database; a backend reports its own within about a second of going idle
	DeadTuples int64 // dead row versions in the run's schema; an estimate that may lag behind
	LockWaits  int64 // sessions on the run's schema that wait for a lock now; -1 if the role may not read pg_stat_activity
}

// Since returns the increase since an earlier reading. DeadTuples and LockWaits are gauges, and are
// returned unchanged. A counter that was reset, as Commits is by a crash, counts from zero.
func (s Statistics) Since(earlier Statistics) Statistics {
	return Statistics{
		WALBytes:   counterIncrease(s.WALBytes, earlier.WALBytes),
		Commits:    counterIncrease(s.Commits, earlier.Commits),
		DeadTuples: s.DeadTuples,
		LockWaits:  s.LockWaits,
	}
}

func counterIncrease(now, earlier int64) int64 {
	if now < earlier {
		return now
	}
	return now - earlier
}

const sqlCounters = `
select pg_wal_lsn_diff(pg_current_wal_lsn(), '0/0')::bigint,
       (select xact_commit from pg_stat_database where datname = current_database()),
       (select coalesce(sum(n_dead_tup), 0)::bigint from pg_stat_user_tables where $1 in (schemaname::text, '')), `

const sqlLockWaits = `
       (select count(*) from pg_stat_activity
         where wait_event_type = 'Lock'
           and case $1 when '' then datname = current_database() and not starts_with(application_name, 'spillway')
                       else starts_with(application_name, $1 || ' ') end)`

// Stats reads the server's counters in one round trip. A DB without a schema is that of a user's service:
// the gauges then cover all tables of the database, and its sessions that are not spillway's.
func (db *DB) Stats(ctx context.Context) (Statistics, error) {
	var s Statistics
	lockWaits := sqlLockWaits
	if db.activityDenied.Load() {
		lockWaits = "-1"
	}
	err := db.pool.QueryRow(ctx, sqlCounters+lockWaits, db.schema).Scan(&s.WALBytes, &s.Commits, &s.DeadTuples, &s.LockWaits)
	if isPermissionDenied(err) && lockWaits == sqlLockWaits {
		db.activityDenied.Store(true)
		return db.Stats(ctx)
	}
	if err != nil {
		return Statistics{}, fmt.Errorf("read statistics: %w", err)
	}
	return s, nil
}

// PoolStats is the state of the pool at one moment.
type PoolStats struct {
	Wait     time.Duration // total time that callers waited for a connection, since Open or OpenAll
	Waits    int64         // number of such waits
	Acquired int           // connections in use
	Idle     int
	Max      int
	Opened   int64 // connections opened since Open
}

// Plus returns the sum of two pools' statistics.
func (s PoolStats) Plus(o PoolStats) PoolStats {
	return PoolStats{
		Wait: s.Wait + o.Wait, Waits: s.Waits + o.Waits, Acquired: s.Acquired + o.Acquired, Idle: s.Idle + o.Idle, Max: s.Max + o.Max,
		Opened: s.Opened + o.Opened,
	}
}

// PoolStats returns the state of the pool. It does not touch the server.
func (db *DB) PoolStats() PoolStats {
	s := db.pool.Stat()
	baseline := db.waitsAtOpenAll.Load()
	return PoolStats{
		Wait:     s.EmptyAcquireWaitTime() - baseline.Wait,
		Waits:    s.EmptyAcquireCount() - baseline.Waits,
		Acquired: int(s.AcquiredConns()),
		Idle:     int(s.IdleConns()),
		Max:      int(s.MaxConns()),
		Opened:   s.NewConnsCount(),
	}
}

// Version returns the server's version, such as "18.6", without the packager's suffix.
func (db *DB) Version(ctx context.Context) (string, error) {
	full, err := queryValue[string](ctx, db.pool, "read the server's version", `select current_setting('server_version')`)
	version, _, _ := strings.Cut(full, " ")
	return version, err
}

// sqlSettings selects the settings that are needed to interpret a result: durability, WAL volume,
// memory and connections.
const sqlSettings = `
select name, current_setting(name)
  from pg_settings
 where name in ('synchronous_commit', 'fsync', 'full_page_writes', 'wal_level', 'wal_sync_method', 'wal_compression',
                'commit_delay', 'max_wal_size', 'checkpoint_timeout', 'shared_buffers', 'work_mem', 'max_connections',
                'autovacuum', 'default_transaction_isolation', 'synchronous_standby_names', 'io_method',
                'data_checksums', 'jit')`

// Settings returns the server settings that affect results, with units, as SHOW prints them.
// Settings that the server's version lacks are omitted.
func (db *DB) Settings(ctx context.Context) (map[string]string, error) {
	rows, _ := db.pool.Query(ctx, sqlSettings) // ForEachRow returns the error
	settings := make(map[string]string)
	var name, value string
	_, err := pgx.ForEachRow(rows, []any{&name, &value}, func() error {
		settings[name] = value
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read settings: %w", err)
	}
	return settings, nil
}
