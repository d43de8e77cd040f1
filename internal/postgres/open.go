// Package postgres is the database side of a run: one pool on one server, a schema of its own per run with its
// migrations, the classes of database errors, statistics, and the truth that the audit reads at the end.
//
// It holds no business rule: claiming and reserving live in workers/inbox, which takes the pool from here. A run's
// tables are found through the connections' search_path, so SQL elsewhere names tables without a schema.
//
// Invariants: Provision is one transaction, so a failed one leaves nothing behind; Drop removes only what Provision
// made; nothing here logs or returns a password.
package postgres

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/sys/rawio"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Limits of a Config.
const (
	// MinVersion is the oldest major version that is accepted.
	MinVersion = 14
	// DefaultMaxConns is the size of the pool when the caller gives none.
	DefaultMaxConns = 8
	// DefaultConnectTimeout bounds one attempt to connect when the caller gives no bound.
	DefaultConnectTimeout = 5 * time.Second
	// MaxSchemaBytes bounds a schema's name. PostgreSQL cuts identifiers at 63 bytes in silence; two are kept back so
	// that the name still ends visibly in the application_name that it starts.
	MaxSchemaBytes = 61
)

// Config says which server to use and how.
type Config struct {
	// URI is a URI (postgres://user:password@host:port/database?sslmode=...) or a keyword/value string. TLS is set by
	// its sslmode, sslrootcert, sslcert and sslkey; what it leaves out comes from the usual PG... environment
	// variables and the password file.
	URI string
	// Schema is the run's schema, 1 to MaxSchemaBytes bytes, the search_path of every connection. "" leaves the
	// server's search_path; Provision and what reads the tables then return ErrNoSchema.
	Schema string
	// SearchPath is the search_path of every connection if there is no Schema. "" leaves the server's.
	SearchPath string
	// MaxConns sizes the pool: the workers' handlers that run at once, and one for statistics. 0 is DefaultMaxConns.
	MaxConns int
	// ConnectTimeout bounds one attempt to connect, and the check of a connection that lay idle. 0 is
	// DefaultConnectTimeout.
	ConnectTimeout time.Duration
	// Dial makes the connections, for a way that leads through something; nil is the usual one.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// ApplicationName is shown by pg_stat_activity after the schema. "" is "spillway".
	ApplicationName string
}

// DB is a pool of connections to the run's schema. It is safe for concurrent use; the caller closes it.
type DB struct {
	pool   *pgxpool.Pool
	uri    string // as given, with its password; only ever shown through Redact
	schema string

	filled         atomic.Pointer[PoolStats] // what the pool had counted when OpenAll was done
	activityDenied atomic.Bool               // the role may not read pg_stat_activity
}

// Open connects to the server and returns once one connection stands and the server's version is known. It tries once
// and fails at once when the server refuses, and after ConnectTimeout when it does not answer. Its errors wrap
// ErrBadURI, ErrUnreachable, ErrLoginRefused, ErrRightMissing, ErrNoDatabase, ErrFull or ErrTooOld, and are one
// sentence fit for a user.
func Open(ctx context.Context, c Config) (*DB, error) {
	pc, err := c.pool()
	if err != nil {
		return nil, err
	}
	pool, err := pgxpool.NewWithConfig(ctx, pc)
	if err != nil {
		return nil, fmt.Errorf("open the pool on %s: %w", Redact(c.URI), err)
	}
	db := &DB{pool: pool, uri: c.URI, schema: c.Schema}
	db.filled.Store(&PoolStats{})
	if err := db.greet(ctx, pc.ConnConfig.ConnectTimeout); err != nil {
		pool.Close()
		return nil, err
	}
	return db, nil
}

// Connect opens one connection outside any pool, for statements that change their session. The caller closes it.
func Connect(ctx context.Context, c Config) (*pgconn.PgConn, error) {
	pc, err := c.pool()
	if err != nil {
		return nil, err
	}
	conn, err := pgconn.ConnectConfig(ctx, &pc.ConnConfig.Config)
	if err != nil {
		return nil, openError(c.URI, err)
	}
	return conn, nil
}

// pool turns the config into the driver's.
func (c *Config) pool() (*pgxpool.Config, error) {
	if len(c.Schema) > MaxSchemaBytes {
		return nil, fmt.Errorf("%w: %q has %d bytes, at most %d fit", ErrBadSchema, c.Schema, len(c.Schema), MaxSchemaBytes)
	}
	if err := checkForm(c.URI); err != nil {
		return nil, err
	}
	pc, err := pgxpool.ParseConfig(c.URI)
	if err != nil {
		return nil, badURI(c.URI, err)
	}
	pc.MaxConns = int32(min(cmp.Or(c.MaxConns, DefaultMaxConns), math.MaxInt32))
	pc.ConnConfig.ConnectTimeout = cmp.Or(c.ConnectTimeout, DefaultConnectTimeout)
	pc.PingTimeout = pc.ConnConfig.ConnectTimeout
	if c.Dial != nil {
		pc.ConnConfig.DialFunc = c.Dial
	}
	pc.ConnConfig.DialFunc = rawio.Through(pc.ConnConfig.DialFunc)
	params := pc.ConnConfig.RuntimeParams
	params["application_name"] = applicationName(c.Schema, c.ApplicationName)
	searchPath := c.SearchPath
	if c.Schema != "" {
		searchPath = pgx.Identifier{c.Schema}.Sanitize()
	}
	if searchPath != "" { // not among the parameters of the start, which poolers refuse or drop (pgbouncer: ignore_startup_parameters)
		pc.ConnConfig.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
			_, err := ask(ctx, conn, sqlSetPath, searchPath)
			return err
		}
	}
	return pc, nil
}

