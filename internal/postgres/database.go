package postgres

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"spillway/internal/broker"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// markerConnLimit marks the databases that runs create. A run creates a whole database for a user's
// service, which expects its tables in their usual schemas.
//
// The marker is a connection limit that no server reaches (PostgreSQL 18 allows at most 262,143),
// because CREATE DATABASE sets it atomically. COMMENT ON DATABASE would be a second statement, and
// a run killed in between would leave an unmarked database.
const markerConnLimit = 1_000_003

// sqlCreateDatabase returns the statement that creates a database. It copies template0, because a template
// cannot be copied while it has connections, and template0 never has any.
func sqlCreateDatabase(name string) string {
	return fmt.Sprintf("create database %s template template0 connection limit %d", pgx.Identifier{name}.Sanitize(), markerConnLimit)
}

// sqlCreatedByRun is an SQL condition that tests whether a run created the database with the alias
// d. An interrupted DROP DATABASE replaces the marker with -2, and such a database can only be dropped.
var sqlCreatedByRun = fmt.Sprintf("d.datconnlimit in (%d, -2)", markerConnLimit)

// createTimeout bounds CREATE DATABASE, for which CreateDatabase ignores the caller's cancellation.
const createTimeout = 30 * time.Second

// CreateDatabase creates a database for one run. A missing privilege is ErrPermissionDenied, with
// the statement that grants it. It waits for the response even if ctx is cancelled, since the
// server would create the database anyway.
func (db *DB) CreateDatabase(ctx context.Context, name string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), createTimeout)
	defer cancel()
	_, err := db.pool.Exec(ctx, sqlCreateDatabase(name))
	if isPermissionDenied(err) {
		user, _ := userAndDatabase(db.uri)
		return fmt.Errorf("%w: %s, user %q may not create a database for the run: ALTER USER %s CREATEDB", ErrPermissionDenied, serverName(db.uri), user, pgx.Identifier{user}.Sanitize())
	}
	if SQLState(err) == "25006" {
		return fmt.Errorf("%w, but the run has to create a database there; give the address of a primary, with a user who may write", db.readOnlyError())
	}
	if err != nil {
		return fmt.Errorf("create database %q: %w", name, err)
	}
	return nil
}

// DropDatabase drops a database that CreateDatabase created, with its roles (see RoleMark), and
// terminates its sessions. It leaves any other database alone, and a missing one is not an error.
// It waits for a CREATE DATABASE in progress, whose client may have been killed.
func (db *DB) DropDatabase(ctx context.Context, name string) error {
	err := db.awaitCreated(ctx, name)
	owned := false
	if err == nil {
		err = db.pool.QueryRow(ctx, "select exists (select from pg_database d where datname = $1 and "+sqlCreatedByRun+")", name).Scan(&owned)
	}
	if owned {
		// FORCE does not end the session of a replication slot. On error, DROP DATABASE reports the slot.
		_, _ = db.pool.Exec(ctx, "select pg_terminate_backend(active_pid, 5000) from pg_replication_slots where database = $1 and active", name)
		_, err = db.pool.Exec(ctx, "drop database if exists "+pgx.Identifier{name}.Sanitize()+" with (force)")
	}
	if err != nil {
		return fmt.Errorf("drop database %q: %w", name, err)
	}
	return db.dropOrphanedRoles(ctx)
}

// Reset drops every database and role that is newer than those of this connection. It is for a server that
// belongs to one user's service, whose scripts expect a new one.
func (db *DB) Reset(ctx context.Context) error {
	const firstNormalOID = 16384 // initdb creates those below
	statements, err := queryColumn[string](ctx, db.pool, `
select format('select pg_terminate_backend(%s, 5000)', active_pid) from pg_replication_slots where active
union all
select format('drop database %I with (force)', datname) from pg_database
 where oid >= $1 and oid > (select oid from pg_database where datname = current_database())
union all
select format('drop owned by %I; drop role %1$I', rolname) from pg_roles
 where oid >= $1 and oid > (select oid from pg_roles where rolname = current_user)`, firstNormalOID)
	for i := 0; err == nil && i < len(statements); i++ {
		err = db.pool.AcquireFunc(ctx, func(c *pgxpool.Conn) error { return c.Conn().PgConn().Exec(ctx, statements[i]).Close() })
	}
	if err != nil {
		return fmt.Errorf("remove what an earlier run has left: %w", err)
	}
	return nil
}

const roleMarkPrefix = "spillway drops this role with database "

// RoleMark returns the comment for a role that was created for a run's database. DropDatabase drops
// such roles.
func RoleMark(database string) string { return roleMarkPrefix + database }

// dropOrphanedRoles drops the roles whose RoleMark names a database that is gone. A role that another run's
// database still depends on is left until that database is dropped.
func (db *DB) dropOrphanedRoles(ctx context.Context) error {
	roles, err := queryColumn[string](ctx, db.pool, `
select r.rolname from pg_roles r, shobj_description(r.oid, 'pg_authid') as mark
 where starts_with(mark, $1) and not exists (select from pg_database d where mark = $1 || d.datname)`, roleMarkPrefix)
	if err != nil {
		return fmt.Errorf("list the roles of setup.sql: %w", err)
	}
	for _, role := range roles {
		_, err := db.pool.Exec(ctx, "drop role if exists "+pgx.Identifier{role}.Sanitize())
		// Ignore a role that is still in use, is another user's, or was just dropped by another
		// run.
		if err != nil && !slices.Contains([]string{"2BP01", "42501", "42704", "XX000"}, SQLState(err)) {
			return fmt.Errorf("drop role %q: %w", role, err)
		}
	}
	return nil
}

