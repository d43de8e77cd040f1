package inbox

import (
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"spillway/internal/postgres"
	"spillway/internal/sys/defect"
)

// Order is the inbox's policy for out-of-order events of one aggregate (the entity that events are
// about, here a customer's order). An aggregate's current version is a row that is updated in the
// message's transaction, so the policy holds across workers, crashes and redeliveries.
type Order uint8

// Order policies.
const (
	// Unwatched does not track versions. It is the zero value, and has no overhead.
	Unwatched Order = iota
	// AsTheyCome applies every event in order of arrival and records its version, so that a
	// regression (an older version overwriting a newer one) can be detected.
	AsTheyCome
	// NewestOnly ignores an event whose version the aggregate has already reached. State never
	// regresses, but versions can be skipped.
	NewestOnly
	// Gapless applies an event only after its predecessor; until then, Apply returns a GapError.
	// State never regresses, and no version is skipped.
	Gapless
)

// errOrderUnsupported is returned by New for a strategy that does not track versions.
var errOrderUnsupported = errors.New("this inbox strategy does not track the order of events")

// GapError is returned by Apply for an event that arrived too early. Nothing was changed.
type GapError struct {
	Version int64 // the event's version
	Reached int64 // the aggregate's current version
}

// Error names both versions.
func (e *GapError) Error() string {
	return fmt.Sprintf("version %d arrived while the aggregate is at version %d", e.Version, e.Reached)
}

// Missing returns the number of versions that must be applied first.
func (e *GapError) Missing() int64 { return e.Version - e.Reached - 1 }

// timing classifies an event relative to its aggregate's version.
type timing uint8

const (
	inOrder timing = iota
	stale
	early
)

// classify returns the timing of an event with the given version, for an aggregate that is at
// currentVersion.
func (o Order) classify(version, currentVersion int64) timing {
	switch {
	case o == Unwatched || o == AsTheyCome:
		return inOrder
	case version <= currentVersion && !defect.OvertakenApplied.IsOn():
		return stale
	case o == Gapless && version > currentVersion+1 && !defect.EarlyApplied.IsOn():
		return early
	default:
		return inOrder
	}
}

const (
	// sqlAdvance sets an aggregate's version and returns the previous one. It holds the row lock
	// until COMMIT, so the second of two concurrent events sees the first. If $3 is true, the
	// version never decreases. If the event turns out to be early, the caller rolls back the
	// transaction.
	sqlAdvance = `
insert into aggregate_state as a (id, version) values ($1, $2)
on conflict (id) do update set before = a.version, version = case when $3 then greatest(a.version, excluded.version) else excluded.version end
returning before`

	// sqlLogOrder is the counterpart of sqlLogEffect for the order log. It runs after sqlAdvance,
	// so the log is in the order of the changes.
	sqlLogOrder = `insert into order_log (aggregate, version, seq) values ($1, $2, $3)`
)

// queueAdvance adds sqlAdvance to the statements that are sent with the claim. Once they have run,
// *currentVersion holds the aggregate's version before this event.
func (o Order) queueAdvance(pipeline *pgx.Batch, c *Claim, currentVersion *int64) {
	if o == Unwatched {
		return
	}
	pipeline.Queue(sqlAdvance, c.OrderID, c.Version, o != AsTheyCome).QueryRow(func(row pgx.Row) error { return row.Scan(currentVersion) })
}

// sqlEnsureAggregates creates missing aggregate rows, in lock order, because only an existing row
// can be locked.
const sqlEnsureAggregates = `
insert into aggregate_state (id, version) select distinct id, 0 from unnest($1::text[]) as a (id) order by id on conflict (id) do nothing`

// sqlApplyBatchInOrder is sqlApplyBatch with version tracking. If $12 is true, only the next
// version is admitted (Gapless). If $13 is true, every event is applied in order of arrival
// (AsTheyCome). The statement also returns the positions of the ignored and the early events, and
// the versions of the early events' aggregates.
//
// Aggregates are locked before the ids, and `reached` holds their newest versions. Several versions
// of one aggregate in a batch are applied in sequence. Admitted events are claimed; of those, stale
// ones (`late`) are ignored, and the rest (`fresh`) update the stock as usual, in sqlMoveStock, which also defines `verdict`.
//
// `place` is an event's position in the batch, and `nth` orders the events as they are applied. `ahead` numbers an
// aggregate's new versions from 1, so a version above `reached + ahead` follows a gap: at version 2, of 3, 4 and 6,
// only 6 is early. An event is stale if its version was reached before the batch, or by an earlier event in it.
const sqlApplyBatchInOrder = `
with recursive message as (
    select * from unnest($1::uuid[], $2::bigint[], $3::int[], $4::text[], $5::int[], $6::boolean[], $7::uuid[], $8::text[],
                         $9::text[], $11::bigint[])
        with ordinality as m (id, seq, instance, sku, count, refuse, refusal, order_id, correlation_id, version, place)
), reached as (
    select id as order_id, version as reached from aggregate_state where id in (select order_id from message) order by id for no key update
), placed as (
    select *, case when $13 then place else version end as nth,
           dense_rank() over (partition by order_id, version > reached order by version) as ahead,
           not $13 and (version <= reached or place > min(place) over (partition by order_id, version)) as stale
      from message join reached using (order_id)
), early as (
    select place, reached from placed where $12 and version > reached + ahead
), claim as (
    insert into inbox (message_id, seq, instance) select id, seq, instance from placed where place not in (select place from early) order by id
    on conflict (message_id) do nothing
    returning message_id
), taken as (
    select * from placed where id in (select message_id from claim)
), late as (
    select * from taken where stale
), ignored as (
    insert into effect_log (seq, instance, message_id, kind, sku, count) select seq, instance, id, 'ignored', sku, count from late
), fresh as (
    select * from taken where not stale
), advance as (
    update aggregate_state a
       set before = a.version, version = last.version
      from (select distinct on (order_id) order_id, version from fresh order by order_id, nth desc) last
     where a.id = last.order_id
), logged as (
    insert into order_log (aggregate, version, seq) select order_id, version, seq from fresh order by order_id, nth
)` + sqlMoveStock + `
select (select array_agg(place) from verdict where fits), (select array_agg(place) from verdict where not fits),
       (select array_agg(place) from late), (select array_agg(place) from early), (select array_agg(reached) from early)`

// versionOf is the element type of the version column.
type versionOf struct{ *call }

func (e versionOf) Int64Value() (pgtype.Int8, error) { return number(e.claim.Version) }

// applyInOrder is apply with version tracking. The two statements are pipelined, and form one
// transaction.
func (f *flight) applyInOrder(conn *pgx.Conn, calls []*call) ([]outcome, error) {
	var applied, refused, ignored, early, currentVersions []int64
	var pipeline pgx.Batch
	pipeline.Queue(sqlEnsureAggregates, column{calls, func(c *call) any { return orderOf{c} }})

	versions := column{calls, func(c *call) any { return versionOf{c} }}
	args := append(arguments(calls), versions, f.order == Gapless, f.order == AsTheyCome)
	pipeline.Queue(sqlApplyBatchInOrder, args...).QueryRow(func(row pgx.Row) error {
		return row.Scan(&applied, &refused, &ignored, &early, &currentVersions)
	})

	if err := conn.SendBatch(f.ctx, &pipeline).Close(); err != nil {
		return nil, postgres.CommitError(err)
	}

	results := outcomesOf(len(calls), applied, refused, ignored)
	for i, position := range early {
		results[position-1] = outcome{err: &GapError{Version: calls[position-1].claim.Version, Reached: currentVersions[i]}}
	}
	return results, nil
}
