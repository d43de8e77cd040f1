package inbox

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/event"
	"spillway/internal/postgres"
	"spillway/internal/sys/defect"
)

// rollbackTimeout limits the ROLLBACK of a failed attempt. After that, the connection is discarded.
const rollbackTimeout = 2 * time.Second

// The statements of a transaction. Tables are found through the search_path.
const (
	sqlBegin    = `begin`
	sqlCommit   = `commit`
	sqlRollback = `rollback`

	// sqlClaim inserts the message id, or no row if the id exists. It waits for a concurrent claim
	// of the same id until that commits (no row is inserted) or rolls back (the row is inserted),
	// so two claims never both succeed.
	sqlClaim = `insert into inbox (message_id, seq, instance) values ($1, $2, $3) on conflict (message_id) do nothing`

	// sqlReserve moves units from available to reserved. It updates no row if there are too few
	// units or the SKU does not exist. The row stays locked until COMMIT, so the statement comes as
	// late in the transaction as possible.
	sqlReserve = `
update stock
   set available = available - $2::bigint, reserved = reserved + $2::bigint, updated_at = clock_timestamp()
 where sku = $1 and available >= $2::bigint`

	// sqlLogEffect appends to the effect log, which has no unique key, so that a duplicate effect
	// is visible.
	sqlLogEffect = `
insert into effect_log (seq, instance, message_id, kind, sku, count) values ($1, $2, $3, $4, $5, $6)`

	// sqlRefuse writes the outgoing event of a refusal. The event already exists if a message is
	// redelivered after its claim was purged; the effect log then shows the duplicate.
	sqlRefuse = `
insert into inventory_outbox (id, message_id, type, payload)
values ($1, $2, $3, jsonb_build_object('order_id', $4::text, 'correlation_id', $5::text, 'causation_id', $2::uuid,
                                       'sku', $6::text, 'count', $7::int, 'reason', $8::text))
on conflict (id) do nothing`
)

type transaction struct{ order Order }

// NewTransaction returns an inbox that runs one plain transaction per message, in three round
// trips: BEGIN and claim; reserve; log and COMMIT. The statements of a round trip are pipelined.
// After an error the server skips the rest of them, so the COMMIT never runs. Version tracking
// needs no extra round trip.
func NewTransaction(pool *pgxpool.Pool, order Order) Inbox {
	return &perMessageInbox{pool: pool, apply: transaction{order}.apply, order: order}
}

func (t transaction) apply(ctx context.Context, conn *pgx.Conn, c Claim, k key) (result event.Result, err error) {
	defer func() {
		if err != nil {
			rollback(ctx, conn)
		}
	}()

	claimed, currentVersion, err := t.beginAndClaim(ctx, conn, &c, k)
	if err != nil {
		return 0, fmt.Errorf("claim: %w", err)
	}

	if !claimed && !defect.NoClaim.IsOn() {
		rollback(ctx, conn)
		return event.Duplicate, nil
	}

	switch t.order.classify(c.Version, currentVersion) {
	case early:
		return 0, &GapError{Version: c.Version, Reached: currentVersion}
	case stale:
		return t.logAndCommit(ctx, conn, &c, k, event.Ignored)
	}

	if result, err = reserve(ctx, conn, &c); err != nil {
		return 0, fmt.Errorf("reserve: %w", err)
	}

	if work, ok := ctx.Value(workKey{}).(func() error); ok {
		if err := work(); err != nil {
			return 0, err
		}
	}
	return t.logAndCommit(ctx, conn, &c, k, result)
}

// beginAndClaim opens the transaction and claims the id. claimed is false if another delivery has
// claimed it. If versions are tracked, currentVersion is the aggregate's version before this event.
func (t transaction) beginAndClaim(ctx context.Context, conn *pgx.Conn, c *Claim, k key) (claimed bool, currentVersion int64, err error) {
	var pipeline pgx.Batch
	pipeline.Queue(sqlBegin)
	pipeline.Queue(sqlClaim, k.message, c.Seq, c.Instance).Exec(func(tag pgconn.CommandTag) error {
		claimed = tag.RowsAffected() == 1
		return nil
	})
	t.order.queueAdvance(&pipeline, c, &currentVersion)
	err = conn.SendBatch(ctx, &pipeline).Close()
	return claimed, currentVersion, err
}

