package decoding

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"spillway/internal/broker"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Waiting returns the process of the session whose commit waits for the synchronous standby, or 0 if
// that session has its response, as with synchronous_commit off.
func Waiting(ctx context.Context, pool *pgxpool.Pool, c Commit) (pid int, err error) {
	const query = "select pid, wait_event is not distinct from 'SyncRep' from pg_stat_activity where backend_xid::text = $1"
	for waits := false; !waits; { // the reader can be ahead of the session
		err = pool.QueryRow(ctx, query, c.xid()).Scan(&pid, &waits)
		if errors.Is(err, pgx.ErrNoRows) {
			return 0, nil
		}
		if err != nil {
			return 0, fmt.Errorf("find the session that committed: %w", err)
		}
	}
	return pid, nil
}

// Terminate ends the session pid, whose commit c waits for the standby, and reports whether it has. Such a
// session ends without a response to its COMMIT (SyncRepWaitForLSN, syncrep.c). Terminate waits for the end
// of c, not of the process: that may first drop temporary tables, in a commit that waits for the standby too.
func Terminate(ctx context.Context, pool *pgxpool.Pool, c Commit, pid int) (ended bool, err error) {
	var signalled bool
	err = pool.QueryRow(ctx, "select pg_terminate_backend($1)", pid).Scan(&signalled)
	if err != nil || !signalled {
		return false, err
	}

	for err == nil && !ended && broker.Wait(ctx, awaitPoll) {
		err = pool.QueryRow(ctx, "select not exists (select from pg_stat_activity where backend_xid::text = $1)", c.xid()).Scan(&ended)
	}
	return ended, err
}

func (c Commit) xid() string { return strconv.FormatUint(uint64(c.XID), 10) }

// Moment is when a write fails, and with which error.
type Moment struct{ trigger, raise string }

var (
	// AtCommit is a serialization failure. Its deferred trigger also reaches a statement under autocommit.
	AtCommit = Moment{"deferrable initially deferred", "'could not serialize access due to read/write dependencies among transactions' using errcode = 'serialization_failure'"}
	// AtStatement is a deadlock. A service can catch that at a savepoint, and still commit the rest.
	AtStatement = Moment{"not deferrable", "'deadlock detected' using errcode = 'deadlock_detected'"}
)

// Failures makes writes fail, by a trigger.
type Failures struct {
	pool   *pgxpool.Pool
	schema string
	needed int      // failures before HasHit is true; 0 means one
	tables []string // of FailWrites
}

// Spacing says which writes to a table fail.
type Spacing struct {
	gap, failures int
	counts        string // the condition for a row to count
}

// TwoRows are far enough apart that a retry succeeds.
var TwoRows = Spacing{gap: 20, failures: 2, counts: "true"}

// EachBlock fails a transaction inside every block of messages of one type, for about two rounds of all types.
func EachBlock(types, blockSize int) Spacing {
	const minGap, margin, perType, most = 3, 3, 3, 36
	return Spacing{gap: max(minGap, blockSize-margin), failures: min(most, perType*types), counts: sqlIsFirstOfTable}
}

// sqlIsFirstOfTable holds for the first row that a transaction writes to the table of a counter.
const sqlIsFirstOfTable = `case when current_setting('spillway.counted_' || counter::oid, true) = 'yes' then false
  else set_config('spillway.counted_' || counter::oid, 'yes', true) is not null end`

// sqlFailures creates the objects of Failures in the schema %[1]s, for the error %[2]s and the Spacing %[3]s, %[4]d
// and %[5]d. Sequences count, because a failed transaction does not roll them back. They also keep the id of each
// such transaction. The fault is off while the sequence ended has a value, as at first.
const sqlFailures = `
create schema %[1]s;
grant usage on schema %[1]s to public;
create sequence %[1]s.raised;
create sequence %[1]s.ended;
select nextval('%[1]s.ended');
create function %[1]s.due(counter regclass, first int) returns boolean language sql security definer set search_path = pg_catalog as
  $$ select case when is_called then false
    when %[3]s then (select n >= first and n < first + %[4]d * %[5]d and (n - first) %% %[4]d = 0 from nextval(counter) as n)
    else false end from %[1]s.ended $$;
create function %[1]s.fail() returns trigger language plpgsql security definer set search_path = pg_catalog as $$
begin
  perform nextval('%[1]s.raised');
  perform setval('%[1]s.xid_' || tg_argv[0] || '_' || nextval('%[1]s.failed_' || tg_argv[0]), txid_current());
  raise %[2]s;
end $$;
grant execute on all functions in schema %[1]s to public`

