package decoding

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5/pgxpool"
)

// sqlOrderFault creates, in the schema %[1]s, a trigger function that runs the statement %[3]s, and
// the condition %[2]s on the number n of an inserted row, among those for which %[4]s holds.
// As with sqlFailures, sequences count.
const sqlOrderFault = `
create schema %[1]s;
grant usage on schema %[1]s to public;
create sequence %[1]s.raised;
create sequence %[1]s.ended;
select nextval('%[1]s.ended');
create sequence %[1]s.inserted;
create function %[1]s.due() returns boolean language sql security definer set search_path = pg_catalog as
  $$ select case when is_called then false when %[4]s then (select %[2]s from nextval('%[1]s.inserted') as n) else false end from %[1]s.ended $$;
create function %[1]s.strike() returns trigger language plpgsql security definer set search_path = pg_catalog as $$
declare
  failure bigint := nextval('%[1]s.raised');
begin
  %[3]s;
  return null;
end $$;
grant execute on all functions in schema %[1]s to public`

const sqlOrderTrigger = `create constraint trigger %[1]s after insert on %[2]s %[3]s
  for each row when (%[1]s.due()) execute function %[1]s.strike()`

// sqlIsFirstRow holds for the first row of a transaction, unless a fault with a lower id than %[1]d has counted one. So
// a commit that has only an outbox row is failed on its own, and not by chance among those of the orders.
const sqlIsFirstRow = `case when nullif(current_setting('spillway.counted_by', true), '')::int <= %[1]d then false
  else set_config('spillway.counted_by', '%[1]d', true) is not null end`

const (
	// sqlIsDue holds for one row in ten. The gaps differ, since a service that inserts the same number of rows
	// for each request would otherwise always fail at the same one.
	sqlIsDue = "n % 50 in (1, 9, 18, 28, 39)"
	// failuresOfAllGaps have each of those gaps between them.
	failuresOfAllGaps = 6
	// maxFailedInserts is bounded, so that a transaction with many rows succeeds in the end.
	maxFailedInserts = 10
)

// orderFault is what a trigger does to which inserted rows, and when.
type orderFault struct {
	at                   Moment
	condition, statement string
	counts               string // which rows have a number; "" for all
	setup                string // more objects for the schema, which is %[1]s
}

// FailOrders makes the commit fail for one in ten transactions that insert into a table. The table is named as
// in Change, and id tells several calls apart.
func FailOrders(ctx context.Context, pool *pgxpool.Pool, id int, table string) (*Failures, error) {
	f := orderFault{at: AtCommit, condition: sqlIsDue, statement: "raise " + AtCommit.raise, counts: fmt.Sprintf(sqlIsFirstRow, id)}
	return disturb(ctx, pool, id, table, f)
}

// DelayOrders is like FailOrders, but delays three commits by a second. They are far enough apart for others
// to pass each.
func DelayOrders(ctx context.Context, pool *pgxpool.Pool, id int, table string) (*Failures, error) {
	return disturb(ctx, pool, id, table, orderFault{at: AtCommit, condition: "n in (1, 21, 41)", statement: "perform pg_sleep(1)"})
}

// DelayMore makes DelayOrders delay three further commits, if it is past its last.
func (f *Failures) DelayMore(ctx context.Context) error {
	_, err := f.pool.Exec(ctx, fmt.Sprintf("select setval('%[1]s.inserted', 1, false) from %[1]s.inserted where last_value >= 60", f.schema))
	return err
}

// FailInserts is like FailOrders, but fails the statement of one row in ten, up to maxFailedInserts. Each
// failure leaves the id of its top-level transaction in a sequence of its own, for Swallowed.
func FailInserts(ctx context.Context, pool *pgxpool.Pool, id int, table string) (*Failures, error) {
	f := orderFault{at: AtStatement, condition: fmt.Sprintf("%s and n <= %d", sqlIsDue, 10*maxFailedInserts)}
	f.statement = "perform setval(format('%I.xid_%s', tg_name, failure), txid_current()); raise " + AtStatement.raise
	for failure := 1; failure <= maxFailedInserts; failure++ {
		f.setup += "; create sequence %[1]s.xid_" + strconv.Itoa(failure)
	}
	return disturb(ctx, pool, id, table, f)
}

// AwaitAllGaps makes HasHit false until FailOrders or FailInserts has failed a row after each of its gaps. If a
// request inserts several rows, the first failure has reached only one of them.
func (f *Failures) AwaitAllGaps() { f.needed = failuresOfAllGaps }

// Swallowed returns how many failures of FailInserts were in a transaction that has committed nevertheless,
// as one can after a rollback to a savepoint.
func (f *Failures) Swallowed(ctx context.Context) (n int64, err error) {
	// An unused sequence has no last_value. The case keeps txid_status from the values of other sequences.
	const query = `select count(*) from pg_sequences
		where case when schemaname = $1 and sequencename like 'xid%' then txid_status(last_value) = 'committed' end`
	if err := f.pool.QueryRow(ctx, query, f.schema).Scan(&n); err != nil {
		return 0, fmt.Errorf("read what became of the transactions whose insert failed: %w", err)
	}
	return n, nil
}

func disturb(ctx context.Context, pool *pgxpool.Pool, id int, table string, fault orderFault) (*Failures, error) {
	f := &Failures{pool: pool, schema: "spillway_order_fault_" + strconv.Itoa(id)}
	names, err := quotedNames(ctx, pool, []string{table})
	if err == nil {
		_, err = pool.Exec(ctx, fmt.Sprintf(sqlOrderFault+fault.setup, f.schema, fault.condition, fault.statement, cmp.Or(fault.counts, "true")))
	}
	if err == nil && len(names) > 0 {
		err = alter(ctx, pool, fmt.Sprintf(sqlOrderTrigger, f.schema, names[0], fault.at.trigger))
	}
	if err == nil {
		err = f.arm(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("create the trigger on %s: %w", table, err)
	}
	return f, nil
}
