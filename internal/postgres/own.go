package postgres

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

// A service of the user's own finds its tables where it always does, so a run gives it a whole database. That is marked in the statement that makes it, by a
// limit of connections that no server reaches (262,143 is the most that PostgreSQL 18 takes): a comment would come second, and a run that is killed in between
// would leave what nobody finds.
const ownLimit = 1_000_003

// sqlCreate makes a database. Nobody is ever connected to template0.
func sqlCreate(name string) string {
	return fmt.Sprintf("create database %s template template0 connection limit %d", pgx.Identifier{name}.Sanitize(), ownLimit)
}

// sqlIsOwn tells it of a database d. Those of earlier versions have the mark of a schema. A removal that was interrupted has left -2 in place of the limit,
// and such a database can only be removed.
var sqlIsOwn = fmt.Sprintf("(d.datconnlimit in (%d, -2) or shobj_description(d.oid, 'pg_database') = '%s')", ownLimit, mark)

// createTimeout bounds the making of a database, which nobody can interrupt.
const createTimeout = 30 * time.Second

// CreateDatabase makes a database for one run. A missing right is ErrRightMissing, and what to grant is in its text. When ctx ends meanwhile, the
// server makes the database all the same, so the answer is waited for.
func (db *DB) CreateDatabase(ctx context.Context, name string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), createTimeout)
	defer cancel()
	_, err := db.pool.Exec(ctx, sqlCreate(name))
	if sqlState(err) == "42501" {
		user, _ := login(db.uri)
		return fmt.Errorf("%w: %s, user %q may not make a database for the run: ALTER USER %s CREATEDB", ErrRightMissing, place(db.uri), user, pgx.Identifier{user}.Sanitize())
	}
	if sqlState(err) == "25006" {
		return fmt.Errorf("%w, and the run makes a database there; give the address of a primary, with a user who may write", db.readOnly())
	}
	if err != nil {
		return fmt.Errorf("create database %q: %w", name, err)
	}
	return nil
}

// DropDatabase removes a database that CreateDatabase made, with its roles (see RoleMark), and ends the sessions in it. Any other is left alone, and none is no error. One that is still
// being made is waited for: its maker may have been killed.
func (db *DB) DropDatabase(ctx context.Context, name string) error {
	err := db.awaitMade(ctx, name)
	ours := false
	if err == nil {
		err = db.pool.QueryRow(ctx, "select exists (select from pg_database d where datname = $1 and "+sqlIsOwn+")", name).Scan(&ours)
	}
	if ours {
		_, err = db.pool.Exec(ctx, "drop database if exists "+pgx.Identifier{name}.Sanitize()+" with (force)")
	}
	if err != nil {
		return fmt.Errorf("drop database %q: %w", name, err)
	}
	return db.dropRoles(ctx)
}

const roleMarkPrefix = "spillway drops this role with database "

// RoleMark returns the comment for a role that was created for a run's database. DropDatabase drops such roles.
func RoleMark(database string) string { return roleMarkPrefix + database }

// dropRoles drops the marked roles whose database is gone. One that another run's database still depends on goes with that database.
func (db *DB) dropRoles(ctx context.Context) error {
	roles, err := column[string](ctx, db.pool, `
select r.rolname from pg_roles r, shobj_description(r.oid, 'pg_authid') as mark
 where starts_with(mark, $1) and not exists (select from pg_database d where mark = $1 || d.datname)`, roleMarkPrefix)
	if err != nil {
		return fmt.Errorf("list the roles of setup.sql: %w", err)
	}
	for _, role := range roles {
		_, err := db.pool.Exec(ctx, "drop role if exists "+pgx.Identifier{role}.Sanitize())
		// It is still in use, it is another user's, or another run has dropped it just now.
		if err != nil && !slices.Contains([]string{"2BP01", "42501", "42704", "XX000"}, sqlState(err)) {
			return fmt.Errorf("drop role %q: %w", role, err)
		}
	}
	return nil
}