// reserve reserves the claim's units. It returns Refused if the stock is too low or Claim.Refuse is
// set.
func reserve(ctx context.Context, conn *pgx.Conn, c *Claim) (event.Result, error) {
	if c.Refuse {
		return event.Refused, nil
	}
	tag, err := conn.Exec(ctx, sqlReserve, c.SKU, c.Count)
	if tag.RowsAffected() == 0 {
		return event.Refused, err
	}
	return event.Applied, err
}

// logAndCommit logs the effect, writes the event of a refusal, and commits. The result is valid
// only once the COMMIT has been acknowledged.
func (t transaction) logAndCommit(ctx context.Context, conn *pgx.Conn, c *Claim, k key, result event.Result) (event.Result, error) {
	if defect.PanicInHandler.IsOn() {
		panic("defect")
	}
	omitsEvent := defect.RefusedUntold.IsOn() && c.Seq%3 == 0
	omitsEffect := defect.NoEffect.IsOn() && c.Seq%5 == 0

	var pipeline pgx.Batch
	if result == event.Refused && !omitsEvent {
		pipeline.Queue(sqlRefuse, k.refusal, k.message, TypeStockRefused, c.OrderID, c.CorrelationID, c.SKU, c.Count, c.reason())
	}
	if !omitsEffect {
		pipeline.Queue(sqlLogEffect, c.Seq, c.Instance, k.message, effectKinds[result], c.SKU, c.Count)
	}

	if t.order != Unwatched && result != event.Ignored {
		pipeline.Queue(sqlLogOrder, c.OrderID, c.Version, c.Seq)
	}
	aboutToCommit(ctx)
	pipeline.Queue(sqlCommit).Exec(checkCommitted)

	if err := postgres.CommitError(conn.SendBatch(ctx, &pipeline).Close()); err != nil {
		return 0, fmt.Errorf("log and commit: %w", err)
	}
	return result, nil
}

// checkCommitted checks the response to COMMIT. PostgreSQL answers the COMMIT of a failed transaction
// with the tag ROLLBACK, not with an error. The statements here cannot cause that, but mistaking it
// for a commit would ack a message that was not applied.
func checkCommitted(tag pgconn.CommandTag) error {
	if tag.String() != "COMMIT" {
		return pgx.ErrTxCommitRollback
	}
	return nil
}

// rollback aborts the transaction and ignores errors. If it fails, the connection stays in the
// transaction, the pool discards it on release, and the server rolls back.
func rollback(ctx context.Context, conn *pgx.Conn) {
	if conn.IsClosed() || conn.PgConn().TxStatus() == 'I' {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollbackTimeout)
	defer cancel()
	_, _ = conn.Exec(ctx, sqlRollback)
}

// effectKinds maps results to their names in the effect log.
var effectKinds = [...]string{event.Applied: "reserved", event.Refused: "refused", event.Ignored: "ignored"}

// reason returns the reason in a refusal's payload.
func (c *Claim) reason() string {
	if c.Refuse {
		return "forced"
	}
	return "no-stock"
}

type commitKey struct{}

// BeforeCommit returns a context that makes the transaction strategy call do just before the
// COMMIT. The other strategies have no such point, because they send the claim, effect and COMMIT
// together. If do is nil, ctx is returned unchanged.
func BeforeCommit(ctx context.Context, do func()) context.Context {
	if do == nil {
		return ctx
	}
	return context.WithValue(ctx, commitKey{}, do)
}

func aboutToCommit(ctx context.Context) {
	if do, ok := ctx.Value(commitKey{}).(func()); ok {
		do()
	}
}

type workKey struct{}

// AfterUpdate returns a context that makes the transaction strategy call work after the stock update, while it holds the
// connection and the row lock. An error rolls the transaction back, and Apply wraps it. A duplicate or a stale event
// updates nothing, and has no such call.
func AfterUpdate(ctx context.Context, work func() error) context.Context {
	return context.WithValue(ctx, workKey{}, work)
}
