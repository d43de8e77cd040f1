package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
)

// This file holds the queries of the audit, which accounts for every message after the workers have
// stopped. A claim is a message's row in the inbox, the table that deduplicates messages. An effect
// is a row in effect_log, written in the transaction of its claim.
//
// Call Claims before Effects. The session of a stopped worker may still commit between the two
// calls, and its transaction then shows as an effect without a claim, never as a claim whose effect
// is missing.

// EffectRow summarises the effect log for one message.
type EffectRow struct {
	Seq      int64 // sequence number; -1 groups the messages without one, in one row per instance
	Instance int   // the load generator instance that sent the message
	Applied  int   // rows of kind "reserved"; two or more are duplicate effects
	Refused  int   // rows of kind "refused"
	Ignored  int   // rows of kind "ignored"
}

// auditMemory is the work_mem of an audit query: enough for about a million messages, and small
// enough for any server.
const auditMemory = "64MB"

// sqlEffects counts each message's effects. The server groups and sorts, on disk when it must; the
// client sees a stream.
const sqlEffects = `
select seq, instance, count(*) filter (where kind = 'reserved'), count(*) filter (where kind = 'refused'),
       count(*) filter (where kind = 'ignored')
  from effect_log
 group by seq, instance
 order by instance, seq`

// Effects streams one row per message in the effect log, by instance and then sequence number, in
// constant memory. An error from the callback stops the stream and is returned.
func (db *DB) Effects(ctx context.Context, each func(EffectRow) error) error {
	var row EffectRow
	targets := []any{&row.Seq, &row.Instance, &row.Applied, &row.Refused, &row.Ignored}
	return db.stream(ctx, "effects", sqlEffects, targets, func() error { return each(row) })
}

// sqlCommits counts the transactions that wrote an effect, by the xmin of the rows.
const sqlCommits = `select count(*) from (select from effect_log group by xmin) as transactions`

// Commits returns how many transactions wrote the effects. It counts them in the effect log,
// because the server's statistics lag by seconds and include other clients' commits.
func (db *DB) Commits(ctx context.Context) (n int64, err error) {
	err = db.stream(ctx, "commits", sqlCommits, []any{&n}, func() error { return nil })
	return n, err
}

// Claims streams the sequence number of every message in the inbox, unordered and in constant
// memory. An error from the callback stops the stream and is returned.
func (db *DB) Claims(ctx context.Context, each func(seq int64) error) error {
	return db.streamSeqs(ctx, "claims", `select seq from inbox`, each)
}

func (db *DB) streamSeqs(ctx context.Context, what, query string, each func(seq int64) error) error {
	var seq int64
	return db.stream(ctx, what, query, []any{&seq}, func() error { return each(seq) })
}

// RefusalRow joins a refusal in the effect log with its outgoing event in the inventory's outbox.
// Both are written in one transaction, so a missing side is a violation.
type RefusalRow struct {
	Event   [16]byte // id of the outbox row; valid only if Written
	Written bool     // the outbox row exists
	Sent    bool     // the row is marked as confirmed by the broker
	Refused bool     // the effect log holds a refusal of the message that the event is about
}

// sqlRefusals joins in one statement, so both sides come from one snapshot.
const sqlRefusals = `
select o.id, o.id is not null, o.sent_at is not null, e.message_id is not null
  from (select distinct message_id from effect_log where kind = 'refused') e
  full join inventory_outbox o on o.message_id = e.message_id`

// Refusals streams every refusal and every outgoing event, unordered and in constant memory. An
// error from the callback stops the stream and is returned.
func (db *DB) Refusals(ctx context.Context, each func(RefusalRow) error) error {
	var row RefusalRow
	var id pgtype.UUID
	targets := []any{&id, &row.Written, &row.Sent, &row.Refused}
	return db.stream(ctx, "refusals", sqlRefusals, targets, func() error {
		row.Event = id.Bytes
		return each(row)
	})
}

// Refused returns how many messages have a refusal in the effect log.
func (db *DB) Refused(ctx context.Context) (int64, error) {
	return queryValue[int64](ctx, db.pool, "count refused messages", `select count(distinct message_id) from effect_log where kind = 'refused'`)
}