func (db *DB) awaitMade(ctx context.Context, name string) error {
	const query = `select exists (select from pg_stat_activity where state = 'active' and query = $1)`
	for {
		making, err := value[bool](ctx, db.pool, "ask whether it is being made", query, sqlCreate(name))
		if err != nil || !making {
			return err
		}
		if !wait(ctx, awaitPoll) {
			return context.Cause(ctx)
		}
	}
}

// LeftoverDatabases returns those of earlier runs whose names start with prefix, in order. One with a session is in use, and left out.
func (db *DB) LeftoverDatabases(ctx context.Context, prefix string) ([]string, error) {
	names, err := column[string](ctx, db.pool, `
select d.datname from pg_database d
 where starts_with(d.datname, $1) and `+sqlIsOwn+`
   and not exists (select from pg_stat_activity a where a.datid = d.oid)
 order by 1`, prefix)
	if err != nil {
		return nil, fmt.Errorf("list leftover databases: %w", err)
	}
	return names, nil
}

// InDatabase returns an address that leads to another database of the same server.
func InDatabase(uri, name string) (string, error) {
	if err := checkForm(uri); err != nil {
		return "", err
	}
	if !isURL(uri) {
		return uri + " dbname=" + name, nil // the last one counts
	}
	u, err := url.Parse(uri)
	if err != nil {
		return "", fmt.Errorf("%w: it cannot be taken apart", ErrBadURI) // the parser quotes its input
	}
	query := settingsOf(u)
	query.Del("dbname")
	query.Del("database")
	u.Path, u.RawQuery = "/"+name, rawQuery(query)
	return u.String(), nil
}

// ErrReadOnly is returned for a server, or a user, that lets nobody write.
var ErrReadOnly = errors.New("the database can only be read")

func (db *DB) readOnly() error { return fmt.Errorf("%w: %s", ErrReadOnly, place(db.uri)) }

// CheckPrimary refuses a standby, which shows what was committed only later. A user who may only read is enough.
func (db *DB) CheckPrimary(ctx context.Context) error {
	standby, err := value[bool](ctx, db.pool, "ask for the server's role", "select pg_is_in_recovery()")
	if err == nil && standby {
		return fmt.Errorf("%w: it is a standby, which shows late what the service has done; give the address of its primary, where a user who may only read is enough", db.readOnly())
	}
	return err
}

// sqlWriting returns the transactions under way that have written something in this database: those in others can take as long as they like. Unlike
// pg_stat_activity, pg_locks tells of all users.
const sqlWriting = `
select l.transactionid::text from pg_locks l join pg_stat_activity a using (pid)
 where l.locktype = 'transactionid' and l.mode = 'ExclusiveLock' and a.datname = current_database()
union all select transaction::text from pg_prepared_xacts where database = current_database()`

// sqlWritingByLocks is the same for a role that may not read pg_stat_activity: a transaction that has written holds a lock on its table.
const sqlWritingByLocks = `
select transactionid::text from pg_locks
 where locktype = 'transactionid' and mode = 'ExclusiveLock'
   and pid in (select pid from pg_locks where database = (select oid from pg_database where datname = current_database()))
union all select transaction::text from pg_prepared_xacts where database = current_database()`

func (db *DB) writing(ctx context.Context) ([]string, error) {
	if !db.activityDenied.Load() {
		if ids, err := column[string](ctx, db.pool, sqlWriting); !denied(err) {
			return ids, err
		}
		db.activityDenied.Store(true)
	}
	return column[string](ctx, db.pool, sqlWritingByLocks)
}

// awaitPoll is how often the transactions under way are looked at.
const awaitPoll = 50 * time.Millisecond

// AwaitTransactions returns when every transaction has ended that is under way now and has written something in the database.
func (db *DB) AwaitTransactions(ctx context.Context) error {
	writing, err := db.writing(ctx)
	for waited := writing; err == nil && len(waited) > 0; {
		if !wait(ctx, awaitPoll) {
			return fmt.Errorf("a transaction does not end: %w", context.Cause(ctx))
		}
		if writing, err = db.writing(ctx); err == nil {
			waited = slices.DeleteFunc(waited, func(id string) bool { return !slices.Contains(writing, id) })
		}
	}
	if err != nil {
		return fmt.Errorf("ask for transactions: %w", err)
	}
	return nil
}
