package outbox

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/postgres"
)

// contentType is the content type of every event.
const contentType = "application/json"

// Source is an outbox table and the destination of its rows. Create it with Orders or Refusals; the
// zero value is not usable.
type Source struct {
	table      string
	exchange   string
	run        string
	routingKey string // routing key of a source whose rows carry none
	claimSQL   string // SQL; $1 is the minimum due time, $2 the maximum number of rows
	scan       func(*Source, pgx.CollectableRow, *row) error
	isOrders   bool                                      // the rows are the run's own messages, with sequence numbers
	priorityOf func(seq int64) (level uint8, isSet bool) // may be nil
}

// WithPriorities returns a source of orders that gives each message the priority for its sequence number.
func (s Source) WithPriorities(priorityOf func(seq int64) (level uint8, isSet bool)) Source {
	s.priorityOf = priorityOf
	return s
}

// Orders is the outbox of the orders service, which is the producer in a run. Its events go to the
// exchange under the routing key of their row. run is the run id, for their headers.
func Orders(exchange, run string) Source {
	return Source{table: postgres.OutboxOrders, exchange: exchange, run: run, claimSQL: sqlClaimOrders, scan: scanOrder, isOrders: true}
}

// Refusals is the outbox of the inventory service (the built-in workers), which holds events about
// refused orders. They go to the exchange under the given routing key.
func Refusals(exchange, key, run string) Source {
	return Source{table: postgres.OutboxInventory, exchange: exchange, run: run, routingKey: key, claimSQL: sqlClaimRefusals, scan: scanRefusal}
}

// A claim selects due, unsent rows, oldest first, skips those that other relays have locked, and
// locks the rest until its transaction ends. It compares due with now(), the start of the
// transaction, because a comparison with clock_timestamp() could not use the index. A row that
// another relay has marked as sent in the meantime is rechecked in its newest version and left out.
//
// $1 is the earliest due time to consider; see scanStart. A row's age is computed from the server's
// clock alone, so it is immune to clock skew.
const (
	sqlClaimOrders = `
select id, due, tries, (extract(epoch from clock_timestamp() - created_at) * 1e6)::bigint,
       seq, instance, message_id, type, routing_key, correlation_id, trace_parent, scheduled_at, body
  from outbox
 where sent_at is null and due >= $1 and due <= now()
 order by due
 limit $2
   for update skip locked`

	sqlClaimRefusals = `
select id, due, tries, (extract(epoch from clock_timestamp() - created_at) * 1e6)::bigint,
       type, coalesce(payload->>'correlation_id', ''), created_at,
       jsonb_build_object('id', id, 'type', type, 'schema_version', 1, 'occurred_at', created_at, 'producer', 'inventory',
                          'correlation_id', payload->'correlation_id', 'causation_id', payload->'causation_id',
                          'aggregate', jsonb_build_object('type', 'order', 'id', payload->'order_id'),
                          'data', payload - 'order_id' - 'correlation_id' - 'causation_id')::text
  from inventory_outbox
 where sent_at is null and due >= $1 and due <= now()
 order by due
 limit $2
   for update skip locked`
)

// id is a row's primary key.
type id = [16]byte

// row is one claimed row and its outcome. The lane that claimed it owns it, except between a
// publish and its settlement, when the settling goroutine does.
type row struct {
	id              id
	due             time.Time // when the row may be published, by the server's clock
	tries           int
	age             time.Duration // the row's age at the time of the claim
	seq             int64         // envelope.NoSeq for a message that is not the run's own
	scheduledMicros int64         // scheduled time in microseconds, as in the x-scheduled-at header
	message         broker.Message

	sent      time.Duration
	outcome   broker.Outcome // 0 until the row is published
	duplicate bool           // an earlier publish of the row was already confirmed
}

// scanOrder reads a row of the orders' outbox.
func scanOrder(s *Source, from pgx.CollectableRow, r *row) error {
	var age int64
	var messageID pgtype.UUID
	var scheduled time.Time

	m := broker.Message{Exchange: s.exchange, ContentType: contentType, Headers: envelope.Headers{Run: s.run}}
	err := from.Scan(&r.id, &r.due, &r.tries, &age, &m.Headers.Seq, &m.Headers.Instance, &messageID, &m.Type,
		&m.RoutingKey, &m.CorrelationID, &m.Headers.TraceParent, &scheduled, &m.Body)
	if err != nil {
		return err
	}

	m.MessageID = messageID.String() // "" for null
	m.Timestamp, m.Headers.ScheduledAt = scheduled, scheduled.UnixMicro()
	if s.priorityOf != nil {
		m.Priority.Level, m.Priority.IsSet = s.priorityOf(m.Headers.Seq)
	}

	r.age = time.Duration(age) * time.Microsecond
	r.seq = m.Headers.Seq
	r.scheduledMicros = m.Headers.ScheduledAt
	r.outcome = 0
	r.message = m
	return nil
}

