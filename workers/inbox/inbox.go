// Package inbox implements the idempotent inbox: a message takes effect once, however often it is
// delivered. Claiming its id, updating the stock and appending to the effect log are one
// transaction.
//
// Three strategies have the same semantics and pass the same conformance tests, but differ in round
// trips. [NewTransaction] uses the plain transaction that most services use, [NewStatement] uses a
// single SQL statement, and the batch strategy applies many messages in one statement. [None] does nothing,
// for runs without a database. The package knows nothing of brokers, retries or acks: the worker
// acks after Apply has returned a result, and passes errors to postgres.Classify.
//
// Invariants: Applied and Refused are returned only after the COMMIT has succeeded. A claim is
// never committed without its effect, or an effect without its claim. A refusal is a result like
// any other: it is claimed and logged, and the id of its outgoing event is derived from the message
// id, so it is the same on every attempt.
//
// A new strategy is a file here, on which the conformance tests run. A new order policy goes into
// order.go and internal/profile/rules_order.go.
package inbox

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/postgres"
)

// TypeStockRefused is the type of the outgoing event of a refusal.
const TypeStockRefused = "stock.refused"

// Strategies, by their names in profiles.
const (
	StrategyTransaction = "transaction"
	StrategyStatement   = "statement"
	StrategyBatch       = "batch"
	StrategyNone        = "none"
)

// errUnknownStrategy is returned by New for an unknown strategy name.
var errUnknownStrategy = errors.New("unknown inbox strategy")

// Claim is one message to apply. To claim a message is to insert its id into the inbox table, which
// succeeds only once.
type Claim struct {
	MessageID     string // a UUID; the deduplication key
	Seq           int64  // -1 for a message without a sequence number from this run
	Instance      int    // index of the load generator instance that sent the message
	SKU           string
	Count         int  // units to reserve, 1 to 2^31-1
	Refuse        bool // set by the failure model: refuse regardless of the stock
	OrderID       string
	Version       int64 // the order's version after this event; used only if the inbox tracks versions
	CorrelationID string
	Ignore        bool // claim and log the message without applying it

	// Hold is how long the connection is held before the first statement. The batch strategy ignores it, and of several
	// claims that are applied together, only the first counts.
	Hold time.Duration
}

// Inbox applies messages. It is safe for concurrent use, also for the same message.
type Inbox interface {
	// Apply claims the message and updates its stock. The result is final, and is Applied, Refused
	// (no stock, or Claim.Refuse), Ignored (Claim.Ignore, or a stale event; see Order) or Duplicate
	// (the id was already claimed, and nothing changed). After an error there is no result, and
	// nothing was committed unless the error wraps postgres.ErrCommitUnknown. ctx limits the entire
	// call.
	Apply(ctx context.Context, c Claim) (event.Result, error)
}

// ApplyTimed is like i.Apply, but also returns how long the message waited for a connection or,
// with the batch strategy, for its batch to start. The wait is 0 for an Inbox from another package.
func ApplyTimed(ctx context.Context, i Inbox, c Claim) (result event.Result, wait time.Duration, err error) {
	switch i := i.(type) {
	case *perMessageInbox:
		return i.applyTimed(ctx, c)
	case *batchInbox:
		return i.applyTimed(ctx, c)
	default:
		result, err = i.Apply(ctx, c)
		return result, 0, err
	}
}

// New returns an inbox with the named strategy. Pass it to Close after the last Apply has returned.
// The pool's connections must have the run's schema as their search_path; with StrategyNone, the
// pool may be nil. Strategies other than batch use only o.Order, and New returns an error
// if the strategy does not support it.
func New(strategy string, pool *pgxpool.Pool, o BatchOptions) (Inbox, error) {
	if o.Order != Unwatched && strategy != StrategyTransaction && strategy != StrategyBatch {
		return nil, fmt.Errorf("%w: %q; %q and %q do", errOrderUnsupported, strategy, StrategyTransaction, StrategyBatch)
	}

	switch strategy {
	case StrategyTransaction:
		return NewTransaction(pool, o.Order), nil
	case StrategyStatement:
		return NewStatement(pool), nil
	case StrategyBatch:
		return newBatchInbox(pool, o), nil
	case StrategyNone:
		return None{}, nil
	default:
		return nil, fmt.Errorf("%w: %q; want %q, %q, %q or %q",
			errUnknownStrategy, strategy, StrategyTransaction, StrategyStatement, StrategyBatch, StrategyNone)
	}
}

