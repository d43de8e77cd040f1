package decoding

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// table is what the catalog says about a table.
type table struct {
	name        string // see Change.Table
	logsOldRows bool
}

// catalog caches the tables of a database.
type catalog struct {
	pool  *pgxpool.Pool
	known map[relation]table
}

const (
	// maxKnown bounds the cache, for a service that creates tables without end.
	maxKnown      = 100_000
	lookupTimeout = 2 * time.Second
)

// sqlTables is the end of a query for the user's tables c in the schemas n, and for their names as
// Change.Table has them. A condition may follow.
const sqlTables = `
  from pg_class c join pg_namespace n on n.oid = c.relnamespace
  join pg_class root on root.oid = coalesce(pg_partition_root(c.oid), c.oid) join pg_namespace rn on rn.oid = root.relnamespace,
  concat(nullif(rn.nspname, 'public') || '.', root.relname) as name
 where c.relkind = 'r' and n.nspname !~ '^(pg_|information_schema$)'`

// load reads the tables with a name, or all for nil.
func (c *catalog) load(ctx context.Context, name *string) error {
	var r relation
	var t table
	rows, _ := c.pool.Query(ctx, "select n.nspname, c.relname, name, c.relreplident = 'f'"+sqlTables+" and c.relname = coalesce($1, c.relname)", name) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&r.schema, &r.name, &t.name, &t.logsOldRows}, func() error {
		c.known[r] = t
		return nil
	})
	return err
}

// find returns a table. One that is gone by now, or cannot be looked up, keeps its own name.
func (c *catalog) find(ctx context.Context, r relation) table {
	if t, ok := c.known[r]; ok {
		return t
	}
	if len(c.known) >= maxKnown {
		clear(c.known)
	}
	c.known[r] = table{name: r.schema + "." + r.name}
	if r.schema == "public" {
		c.known[r] = table{name: r.name}
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	_ = c.load(ctx, &r.name) // the entry above stays
	return c.known[r]
}

// LogOldRows makes the existing tables log the whole row before an update or a delete. Otherwise a
// rewrite of a row looks like a change. It leaves out the tables that it cannot lock or does not own, and
// published ones, whose updates the server might then reject.
func LogOldRows(ctx context.Context, pool *pgxpool.Pool) error {
	names, err := queryNames(ctx, pool, "select format('%I.%I', n.nspname, c.relname)"+sqlTables+` and c.relpersistence = 'p' and c.relreplident <> 'f'
   and not exists (select from pg_publication_tables p where (p.schemaname, p.tablename) in ((n.nspname, c.relname), (rn.nspname, root.relname)))`)
	for i := 0; i < len(names) && err == nil; i++ {
		err = alter(ctx, pool, "alter table "+names[i]+" replica identity full")
	}
	if err != nil {
		return fmt.Errorf("set the replica identity of the tables: %w", err)
	}
	return nil
}

// alter runs DDL on one of the service's tables, in a transaction of its own so that it cannot deadlock
// with the service. It is no error if the table is busy, gone, or another's.
func alter(ctx context.Context, pool *pgxpool.Pool, statement string) error {
	_, err := pool.Exec(ctx, "set local lock_timeout = '900ms'; set local synchronous_commit = off; "+statement) // the timeout is below deadlock_timeout
	if hasState(err, "55P03", "42P01", "42501") {
		return nil
	}
	return err
}

// Tables returns all tables of the service, named as in Change.
func Tables(ctx context.Context, pool *pgxpool.Pool) ([]string, error) {
	return queryNames(ctx, pool, "select distinct name"+sqlTables+" order by 1")
}

// Unlogged returns the unlogged tables that have had rows. Decoding does not show their changes.
func Unlogged(ctx context.Context, pool *pgxpool.Pool) ([]string, error) {
	return queryNames(ctx, pool, "select distinct name"+sqlTables+" and c.relpersistence = 'u' and pg_relation_size(c.oid) > 0 order by 1")
}

func queryNames(ctx context.Context, pool *pgxpool.Pool, query string, args ...any) ([]string, error) {
	rows, _ := pool.Query(ctx, query, args...) // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowTo[string])
}
