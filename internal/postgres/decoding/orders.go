package decoding

import (
	"context"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5/pgxpool"
)

// sqlOrderFault creates, in the schema %[1]s, a deferred trigger function that runs the statement %[3]s, and
// the condition %[2]s on the number n of an inserted row. As with sqlFailures, sequences count.
const sqlOrderFault = `
create schema %[1]s;
grant usage on schema %[1]s to public;
create sequence %[1]s.raised;
create sequence %[1]s.ended;
select nextval('%[1]s.ended');
create sequence %[1]s.inserted;
create function %[1]s.due() returns boolean language sql security definer set search_path = pg_catalog as
  $$ select case when is_called then false else (select %[2]s from nextval('%[1]s.inserted') as n) end from %[1]s.ended $$;
create function %[1]s.strike() returns trigger language plpgsql security definer set search_path = pg_catalog as $$
begin
  perform nextval('%[1]s.raised');
  %[3]s;
  return null;
end $$;
grant execute on all functions in schema %[1]s to public`

const sqlOrderTrigger = `create constraint trigger %[1]s after insert on %[2]s deferrable initially deferred
  for each row when (%[1]s.due()) execute function %[1]s.strike()`

// FailOrders makes the commit of every tenth row that is inserted into a table fail. The table is named as
// in Change, and id tells several calls apart.
func FailOrders(ctx context.Context, pool *pgxpool.Pool, id int, table string) (*Failures, error) {
	return disturb(ctx, pool, id, table, "n % 10 = 1", "raise "+AtCommit.raise)
}

// DelayOrders is like FailOrders, but delays three commits by a second. They are far enough apart for others
// to pass each.
func DelayOrders(ctx context.Context, pool *pgxpool.Pool, id int, table string) (*Failures, error) {
	return disturb(ctx, pool, id, table, "n in (1, 21, 41)", "perform pg_sleep(1)")
}

func disturb(ctx context.Context, pool *pgxpool.Pool, id int, table, condition, statement string) (*Failures, error) {
	f := &Failures{pool, "spillway_order_fault_" + strconv.Itoa(id)}
	names, err := quotedNames(ctx, pool, []string{table})
	if err == nil {
		_, err = pool.Exec(ctx, fmt.Sprintf(sqlOrderFault, f.schema, condition, statement))
	}
	if err == nil && len(names) > 0 {
		err = alter(ctx, pool, fmt.Sprintf(sqlOrderTrigger, f.schema, names[0]))
	}
	if err == nil {
		err = f.arm(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("create the trigger on the orders' commits: %w", err)
	}
	return f, nil
}