// awaitCreated waits until no session is running CREATE DATABASE for this name.
func (db *DB) awaitCreated(ctx context.Context, name string) error {
	const query = `select exists (select from pg_stat_activity where state = 'active' and query = $1)`
	for {
		creating, err := queryValue[bool](ctx, db.pool, "check for CREATE DATABASE in progress", query, sqlCreateDatabase(name))
		if err != nil || !creating {
			return err
		}
		if !broker.Wait(ctx, awaitPoll) {
			return context.Cause(ctx)
		}
	}
}

// LeftoverDatabases returns the databases of earlier runs whose names start with prefix, sorted. It
// omits those that have a session.
func (db *DB) LeftoverDatabases(ctx context.Context, prefix string) ([]string, error) {
	names, err := queryColumn[string](ctx, db.pool, `
select d.datname from pg_database d
 where starts_with(d.datname, $1) and `+sqlCreatedByRun+`
   and not exists (select from pg_stat_activity a where a.datid = d.oid)
 order by 1`, prefix)
	if err != nil {
		return nil, fmt.Errorf("list leftover databases: %w", err)
	}
	return names, nil
}

// InDatabase returns the address of another database on the same server.
func InDatabase(uri, name string) (string, error) {
	if err := checkForm(uri); err != nil {
		return "", err
	}
	if !isURL(uri) {
		return uri + " dbname=" + name, nil // the last dbname wins
	}
	u, err := url.Parse(uri)
	if err != nil {
		return "", fmt.Errorf("%w: it cannot be parsed", ErrBadURI) // the parser's error would quote the password
	}
	query := queryParams(u)
	query.Del("dbname")
	query.Del("database")
	u.Path = "/" + name
	u.RawQuery = rawQuery(query)
	return u.String(), nil
}

// ErrReadOnly is returned when the server or the user is read-only.
var ErrReadOnly = errors.New("the database is read-only")

func (db *DB) readOnlyError() error { return fmt.Errorf("%w: %s", ErrReadOnly, serverName(db.uri)) }

// CheckPrimary rejects a standby server, on which the service's commits would appear late. A
// read-only user on the primary is accepted.
func (db *DB) CheckPrimary(ctx context.Context) error {
	standby, err := queryValue[bool](ctx, db.pool, "check whether the server is a standby", "select pg_is_in_recovery()")
	if err == nil && standby {
		return fmt.Errorf("%w: it is a standby, which shows the service's writes late; give the address of its primary, where a read-only user is enough", db.readOnlyError())
	}
	return err
}

// sqlWritingTransactions returns the open transactions that have written in this database; those in other
// databases do not matter. The ids come from pg_locks, which shows the transactions of all users,
// unlike pg_stat_activity.
const sqlWritingTransactions = `
select l.transactionid::text from pg_locks l join pg_stat_activity a using (pid)
 where l.locktype = 'transactionid' and l.mode = 'ExclusiveLock' and a.datname = current_database()
union all select transaction::text from pg_prepared_xacts where database = current_database()`

// sqlWritingByLocks is sqlWritingTransactions for a role that may not read pg_stat_activity. It
// finds the database through the lock that a transaction holds on each table that it has written.
const sqlWritingByLocks = `
select transactionid::text from pg_locks
 where locktype = 'transactionid' and mode = 'ExclusiveLock'
   and pid in (select pid from pg_locks where database = (select oid from pg_database where datname = current_database()))
union all select transaction::text from pg_prepared_xacts where database = current_database()`

func (db *DB) writingTransactions(ctx context.Context) ([]string, error) {
	if !db.activityDenied.Load() {
		if ids, err := queryColumn[string](ctx, db.pool, sqlWritingTransactions); !isPermissionDenied(err) {
			return ids, err
		}
		db.activityDenied.Store(true)
	}
	return queryColumn[string](ctx, db.pool, sqlWritingByLocks)
}

// awaitPoll is the polling interval while waiting for other sessions.
const awaitPoll = 50 * time.Millisecond

// AwaitTransactions waits for the end of every transaction that is open now and has written in the
// database.
func (db *DB) AwaitTransactions(ctx context.Context) error {
	writing, err := db.writingTransactions(ctx)
	for remaining := writing; err == nil && len(remaining) > 0; {
		if !broker.Wait(ctx, awaitPoll) {
			return fmt.Errorf("a transaction is still open: %w", context.Cause(ctx))
		}
		if writing, err = db.writingTransactions(ctx); err == nil {
			remaining = slices.DeleteFunc(remaining, func(id string) bool { return !slices.Contains(writing, id) })
		}
	}
	if err != nil {
		return fmt.Errorf("list open transactions: %w", err)
	}
	return nil
}