// sqlFailTable adds the trigger to the table %[2]s, whose number is %[3]d and first failure at row %[4]d.
// A row that is not due queues no event, which would keep its transaction from altering the table.
const sqlFailTable = `
create sequence %[1]s.rows_%[3]d;
create sequence %[1]s.failed_%[3]d;
do $$ begin for n in 1..%[6]d loop execute 'create sequence %[1]s.xid_%[3]d_' || n; end loop; end $$;
create constraint trigger %[1]s after insert or update or delete on %[2]s %[5]s
  for each row when (%[1]s.due('%[1]s.rows_%[3]d', %[4]d)) execute function %[1]s.fail(%[3]d)`

// FailWrites makes some writes fail for each of the tables, which are named as in Change. id tells
// several calls apart.
func FailWrites(ctx context.Context, pool *pgxpool.Pool, id int, tables []string, at Moment, spacing Spacing) (*Failures, error) {
	f := &Failures{pool: pool, schema: "spillway_fault_" + strconv.Itoa(id), tables: tables}
	_, err := pool.Exec(ctx, fmt.Sprintf(sqlFailures, f.schema, at.raise, spacing.counts, spacing.gap, spacing.failures))
	const apart, offsets = 3, 6 // so that the tables of one transaction do not fail the same message in turn
	for i := 0; i < len(tables) && err == nil; i++ {
		var names []string
		if names, err = quotedNames(ctx, pool, tables[i:i+1]); len(names) > 0 {
			err = alter(ctx, pool, fmt.Sprintf(sqlFailTable, f.schema, names[0], i, 1+apart*(i%offsets), at.trigger, spacing.failures))
		}
	}
	if err == nil {
		err = f.arm(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("create the triggers that fail writes: %w", err)
	}
	return f, nil
}

// Failure is a write that FailWrites has failed.
type Failure struct {
	Table string
	XID   uint32
}

// List returns the failures of FailWrites so far, and the tables that have more to come.
func (f *Failures) List(ctx context.Context) (failed []Failure, armed []string, err error) {
	const query = `select split_part(sequencename, '_', 2)::int, last_value % 4294967296 from pg_sequences
		where schemaname = $1 and sequencename like 'xid%'`
	rows, _ := f.pool.Query(ctx, query, f.schema) // ForEachRow returns the error
	var table int
	var xid *uint32 // an unused sequence has no last_value
	_, err = pgx.ForEachRow(rows, []any{&table, &xid}, func() error {
		if xid == nil {
			armed = append(armed, f.tables[table])
		} else {
			failed = append(failed, Failure{f.tables[table], *xid})
		}
		return nil
	})
	return failed, armed, err
}

// arm turns the fault on. That is the last step, so that an earlier error leaves no trigger armed.
func (f *Failures) arm(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout) // a cancelled statement may still take effect
	defer cancel()
	_, err := f.pool.Exec(ctx, fmt.Sprintf("set local synchronous_commit = off; select setval('%s.ended', 1, false)", f.schema))
	if err != nil { // only the response may have been lost
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
		defer cancel()
		_, endErr := f.End(ctx)
		return errors.Join(err, endErr)
	}
	return nil
}

// quotedNames returns the names for SQL of those tables that exist.
func quotedNames(ctx context.Context, pool *pgxpool.Pool, tables []string) ([]string, error) {
	return queryNames(ctx, pool, "select distinct format('%I.%I', rn.nspname, root.relname)"+sqlTables+" and name = any($1) order by 1", tables)
}

// HasHit reports whether a write is known to have failed.
func (f *Failures) HasHit(ctx context.Context) (hit bool) {
	return f.pool.QueryRow(ctx, fmt.Sprintf("select is_called and last_value >= $1 from %s.raised", f.schema), f.needed).Scan(&hit) == nil && hit
}

// End lets all commits succeed, and returns how many have failed. The triggers stay, since dropping them
// would lock all their tables at once.
func (f *Failures) End(ctx context.Context) (failed int64, err error) {
	err = f.pool.QueryRow(ctx, fmt.Sprintf("select nextval('%[1]s.raised') - 1 from nextval('%[1]s.ended')", f.schema)).Scan(&failed)
	return failed, err
}
