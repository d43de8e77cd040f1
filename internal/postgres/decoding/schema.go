package decoding

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Table is what the catalog says about a table.
type Table struct {
	Columns map[string]Attribute
	Keys    [][]string // the columns of each unique index, the primary key first
}

// Attribute is what the catalog says about a column.
type Attribute struct {
	Type   string // of a domain, its base type
	Serial bool   // a sequence provides its default
	// Parent and ParentColumn are what a foreign key of this column alone refers to.
	Parent, ParentColumn string
}

// sqlSchema describes each table in the JSON of Table. A partition has its parent's description.
const sqlSchema = `
with recursive named as (select distinct root.oid, name` + sqlTables + `),
based (oid, base) as (
  select oid, oid from pg_type where typtype <> 'd'
  union all select t.oid, base from pg_type t join based on t.typbasetype = based.oid)
select name, json_build_object(
  'Columns', (select json_object_agg(a.attname, json_build_object(
      'Type', format_type(base, null),
      'Serial', a.attidentity <> '' or coalesce(pg_get_expr(d.adbin, d.adrelid) like 'nextval(%', false),
      'Parent', fk.name, 'ParentColumn', fk.attname))
    from pg_attribute a join based on based.oid = a.atttypid
    left join pg_attrdef d on (d.adrelid, d.adnum) = (a.attrelid, a.attnum)
    left join lateral (
      select p.name, pa.attname from pg_constraint k join named p on p.oid = k.confrelid
        join pg_attribute pa on (pa.attrelid, pa.attnum) = (k.confrelid, k.confkey[1])
       where k.conrelid = a.attrelid and k.contype = 'f' and k.conkey = array[a.attnum] order by k.conname limit 1) fk on true
    where a.attrelid = named.oid and a.attnum > 0 and not a.attisdropped),
  'Keys', (select json_agg((select json_agg(attname order by attnum) from pg_attribute
                             where attrelid = named.oid and attnum = any((i.indkey::int2[])[:i.indnkeyatts - 1]))
                           order by i.indisprimary desc, i.indkey::text)
    from pg_index i where i.indrelid = named.oid and i.indisunique and i.indexprs is null))
  from named where name = any($1)`

// Schema returns the columns and keys of those tables that exist. They are named as in Change.
func Schema(ctx context.Context, pool *pgxpool.Pool, tables []string) (map[string]Table, error) {
	all := map[string]Table{}
	var name string
	var t Table
	rows, _ := pool.Query(ctx, sqlSchema, tables) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&name, &t}, func() error {
		all[name] = t
		t = Table{}
		return nil
	})
	return all, err
}
