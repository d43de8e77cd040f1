// Package postgres is the database side of a run: the connection pool, a schema per run with its
// migrations, error classification, statistics, and the queries of the audit.
//
// It has no business logic: claiming and reserving are in workers/inbox, which takes its pool from
// here. A run's tables are resolved through the connections' search_path, so SQL elsewhere uses
// unqualified table names.
//
// Invariants: Provision is one transaction, so a failure leaves nothing behind; Drop removes only
// what Provision created; nothing here logs or returns a password.
package postgres

import (
	"cmp"
	"context"
	"fmt"
	"maps"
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

// Limits and defaults of a connection.
const (
	// MinVersion is the oldest major version of PostgreSQL that Open accepts.
	MinVersion = 14
	// DefaultMaxConns is the size of the pool when the caller gives none.
	DefaultMaxConns = 8
	// DefaultConnectTimeout is the default timeout of one connection attempt.
	DefaultConnectTimeout = 5 * time.Second
	// MaxSchemaBytes is the maximum length of a schema name. PostgreSQL silently truncates
	// identifiers and application_name to 63 bytes. An application_name is the schema, a space and
	// a name, and two bytes are reserved so that it still shows where the schema ends.
	MaxSchemaBytes = 61
)

// Config configures a connection pool.
type Config struct {
	// URI is a URI (postgres://user:password@host:port/database?sslmode=...) or a keyword/value
	// string. TLS is set by its sslmode, sslrootcert, sslcert and sslkey. Omitted settings come
	// from the standard PG* environment variables and the password file.
	URI string
	// Schema is the run's schema, 1 to MaxSchemaBytes bytes, and the search_path of every
	// connection. "" keeps the server's search_path; Provision and the methods that read the tables
	// then return ErrNoSchema.
	Schema string
	// SearchPath is the search_path of every connection if Schema is empty. "" keeps the server's.
	SearchPath string
	// MaxConns is the pool size: one per concurrent handler, plus one for statistics. 0 means
	// DefaultMaxConns.
	MaxConns int
	// ConnectTimeout bounds one connection attempt, and the ping of an idle connection. 0 means
	// DefaultConnectTimeout.
	ConnectTimeout time.Duration
	// Dial opens the connections, for example through a proxy. nil uses the default dialer.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// ApplicationName is shown by pg_stat_activity after the schema. "" is "spillway".
	ApplicationName string
	// Parameters are further parameters of the session, such as replication.
	Parameters map[string]string
	// Untracked keeps the sessions out of the statistics that Statements reads, if the role may. Their
	// state in pg_stat_activity is then "disabled".
	Untracked bool
}

// DB is a pool of connections to the run's schema. It is safe for concurrent use; the caller closes it.
type DB struct {
	pool   *pgxpool.Pool
	uri    string // includes the password; show it only through Redact
	schema string

	waitsAtOpenAll atomic.Pointer[PoolStats] // the pool's wait counters at the end of OpenAll, which PoolStats subtracts
	activityDenied atomic.Bool               // the role may not read pg_stat_activity
}

// Open connects to the server, and returns once one connection is established and the version is
// checked. It does not retry: it fails immediately if the server rejects it, and after
// ConnectTimeout if there is no response. Its errors wrap ErrBadURI, ErrBadSchema, ErrUnreachable,
// ErrHandshake, ErrLoginRefused, ErrPermissionDenied, ErrNoDatabase, ErrFull, ErrTooOld or
// ErrSharedSession, and can be shown to a user.
func Open(ctx context.Context, c Config) (*DB, error) {
	pc, err := c.poolConfig()
	if err != nil {
		return nil, err
	}
	pool, err := pgxpool.NewWithConfig(ctx, pc)
	if err != nil {
		return nil, fmt.Errorf("open the pool on %s: %w", Redact(c.URI), err)
	}
	db := &DB{pool: pool, uri: c.URI, schema: c.Schema}
	db.waitsAtOpenAll.Store(&PoolStats{})
	if err := db.checkServer(ctx, pc.ConnConfig.ConnectTimeout); err != nil {
		pool.Close()
		return nil, err
	}
	return db, nil
}

// Connect opens one connection outside any pool, for statements that change their session. The
// caller closes it.
func Connect(ctx context.Context, c Config) (*pgconn.PgConn, error) {
	pc, err := c.poolConfig()
	if err != nil {
		return nil, err
	}
	conn, err := pgconn.ConnectConfig(ctx, &pc.ConnConfig.Config)
	if err != nil {
		return nil, openError(c.URI, err)
	}
	return conn, nil
}

// poolConfig converts the config to pgxpool's.
func (c *Config) poolConfig() (*pgxpool.Config, error) {
	if len(c.Schema) > MaxSchemaBytes {
		return nil, fmt.Errorf("%w: %q has %d bytes, and the limit is %d", ErrBadSchema, c.Schema, len(c.Schema), MaxSchemaBytes)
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
	pc.ConnConfig.DialFunc = rawio.WrapDial(pc.ConnConfig.DialFunc)
	params := pc.ConnConfig.RuntimeParams
	maps.Copy(params, c.Parameters)
	params["application_name"] = applicationName(c.Schema, c.ApplicationName)
	searchPath := c.SearchPath
	if c.Schema != "" {
		searchPath = pgx.Identifier{c.Schema}.Sanitize()
	}
	untracked := c.Untracked
	// These are not startup parameters, which poolers reject or drop (pgbouncer: ignore_startup_parameters).
	pc.ConnConfig.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) (err error) {
		if untracked {
			err = untrack(ctx, conn)
		}
		if searchPath != "" && err == nil {
			_, err = queryText(ctx, conn, sqlSetPath, searchPath)
		}
		return err
	}
	return pc, nil
}

// sqlSetPath sets a session's search_path. With set_config the value reads back exactly as written,
// which checkSession relies on.
const sqlSetPath = "select set_config('search_path', $1, false)"

// queryText returns the single value of a query as text.
func queryText(ctx context.Context, conn *pgconn.PgConn, query string, parameters ...string) (string, error) {
	values := make([][]byte, len(parameters))
	for i, p := range parameters {
		values[i] = []byte(p)
	}
	res := conn.ExecParams(ctx, query, values, nil, nil, nil).Read()
	if res.Err != nil || len(res.Rows) == 0 {
		return "", res.Err
	}
	return string(res.Rows[0][0]), nil
}

// applicationName puts the schema first, so that Leftovers can detect a schema in use from its
// sessions.
func applicationName(schema, name string) string {
	name = cmp.Or(name, "spillway")
	if schema == "" {
		return name
	}
	return schema + " " + name
}

// checkServer opens the first connection, and checks the server's version and the session.
func (db *DB) checkServer(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := db.pool.Acquire(ctx)
	if err != nil {
		return openError(db.uri, err)
	}
	defer conn.Release()
	version := conn.Conn().PgConn().ParameterStatus("server_version")
	if majorVersion(version) < MinVersion {
		return fmt.Errorf("%w: %s runs version %q; use %d or later", ErrTooOld, serverName(db.uri), version, MinVersion)
	}
	if db.schema == "" {
		return nil
	}
	return db.checkSession(ctx, conn.Conn())
}

// checkSession verifies that the connection has a server session to itself: a search_path set on a
// second connection must not appear on it. Behind a transaction-mode pooler, sessions are shared,
// and tables would be created in the wrong schema.
func (db *DB) checkSession(ctx context.Context, conn *pgx.Conn) error {
	backendPID, err := queryText(ctx, conn.PgConn(), "select pg_backend_pid()")
	if err != nil {
		return openError(db.uri, err)
	}
	if backendPID == strconv.FormatUint(uint64(conn.PgConn().PID()), 10) { // no pooler in between
		return nil
	}
	other, err := pgx.ConnectConfig(ctx, db.pool.Config().ConnConfig)
	if err != nil {
		return openError(db.uri, err)
	}
	defer func() { _ = other.Close(ctx) }() // the connection has written nothing, so the error does not matter
	path := ""
	if _, err = queryText(ctx, other.PgConn(), sqlSetPath, "pg_catalog"); err == nil {
		path, err = queryText(ctx, conn.PgConn(), "select current_setting('search_path')")
	}
	switch {
	case err != nil:
		return openError(db.uri, err)
	case path != pgx.Identifier{db.schema}.Sanitize():
		return fmt.Errorf("%w: %s; connect to PostgreSQL directly, or use session pooling (pgbouncer: pool_mode=session)", ErrSharedSession, serverName(db.uri))
	default:
		return nil
	}
}

// majorVersion returns the leading number of a version such as "18.6 (Debian 18.6-3)" or "19beta1"; 0 when
// there is none.
func majorVersion(version string) int {
	n := 0
	_, _ = fmt.Sscan(version, &n) // the text after the number is ignored
	return n
}

// sqlFreeConnections counts the server's free connections. Background processes count as in use.
const sqlFreeConnections = `
select current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int - count(*) from pg_stat_activity`

// MaxConnections returns the server's max_connections.
func MaxConnections(ctx context.Context, c Config) (n int, err error) {
	db, err := Open(ctx, c)
	if err != nil {
		return 0, err
	}
	defer db.Close()
	if err := db.pool.QueryRow(ctx, "select current_setting('max_connections')::int").Scan(&n); err != nil {
		return 0, openError(db.uri, err)
	}
	return n, nil
}

// freeConnsDivisor limits OpenAll to a fraction of the server's free connections: the run's other
// pools need some, and so may other runs.
const freeConnsDivisor = 8

// OpenAll opens the pool's connections concurrently, so that the first messages do not wait for
// them. PoolStats does not count these waits. Call it before the pool is used. It takes only a
// share of the server's free connections (see freeConnsDivisor); the rest are opened on demand, and
// any error is reported then.
func (db *DB) OpenAll(ctx context.Context) {
	free := 0
	if err := db.pool.QueryRow(ctx, sqlFreeConnections).Scan(&free); err != nil {
		return
	}
	db.openConns(ctx, min(int(db.pool.Stat().MaxConns()), max(0, free/freeConnsDivisor)))
	s := db.pool.Stat()
	db.waitsAtOpenAll.Store(&PoolStats{Wait: s.EmptyAcquireWaitTime(), Waits: s.EmptyAcquireCount()})
}

// openConns opens n connections, which stay in the pool.
func (db *DB) openConns(ctx context.Context, n int) {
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

// Ping checks the server on a connection of the pool, waiting for a free one until ctx is done.
func (db *DB) Ping(ctx context.Context) error {
	if err := db.pool.Ping(ctx); err != nil {
		return fmt.Errorf("ping %s: %w", serverName(db.uri), err)
	}
	return nil
}

// Close closes every connection, waiting until acquired ones are released. It may be called more
// than once.
func (db *DB) Close() { db.pool.Close() }

// Acquire acquires a connection, which the caller releases. Its error wraps ErrNoConnection, even
// for a closed pool: nothing was sent, so the work may be retried.
func Acquire(ctx context.Context, pool *pgxpool.Pool) (*pgxpool.Conn, error) {
	conn, err := pool.Acquire(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoConnection, err)
	}
	return conn, nil
}