// OrderBreach is an event that was applied to its aggregate (the entity whose events are versioned)
// out of order: Version is not Before+1. Before is the aggregate's previous version, or 0 if it had
// none.
type OrderBreach struct {
	Seq             int64
	Before, Version int64
}

// Backwards reports whether the event's version was not newer than the aggregate's. Otherwise
// versions were skipped.
func (b OrderBreach) Backwards() bool { return b.Version <= b.Before }

// sqlOrderBreaches compares each change of an aggregate's state with the previous one. It reads
// only order_log, not aggregate_state, which is kept by the ordering policy under test.
const sqlOrderBreaches = `
select seq, before, version
  from (select seq, version, place, coalesce(lag(version) over (partition by aggregate order by place), 0) as before from order_log) changes
 where version <> before + 1
 order by place`

// OrderBreaches streams every change of an aggregate's state that did not go to the next version,
// in chronological order. An error from the callback stops the stream and is returned.
func (db *DB) OrderBreaches(ctx context.Context, each func(OrderBreach) error) error {
	var b OrderBreach
	return db.stream(ctx, "the order log", sqlOrderBreaches, []any{&b.Seq, &b.Before, &b.Version}, func() error { return each(b) })
}

// stream runs a query in a transaction of its own. For every row, it scans the columns into targets
// and runs the callback. what names the data in errors.
func (db *DB) stream(ctx context.Context, what, query string, targets []any, each func() error) error {
	if db.schema == "" {
		return ErrNoSchema
	}
	err := pgx.BeginTxFunc(ctx, db.pool, pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(tx pgx.Tx) error {
		// JIT compilation costs more than it saves here, and causes a visible pause on a small
		// machine.
		if _, err := tx.Exec(ctx, "set local work_mem = '"+auditMemory+"'; set local jit = off"); err != nil {
			return err
		}
		rows, err := tx.Query(ctx, query)
		if err != nil {
			return err
		}
		_, err = pgx.ForEachRow(rows, targets, each)
		return err
	})
	if err != nil {
		return fmt.Errorf("read %s: %w", what, err)
	}
	return nil
}

// queryValue returns the single value of a query. op prefixes its error.
func queryValue[T any](ctx context.Context, pool *pgxpool.Pool, op, query string, args ...any) (v T, err error) {
	if err := pool.QueryRow(ctx, query, args...).Scan(&v); err != nil {
		return *new(T), fmt.Errorf("%s: %w", op, err)
	}
	return v, nil
}

// queryColumn returns the single column of a query.
func queryColumn[T any](ctx context.Context, from interface {
	Query(ctx context.Context, query string, args ...any) (pgx.Rows, error)
}, query string, args ...any) ([]T, error) {
	rows, _ := from.Query(ctx, query, args...) // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowTo[T])
}

// Names of the tables that a relay publishes from.
const (
	OutboxOrders    = "outbox"           // the orders service's events
	OutboxInventory = "inventory_outbox" // the inventory service's refusals
)

// Orders streams the sequence number of every row of the orders table, unordered and in constant
// memory. An error from the callback stops the stream and is returned.
func (db *DB) Orders(ctx context.Context, each func(seq int64) error) error {
	return db.streamSeqs(ctx, "orders", `select seq from orders`, each)
}

// Unsent is like Orders, but for the events in the orders' outbox that are not marked as sent.
func (db *DB) Unsent(ctx context.Context, each func(seq int64) error) error {
	return db.streamSeqs(ctx, "outbox", `select seq from outbox where sent_at is null`, each)
}

// sqlSkipped is the query of Skipped. %[1]s is the table, and $1 the grace period in microseconds.
const sqlSkipped = `
select count(*) from %[1]s where sent_at is null and tries = 0
   and created_at < (select max(created_at) - $1 * interval '1 microsecond' from %[1]s where sent_at is not null)`

// Skipped counts the outbox rows that the relays have skipped: unsent, with no recorded attempt,
// and older than a sent row by more than grace. Concurrent relays overtake each other only by about
// a batch, whereas a skipped row stays behind. table is OutboxOrders or OutboxInventory.
func (db *DB) Skipped(ctx context.Context, table string, grace time.Duration) (int64, error) {
	query := fmt.Sprintf(sqlSkipped, pgx.Identifier{table}.Sanitize())
	return queryValue[int64](ctx, db.pool, "count skipped rows of "+table, query, grace.Microseconds())
}