// scanRefusal reads a row of the inventory's outbox. The event's id is the row's.
func scanRefusal(s *Source, from pgx.CollectableRow, r *row) error {
	var age int64
	m := broker.Message{
		Exchange: s.exchange, RoutingKey: s.routingKey, ContentType: contentType,
		Headers: envelope.Headers{Run: s.run, Seq: envelope.NoSeq},
	}

	err := from.Scan(&r.id, &r.due, &r.tries, &age, &m.Type, &m.CorrelationID, &m.Timestamp, &m.Body)
	if err != nil {
		return err
	}

	m.MessageID = pgtype.UUID{Bytes: r.id, Valid: true}.String()
	r.age = time.Duration(age) * time.Microsecond
	r.seq = envelope.NoSeq
	r.outcome = 0
	r.message = m
	return nil
}

// Statements around a claim. A relay need not wait for the disk when it commits: a mark that is
// lost in a server crash causes a duplicate publish, which is allowed, and never a skipped row. The
// planner is forced to use the index, because a plan cached while the table was empty would later
// scan all of it.
const (
	sqlBegin        = `begin`
	sqlNoSync       = `set local synchronous_commit = off`
	sqlNoSeqScan    = `set local enable_seqscan = off`
	sqlNoBitmapScan = `set local enable_bitmapscan = off`
	sqlNow          = `select now()`
	sqlCommit       = `commit`
	sqlRollback     = `rollback`
)

// sqlMark marks rows as sent, and sqlPostpone delays their next attempt. Both skip rows that are
// already marked, since another relay may have republished them after this one lost its claim.
const (
	sqlMark     = ` set sent_at = clock_timestamp() where id = any($1::uuid[]) and sent_at is null`
	sqlPostpone = ` as t set tries = t.tries + 1, due = clock_timestamp() + d.rest * interval '1 microsecond'
 from unnest($1::uuid[], $2::bigint[]) as d(id, rest) where t.id = d.id and t.sent_at is null`
)

// claim opens a transaction and claims at most len(into) rows that became due at or after from. now
// is the start of the transaction by the server's clock. An empty claim leaves no transaction open.
func claim(ctx context.Context, conn *pgx.Conn, s *Source, from time.Time, into []row) (n int, now time.Time, err error) {
	var b pgx.Batch
	for _, step := range [...]string{sqlBegin, sqlNoSync, sqlNoSeqScan, sqlNoBitmapScan} {
		b.Queue(step)
	}

	b.Queue(sqlNow).QueryRow(func(r pgx.Row) error { return r.Scan(&now) })
	b.Queue(s.claimSQL, from, len(into)).Query(func(rows pgx.Rows) error {
		for rows.Next() {
			if err := s.scan(s, rows, &into[n]); err != nil {
				return err
			}
			n++
		}
		return rows.Err()
	})

	if err := conn.SendBatch(ctx, &b).Close(); err != nil {
		return 0, time.Time{}, err
	}

	if n == 0 {
		_, err = conn.Exec(ctx, sqlRollback)
	}
	return n, now, err
}

// rowOutcomes groups the rows of a batch by the update that they need.
type rowOutcomes struct {
	confirmed   []id
	postponed   []id // rows with any other outcome
	delayMicros []int64
}

// classify fills o from rows. Unpublished rows are in neither list, and stay unchanged.
func (o *rowOutcomes) classify(rows []row, jitter func() float64) {
	o.confirmed = o.confirmed[:0]
	o.postponed = o.postponed[:0]
	o.delayMicros = o.delayMicros[:0]
	for i := range rows {
		switch r := &rows[i]; r.outcome {
		case 0:
		case broker.Confirmed:
			o.confirmed = append(o.confirmed, r.id)
		default:
			o.postponed = append(o.postponed, r.id)
			o.delayMicros = append(o.delayMicros, retryDelay(r.outcome, r.tries, jitter()).Microseconds())
		}
	}
}

// A message that was returned as unroutable needs an operator to bind a queue, so its row backs off
// for longer. One that was nacked or got no response may succeed shortly.
var (
	returnedBackoff = broker.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}
	defaultBackoff  = broker.Backoff{Min: 20 * time.Millisecond, Max: 2 * time.Second}
)

func retryDelay(o broker.Outcome, tries int, jitter float64) time.Duration {
	if o == broker.Returned {
		return returnedBackoff.Delay(tries, jitter)
	}
	return defaultBackoff.Delay(tries, jitter)
}

// write writes the outcomes in one round trip, with one statement per kind. It commits the claim's
// transaction if that is still open, and otherwise uses a new one.
func (o *rowOutcomes) write(ctx context.Context, conn *pgx.Conn, s *Source) error {
	var b pgx.Batch
	inTransaction := conn.PgConn().TxStatus() != 'I'
	if !inTransaction {
		b.Queue(sqlBegin)
	}
	if len(o.confirmed) > 0 {
		b.Queue("update "+s.table+sqlMark, o.confirmed)
	}
	if len(o.postponed) > 0 {
		b.Queue("update "+s.table+sqlPostpone, o.postponed, o.delayMicros)
	}

	b.Queue(sqlCommit).Exec(func(tag pgconn.CommandTag) error {
		if tag.String() != "COMMIT" {
			return pgx.ErrTxCommitRollback
		}
		return nil
	})
	return conn.SendBatch(ctx, &b).Close()
}