// Close stops the background work of an inbox, if it has any, within ctx; see batchInbox.Close. Close
// the pool afterwards.
func Close(ctx context.Context, i Inbox) error {
	if c, ok := i.(interface {
		Close(ctx context.Context) error
	}); ok {
		return c.Close(ctx)
	}
	return nil
}

// perMessageInbox is an inbox that acquires a connection for each message and runs apply on it.
type perMessageInbox struct {
	pool  *pgxpool.Pool
	apply func(ctx context.Context, conn *pgx.Conn, c Claim, k key) (event.Result, error)
	order Order
	limit *connectionLimit
}

// Apply claims and applies one message on its own connection. It implements Inbox.
func (s *perMessageInbox) Apply(ctx context.Context, c Claim) (event.Result, error) {
	result, _, err := s.applyTimed(ctx, c)
	return result, err
}

func (s *perMessageInbox) applyTimed(ctx context.Context, c Claim) (event.Result, time.Duration, error) {
	k, err := c.key()
	if err != nil {
		return 0, 0, err
	}

	conn, wait, err := s.acquire(ctx, c.Hold)
	if err != nil {
		return 0, wait, fmt.Errorf("apply message %s: %w", c.MessageID, err)
	}
	defer s.release(conn)

	apply := s.apply
	if c.Ignore {
		apply = ignore
	}

	result, err := apply(ctx, conn.Conn(), c, k)
	if err != nil {
		return 0, wait, fmt.Errorf("apply message %s: %w", c.MessageID, err)
	}
	return result, wait, nil
}

// sqlIgnore claims an id and logs the message as ignored.
const sqlIgnore = `
with claim as (
    insert into inbox (message_id, seq, instance) values ($1, $2, $3) on conflict (message_id) do nothing
    returning message_id
)
insert into effect_log (seq, instance, message_id, kind, sku, count) select $2, $3, message_id, 'ignored', $4, $5 from claim`

// ignore claims a message without applying it. It is the same statement for every strategy.
func ignore(ctx context.Context, conn *pgx.Conn, c Claim, k key) (event.Result, error) {
	tag, err := conn.Exec(ctx, sqlIgnore, k.message, c.Seq, c.Instance, c.SKU, c.Count)
	switch {
	case err != nil:
		return 0, fmt.Errorf("ignore: %w", postgres.CommitError(err))
	case tag.RowsAffected() == 0:
		return event.Duplicate, nil
	default:
		return event.Ignored, nil
	}
}

// key holds a claim's ids in their database types.
type key struct {
	message pgtype.UUID
	refusal pgtype.UUID // id of the outgoing event, if the message is refused
}

// key validates the claim and converts its ids, so that an invalid message needs no connection. Its
// error wraps postgres.ErrInvalidInput, which is a permanent failure.
func (c *Claim) key() (k key, err error) {
	if (!c.Ignore && c.Count < 1) || c.Count > math.MaxInt32 {
		return key{}, fmt.Errorf("message %q, count %d: %w", c.MessageID, c.Count, postgres.ErrInvalidInput)
	}
	if c.Instance < 0 || c.Instance > math.MaxInt32 {
		return key{}, fmt.Errorf("message %q, instance %d: %w", c.MessageID, c.Instance, postgres.ErrInvalidInput)
	}

	for _, text := range []string{c.SKU, c.OrderID, c.CorrelationID} {
		if !utf8.ValidString(text) || strings.IndexByte(text, 0) >= 0 {
			return key{}, fmt.Errorf("message %q, text %q: %w", c.MessageID, text, postgres.ErrInvalidInput)
		}
	}

	id, canonical := envelope.ParseUUID(c.MessageID)
	k.message.Bytes = id
	k.message.Valid = canonical

	if !canonical { // another producer may format UUIDs differently
		if err := k.message.Scan(c.MessageID); err != nil {
			return key{}, fmt.Errorf("message id %q is not a UUID: %w", c.MessageID, postgres.ErrInvalidInput)
		}
	}

	k.refusal.Bytes = envelope.UUID(k.message.Bytes).Derived(TypeStockRefused)
	k.refusal.Valid = true
	return k, nil
}

// None returns Applied for every message and does nothing: no claim, no stock update, no effect
// log, no database. Use it to find the maximum throughput of the broker and the client. Its effects
// cannot be audited, so a run with it never passes. The zero value is ready to use.
type None struct{}

// Apply implements Inbox. It never fails, and does not detect duplicates.
func (None) Apply(context.Context, Claim) (event.Result, error) { return event.Applied, nil }
