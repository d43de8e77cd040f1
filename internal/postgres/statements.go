package postgres

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Reasons why the statements of a database cannot be counted.
var (
	ErrStatementsUnloaded = errors.New("the server has not loaded pg_stat_statements: add it to shared_preload_libraries, and restart the server")
	ErrStatementsDenied   = errors.New("the role may not create the extension pg_stat_statements, or keep its own sessions out of it: connect directly, as a superuser")
	ErrStatementsMissing  = errors.New("pg_stat_statements is off, was reset, or has dropped entries: check pg_stat_statements.track, pg_stat_statements.max and compute_query_id")
)

// untrack keeps a session out of pg_stat_statements, pg_stat_user_tables and the session times of pg_stat_database.
// It does nothing if the role may not, which OpenStatements detects, or behind a pooler, whose sessions
// others use too.
func untrack(ctx context.Context, conn *pgconn.PgConn) error {
	err := conn.Exec(ctx, `select set_config('pg_stat_statements.track', 'none', false), set_config('track_activities', 'off', false),
       set_config('track_counts', 'off', false)
 where pg_backend_pid() = `+strconv.FormatUint(uint64(conn.PID()), 10)).Close()
	if isPermissionDenied(err) {
		return nil
	}
	return err
}

// Statements reads what the sessions of a database have done, apart from those with Config.Untracked.
// It is safe for concurrent use.
type Statements struct {
	db     *DB
	schema string // of the extension, quoted
}

// sqlCreateStatements creates the extension in a schema of its own, where no migration tool looks. Each
// later version rewrites its view, which changes enough of the catalog to start an automatic ANALYZE.
const sqlCreateStatements = `
set local synchronous_commit = off; create schema spillway_statistics; create extension pg_stat_statements schema spillway_statistics version '1.9'`

// sqlMarker makes one entry, with the server's own settings. A full server drops the entries with the
// fewest recent calls, so while this one exists, no statement that ran more often since is missing.
const (
	marker    = "spillway_marker"
	sqlMarker = "set local pg_stat_statements.track to default; select count(*) as " + marker + " from pg_catalog.pg_extension"
)

// OpenStatements creates the extension in the database, unless it is there. db must be untracked. Errors
// of the server's set-up are ErrStatementsUnloaded or ErrStatementsDenied.
func (db *DB) OpenStatements(ctx context.Context) (*Statements, error) {
	s := &Statements{db: db}
	var loaded, untracked bool
	err := db.pool.QueryRow(ctx, `
select exists (select from pg_settings where name = 'pg_stat_statements.max'), current_setting('track_activities') = 'off',
       coalesce((select extnamespace::regnamespace::text from pg_extension where extname = 'pg_stat_statements'), '')`).Scan(&loaded, &untracked, &s.schema)
	switch {
	case err != nil:
	case !loaded:
		return nil, ErrStatementsUnloaded
	case !untracked:
		return nil, ErrStatementsDenied
	case s.schema == "":
		s.schema = "spillway_statistics"
		_, err = db.pool.Exec(ctx, sqlCreateStatements)
	}
	if err == nil {
		_, err = db.pool.Exec(ctx, sqlMarker)
	}
	if isPermissionDenied(err) {
		return nil, ErrStatementsDenied
	}
	if err != nil {
		return nil, fmt.Errorf("set up pg_stat_statements: %w", err)
	}
	return s, nil
}

// Executed holds the cumulative counters of a statement.
type Executed struct {
	Calls, Rows int64
	Blocks      int64 // shared and local ones, hit or read
	Seconds     float64
}

// Plus returns the sum of two statements' counters.
func (e Executed) Plus(o Executed) Executed {
	return Executed{e.Calls + o.Calls, e.Rows + o.Rows, e.Blocks + o.Blocks, e.Seconds + o.Seconds}
}

// Since returns the increase since an earlier reading.
func (e Executed) Since(earlier Executed) Executed {
	if e.Calls < earlier.Calls { // the entry was dropped, and made again
		return e
	}
	return e.Plus(Executed{-earlier.Calls, -earlier.Rows, -earlier.Blocks, -earlier.Seconds})
}

// maxStatementText is the number of characters that are read of a statement.
const maxStatementText = 1 << 16

// Read returns the counters of the top-level statements, which include what they nest. key turns the
// server's text, which may have values and comments, into the key under which they are summed. If entries
// may be missing, the error is ErrStatementsMissing.
func (s *Statements) Read(ctx context.Context, key func(text string) string) (map[string]Executed, error) {
	rows, _ := s.db.pool.Query(ctx, `
select left(coalesce(query, ''), $1), calls, rows, shared_blks_hit + shared_blks_read + local_blks_hit + local_blks_read, total_exec_time / 1000
  from `+s.schema+`.pg_stat_statements
 where toplevel and dbid = (select oid from pg_database where datname = current_database())`, maxStatementText) // ForEachRow returns the error
	all := map[string]Executed{}
	complete := false
	var text string
	var e Executed
	_, err := pgx.ForEachRow(rows, []any{&text, &e.Calls, &e.Rows, &e.Blocks, &e.Seconds}, func() error {
		if strings.Contains(text, marker) {
			complete = true
			return nil
		}
		text = key(text)
		all[text] = all[text].Plus(e)
		return nil
	})
	switch {
	case err != nil:
		return nil, fmt.Errorf("read pg_stat_statements: %w", err)
	case !complete:
		return nil, ErrStatementsMissing
	default:
		return all, nil
	}
}

// CallsByRole returns the number of top-level statements of each role, by its OID. A statement counts for the
// role that ran it, which SET ROLE changes.
func (s *Statements) CallsByRole(ctx context.Context) (map[uint32]int64, error) {
	rows, _ := s.db.pool.Query(ctx, `
select userid, sum(calls)::bigint from `+s.schema+`.pg_stat_statements(false)
 where toplevel and dbid = (select oid from pg_database where datname = current_database()) group by userid`) // ForEachRow returns the error
	all := map[uint32]int64{}
	var role uint32
	var calls int64
	_, err := pgx.ForEachRow(rows, []any{&role, &calls}, func() error {
		all[role] = calls
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read pg_stat_statements: %w", err)
	}
	return all, nil
}

// SessionTimes holds the cumulative times of a database's sessions. A session reports its own when a
// transaction ends, at most once a second; after 10 s without work; and when it ends (PostgreSQL 18,
// pgstat_report_stat).
type SessionTimes struct {
	Active, IdleInTransaction time.Duration
	Open                      int // sessions that are not spillway's
}

// Times reads the times of the sessions.
func (s *Statements) Times(ctx context.Context) (t SessionTimes, err error) {
	err = s.db.pool.QueryRow(ctx, `
select (select count(*) from pg_stat_activity where datid = d.datid and backend_type = 'client backend' and not starts_with(application_name, 'spillway')),
       (active_time * 1e6)::bigint, (idle_in_transaction_time * 1e6)::bigint
  from pg_stat_database d where datname = current_database()`).Scan(&t.Open, (*int64)(&t.Active), (*int64)(&t.IdleInTransaction))
	if err != nil {
		return t, fmt.Errorf("read pg_stat_database: %w", err)
	}
	return t, nil
}
