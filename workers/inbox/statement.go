package inbox

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/event"
	"spillway/internal/postgres"
)

// sqlApply does the work of the transaction strategy in one statement, so the claim, the stock
// update, the refusal's event and the effect log entry are atomic. Each CTE reads the previous one
// to fix their order, which PostgreSQL otherwise leaves undefined. If the update waits for a row
// lock, it rechecks its condition on the newest version of the row, so `available` is never stale.
// The statement returns no row if the id was already claimed.
const sqlApply = `
with claim as (
    insert into inbox (message_id, seq, instance) values ($1, $2, $3) on conflict (message_id) do nothing
    returning message_id
), reserve as (
    update stock
       set available = available - $5::bigint, reserved = reserved + $5::bigint, updated_at = clock_timestamp()
     where sku = $4::text and available >= $5::bigint and not $6::boolean
       and exists (select from claim)
    returning sku
), refusal as (
    insert into inventory_outbox (id, message_id, type, payload)
    select $7, message_id, $8,
           jsonb_build_object('order_id', $9::text, 'correlation_id', $10::text, 'causation_id', message_id,
                              'sku', $4::text, 'count', $5::bigint, 'reason', $11::text)
      from claim where not exists (select from reserve)
    on conflict (id) do nothing
), effect as (
    insert into effect_log (seq, instance, message_id, kind, sku, count)
    select $2, $3, message_id, case when exists (select from reserve) then 'reserved' else 'refused' end, $4, $5::bigint
      from claim
    returning kind
)
select case when exists (select from effect where kind = 'reserved') then 'reserved' else 'refused' end from claim`

// NewStatement returns an inbox that uses one statement and one round trip per message. The
// statement autocommits, so any lost response leaves the outcome unknown:
// postgres.ErrCommitUnknown.
func NewStatement(pool *pgxpool.Pool) Inbox {
	return &perMessageInbox{pool: pool, apply: applyStatement}
}

func applyStatement(ctx context.Context, conn *pgx.Conn, c Claim, k key) (event.Result, error) {
	var kind string
	err := conn.QueryRow(ctx, sqlApply, k.message, c.Seq, c.Instance, c.SKU, c.Count, c.Refuse,
		k.refusal, TypeStockRefused, c.OrderID, c.CorrelationID, c.reason()).Scan(&kind)
	switch {
	case errors.Is(err, pgx.ErrNoRows): // the id was claimed before
		return event.Duplicate, nil
	case err != nil:
		return 0, postgres.CommitError(err)
	case kind == effectKinds[event.Applied]:
		return event.Applied, nil
	default:
		return event.Refused, nil
	}
}
