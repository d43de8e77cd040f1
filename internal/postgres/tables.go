package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// ErrTablesUncounted is returned when the server keeps no statistics of tables.
var ErrTablesUncounted = errors.New("track_counts is off")

// Table holds the cumulative counters of a table or a partition. A session reports its scans as late as its
// SessionTimes.
type Table struct {
	Name      string // with its schema unless that is public; for a partition, that of the partitioned table
	SeqScans  int64
	SeqRows   int64 // that the sequential scans read
	Rows      int64 // counted in a small table; in a larger one, the reported inserts less the deletes
	Indexes   int
	SizeKnown bool // ANALYZE, VACUUM or CREATE INDEX has told the planner its size
}

// maxCountedBytes is the size up to which the rows of a table are counted. The statistics may still lack
// the rows with which a service has filled a lookup table at its start.
const maxCountedBytes = 1 << 20

// sqlTables has reltuples of -1 for a table of unknown size (PostgreSQL 14 and later, pg_class).
const sqlTables = `
select s.relid, case n.nspname when 'public' then '' else n.nspname || '.' end || root.relname,
       s.seq_scan, s.seq_tup_read, s.n_tup_ins - s.n_tup_del,
       (select count(*) from pg_index where indrelid = s.relid and indisvalid), c.reltuples >= 0,
       format('%I.%I', s.schemaname, s.relname), coalesce(pg_relation_size(s.relid), 0)
  from pg_stat_user_tables s
  join pg_class c on c.oid = s.relid
  join pg_class root on root.oid = coalesce(pg_partition_root(s.relid), s.relid)
  join pg_namespace n on n.oid = root.relnamespace
 where c.relkind = 'r' and c.relpersistence <> 't'`

// sqlPrepareTables bounds the wait for a table that a migration has locked. It also returns the value of
// track_counts that other sessions have.
const sqlPrepareTables = `select reset_val = 'on', set_config('lock_timeout', '1s', true) from pg_settings where name = 'track_counts'`

// Tables returns the tables of the database by their OID, without temporary ones.
func (s *Statements) Tables(ctx context.Context) (tables map[uint32]Table, err error) {
	err = pgx.BeginFunc(ctx, s.db.pool, func(tx pgx.Tx) error {
		var counted bool
		if err := tx.QueryRow(ctx, sqlPrepareTables).Scan(&counted, nil); err != nil {
			return err
		}
		if !counted {
			return ErrTablesUncounted
		}
		tables, err = readTables(ctx, tx)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read pg_stat_user_tables: %w", err)
	}
	return tables, nil
}

func readTables(ctx context.Context, tx pgx.Tx) (map[uint32]Table, error) {
	tables := map[uint32]Table{}
	small := map[uint32]string{} // quoted names
	var oid uint32
	var t Table
	var quoted string
	var bytes int64
	rows, _ := tx.Query(ctx, sqlTables) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&oid, &t.Name, &t.SeqScans, &t.SeqRows, &t.Rows, &t.Indexes, &t.SizeKnown, &quoted, &bytes}, func() error {
		if bytes == 0 {
			t.Rows = 0
		} else if bytes <= maxCountedBytes {
			small[oid] = quoted
		}
		tables[oid] = t
		return nil
	})
	if err != nil {
		return nil, err
	}
	for oid, quoted := range small {
		t := tables[oid]
		if err := tx.QueryRow(ctx, "select count(*) from only "+quoted, pgx.QueryExecModeExec).Scan(&t.Rows); err != nil {
			return nil, err
		}
		tables[oid] = t
	}
	return tables, nil
}