// sqlSetPath sets a session's search_path, which is read back as it was written.
const sqlSetPath = "select set_config('search_path', $1, false)"

// ask returns the one value that a query gives.
func ask(ctx context.Context, conn *pgconn.PgConn, query string, parameters ...string) (string, error) {
	values := make([][]byte, len(parameters))
	for i, p := range parameters {
		values[i] = []byte(p)
	}
	answer := conn.ExecParams(ctx, query, values, nil, nil, nil).Read()
	if answer.Err != nil || len(answer.Rows) == 0 {
		return "", answer.Err
	}
	return string(answer.Rows[0][0]), nil
}

// applicationName puts the schema first, so that Leftovers can tell a schema in use by the sessions on it.
func applicationName(schema, name string) string {
	name = cmp.Or(name, "spillway")
	if schema == "" {
		return name
	}
	return schema + " " + name
}

// greet makes the first connection and reads the server's version from it.
func (db *DB) greet(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := db.pool.Acquire(ctx)
	if err != nil {
		return openError(db.uri, err)
	}
	defer conn.Release()
	version := conn.Conn().PgConn().ParameterStatus("server_version")
	if major(version) < MinVersion {
		return fmt.Errorf("%w: %s runs version %q; use %d or later", ErrTooOld, place(db.uri), version, MinVersion)
	}
	if db.schema == "" {
		return nil
	}
	return db.checkSession(ctx, conn.Conn())
}

// checkSession proves that the run's schema is this session's alone. Behind a pooler that lends sessions by the transaction, tables would
// come to lie in another schema.
func (db *DB) checkSession(ctx context.Context, conn *pgx.Conn) error {
	process, err := ask(ctx, conn.PgConn(), "select pg_backend_pid()")
	if err != nil {
		return openError(db.uri, err)
	}
	if process == strconv.FormatUint(uint64(conn.PgConn().PID()), 10) { // nobody is in between
		return nil
	}
	other, err := pgx.ConnectConfig(ctx, db.pool.Config().ConnConfig)
	if err != nil {
		return openError(db.uri, err)
	}
	defer func() { _ = other.Close(ctx) }() // it has nothing to lose
	path := ""
	if _, err = ask(ctx, other.PgConn(), sqlSetPath, "pg_catalog"); err == nil {
		path, err = ask(ctx, conn.PgConn(), "select current_setting('search_path')")
	}
	switch {
	case err != nil:
		return openError(db.uri, err)
	case path != pgx.Identifier{db.schema}.Sanitize():
		return fmt.Errorf("%w: %s; give the address of PostgreSQL itself, or a pool by session (pgbouncer: pool_mode=session)", ErrShared, place(db.uri))
	default:
		return nil
	}
}

// major returns the leading number of a version such as "18.6 (Debian 18.6-3)" or "19beta1"; 0 when there is none.
func major(version string) int {
	n := 0
	_, _ = fmt.Sscan(version, &n) // what follows the number does not count
	return n
}

// sqlFree counts the connections that the server still has to give. Its own processes are counted among those in use.
const sqlFree = `
select current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int - count(*) from pg_stat_activity`

// share is the part of the server's free connections that OpenAll takes: other pools of the run need some, and other runs may begin now.
const share = 8

// OpenAll opens connections of the pool, all at once, so that the first work does not wait for them; PoolStats do not count the waits. It is for a
// pool that nothing uses yet. What the server cannot spare is opened when it is needed, and what is wrong is said then.
func (db *DB) OpenAll(ctx context.Context) {
	free := 0
	if err := db.pool.QueryRow(ctx, sqlFree).Scan(&free); err != nil {
		return
	}
	db.open(ctx, min(int(db.pool.Stat().MaxConns()), max(0, free/share)))
	s := db.pool.Stat()
	db.filled.Store(&PoolStats{Wait: s.EmptyAcquireWaitTime(), Waits: s.EmptyAcquireCount()})
}

// open makes so many connections, which stay in the pool.
func (db *DB) open(ctx context.Context, n int) {
	opened := make(chan *pgxpool.Conn, n)
	var opening sync.WaitGroup
	for range n {
		opening.Go(func() {
			if conn, err := db.pool.Acquire(ctx); err == nil {
				opened <- conn
			}
		})
	}
	opening.Wait()
	close(opened)
	for conn := range opened {
		conn.Release()
	}
}

// Pool returns the pool, whose connections have the run's schema as search_path. The DB still owns it.
func (db *DB) Pool() *pgxpool.Pool { return db.pool }

// Schema returns the run's schema; "" when the DB has none.
func (db *DB) Schema() string { return db.schema }

// Ping reports whether the server answers on a connection of the pool, waiting as long as ctx allows for a free one.
func (db *DB) Ping(ctx context.Context) error {
	if err := db.pool.Ping(ctx); err != nil {
		return fmt.Errorf("ping %s: %w", place(db.uri), err)
	}
	return nil
}

// Close closes every connection, waiting until borrowed ones have come back. It may be called more than once.
func (db *DB) Close() { db.pool.Close() }

// Acquire borrows a connection, which the caller releases. Its error wraps ErrNoConnection: nothing was sent, so the
// work may be tried again. That holds for a closed pool too.
func Acquire(ctx context.Context, pool *pgxpool.Pool) (*pgxpool.Conn, error) {
	conn, err := pool.Acquire(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoConnection, err)
	}
	return conn, nil
}
