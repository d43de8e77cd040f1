package inbox

import "github.com/jackc/pgx/v5/pgtype"

// sqlApplyBatch is sqlApply for arrays of messages in order of arrival. It returns the 1-based
// positions of the applied and the refused messages; the rest were already claimed. The CTEs after
// `fresh` (the newly claimed messages) are in sqlMoveStock.
//
// Locks are always taken in the same order, so batches cannot deadlock: first the ids, sorted, then
// the SKUs, sorted. `held` locks the SKUs only after its sort, which needs all of `claim`. It is a
// separate step because an update joined to a list would lock rows in the order of the query plan.
// `held` also returns the newest version of a row whose lock it waited for, whereas the statement's
// snapshot has the old one.
//
// CTEs with several readers are materialised automatically. `turn` has only one, so it is marked as
// materialised; otherwise it would be recomputed for every message.
//
// A SKU with enough stock for all its messages (`ample`), or too little for the smallest, needs no
// further work. For the others (`tight`), `walk` goes through the SKU's messages one by one.
const sqlApplyBatch = `
with recursive message as (
    select * from unnest($1::uuid[], $2::bigint[], $3::int[], $4::text[], $5::int[], $6::boolean[], $7::uuid[], $8::text[],
                         $9::text[])
        with ordinality as m (id, seq, instance, sku, count, refuse, refusal, order_id, correlation_id, place)
), claim as (
    insert into inbox (message_id, seq, instance) select id, seq, instance from message order by id
    on conflict (message_id) do nothing
    returning message_id
), fresh as (
    select * from message where id in (select message_id from claim)
)` + sqlMoveStock + `
select array_agg(place) filter (where fits), array_agg(place) filter (where not fits) from verdict`

// sqlMoveStock reserves stock for the messages in `fresh`, and puts their results in `verdict`,
// where `fits` means applied rather than refused. sqlApplyBatch explains the steps.
const sqlMoveStock = `, demand as (
    select sku, sum(count) as wanted, min(count) as least from fresh where not refuse group by sku
), held as (
    select sku, available from stock where sku in (select sku from demand) order by sku for no key update
), ample as (
    select sku from held join demand using (sku) where wanted <= available
), tight as (
    select sku, available from held join demand using (sku) where wanted > available and least <= available
), turn as materialized (
    select sku, id, count, row_number() over (partition by sku order by place) as n
      from fresh join tight using (sku) where not refuse
), walk as (
    select sku, 0::bigint as n, available as remaining, null::uuid as id, false as fits from tight
     union all
    select sku, t.n, case when count <= remaining then remaining - count else remaining end, t.id, count <= remaining
      from walk w join turn t using (sku) where t.n = w.n + 1
), verdict as (
    select *, not refuse and (sku in (select sku from ample) or id in (select w.id from walk w where w.fits)) as fits
      from fresh
), reserve as (
    update stock s
       set available = s.available - sold.total, reserved = s.reserved + sold.total, updated_at = clock_timestamp()
      from (select sku, sum(count) as total from verdict where fits group by sku) sold
     where s.sku = sold.sku
), refusal as (
    insert into inventory_outbox (id, message_id, type, payload)
    select refusal, id, $10::text,
           jsonb_build_object('order_id', order_id, 'correlation_id', correlation_id, 'causation_id', id, 'sku', sku,
                              'count', count, 'reason', case when refuse then 'forced' else 'no-stock' end)
      from verdict where not fits
    on conflict (id) do nothing
), effect as (
    insert into effect_log (seq, instance, message_id, kind, sku, count)
    select seq, instance, id, case when fits then 'reserved' else 'refused' end, sku, count from verdict
)`

// column presents one field of all calls as an array argument. The driver encodes the elements one
// by one, so nothing is copied, and since an element is just a pointer to its call, nothing is
// allocated. Plain slices cost six allocations per message. It implements pgtype.ArrayGetter.
type column struct {
	calls   []*call
	element func(*call) any
}

// Dimensions describes a one-dimensional array with one element per call.
func (c column) Dimensions() []pgtype.ArrayDimension {
	return []pgtype.ArrayDimension{{Length: int32(len(c.calls)), LowerBound: 1}}
}

// Index returns the element for the i-th call.
func (c column) Index(i int) any { return c.element(c.calls[i]) }

// IndexType returns a sample element, from which the driver learns the element type.
func (c column) IndexType() any { return c.element(new(call)) }

// arguments returns the arrays of sqlApplyBatch, in its order.
func arguments(calls []*call) []any {
	return []any{
		column{calls, func(c *call) any { return idOf{c} }},
		column{calls, func(c *call) any { return seqOf{c} }},
		column{calls, func(c *call) any { return instanceOf{c} }},
		column{calls, func(c *call) any { return skuOf{c} }},
		column{calls, func(c *call) any { return countOf{c} }},
		column{calls, func(c *call) any { return refuseOf{c} }},
		column{calls, func(c *call) any { return refusalOf{c} }},
		column{calls, func(c *call) any { return orderOf{c} }},
		column{calls, func(c *call) any { return correlationOf{c} }},
		TypeStockRefused,
	}
}

// Column elements, each with the pgtype method that the driver uses to encode it.
type (
	idOf          struct{ *call }
	seqOf         struct{ *call }
	instanceOf    struct{ *call }
	skuOf         struct{ *call }
	countOf       struct{ *call }
	refuseOf      struct{ *call }
	refusalOf     struct{ *call }
	orderOf       struct{ *call }
	correlationOf struct{ *call }
)

func (e idOf) UUIDValue() (pgtype.UUID, error)        { return e.key.message, nil }
func (e refusalOf) UUIDValue() (pgtype.UUID, error)   { return e.key.refusal, nil }
func (e seqOf) Int64Value() (pgtype.Int8, error)      { return number(e.claim.Seq) }
func (e instanceOf) Int64Value() (pgtype.Int8, error) { return number(int64(e.claim.Instance)) }
func (e countOf) Int64Value() (pgtype.Int8, error)    { return number(int64(e.claim.Count)) }
func (e refuseOf) BoolValue() (pgtype.Bool, error) {
	return pgtype.Bool{Bool: e.claim.Refuse, Valid: true}, nil
}
func (e skuOf) TextValue() (pgtype.Text, error)         { return text(e.claim.SKU) }
func (e orderOf) TextValue() (pgtype.Text, error)       { return text(e.claim.OrderID) }
func (e correlationOf) TextValue() (pgtype.Text, error) { return text(e.claim.CorrelationID) }

func number(n int64) (pgtype.Int8, error) { return pgtype.Int8{Int64: n, Valid: true}, nil }
func text(s string) (pgtype.Text, error)  { return pgtype.Text{String: s, Valid: true}, nil }
