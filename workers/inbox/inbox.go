// Package inbox makes a message's effect happen once, however often the message is delivered: the claim of its id, the
// stock it moves and the line in the effect log are one transaction.
//
// Three strategies do the same with different traffic: NewTransaction speaks the plain transaction that most services
// use, NewStatement puts all of it into one SQL statement, NewBatch puts many messages into one statement. All run the
// same conformance tests. None is the absence of all this, for runs without a database. The package knows nothing of brokers,
// retries or acks: the worker acks after Apply has returned a result, and hands an error to postgres.Classify.
//
// Invariants: Applied and Refused are returned after COMMIT succeeded, never before. A claim without an effect, or an
// effect without a claim, is never committed. Refusing is a result like applying: it is claimed, logged, and its
// outgoing event has an id derived from the message's, the same on every attempt.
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

// Names of the strategies, as profiles give them.
const (
	StrategyTransaction = "transaction"
	StrategyStatement   = "statement"
	StrategyBatch       = "batch"
	StrategyNone        = "none"
)

// ErrUnknownStrategy is returned by New for a name that is not a strategy's.
var ErrUnknownStrategy = errors.New("unknown inbox strategy")

// Claim is one message to apply.
type Claim struct {
	MessageID     string // a UUID; the key by which the effect happens once
	Seq           int64  // -1 for a message without a sequence of this run
	Instance      int    // the generator's
	SKU           string
	Count         int  // units to reserve, 1 to 2^31-1
	Refuse        bool // the failure model's wish: refuse whatever the stock
	OrderID       string
	Version       int64 // that the order has with this event; of inboxes that watch the order of events
	CorrelationID string
	Ignore        bool // nothing is to come of it: the message is claimed and noted, and that is all
}

// Inbox applies messages. It is safe for concurrent use, also for the same message.
type Inbox interface {
	// Apply claims the message and moves its stock. The result is Applied, Refused (no stock, or Claim.Refuse), Ignored
	// (Claim.Ignore, or overtaken, see Order) or Duplicate (the id was claimed before; nothing changed), each final. With an
	// error there is no result, and nothing was committed unless the error wraps postgres.ErrCommitUnknown. ctx bounds the whole.
	Apply(ctx context.Context, c Claim) (event.Result, error)
}

// ApplyTimed is i.Apply that also returns how long the message waited for a connection or, with NewBatch, for its batch to start. The wait is 0
// for an inbox of another package.
func ApplyTimed(ctx context.Context, i Inbox, c Claim) (result event.Result, wait time.Duration, err error) {
	switch i := i.(type) {
	case *single:
		return i.applyTimed(ctx, c)
	case *Batch:
		return i.applyTimed(ctx, c)
	default:
		result, err = i.Apply(ctx, c)
		return result, 0, err
	}
}

// Option configures New. BatchOptions is one, and replaces all options before it.
type Option interface{ apply(*BatchOptions) }

func (o BatchOptions) apply(to *BatchOptions) { *to = o }

// New returns the inbox of a strategy by its name; hand it to Close when the last Apply has returned. The pool's
// connections have the run's schema as search_path. StrategyNone uses no pool; it may be nil. Only the batch strategy looks at more of the
// options than their Order, and an order that a strategy cannot watch is refused.
func New(strategy string, pool *pgxpool.Pool, options ...Option) (Inbox, error) {
	var o BatchOptions
	for _, option := range options {
		option.apply(&o)
	}
	if o.Order != Unwatched && strategy != StrategyTransaction && strategy != StrategyBatch {
		return nil, fmt.Errorf("%w: %q; %q and %q do", ErrOrderUnsupported, strategy, StrategyTransaction, StrategyBatch)
	}
	switch strategy {
	case StrategyTransaction:
		return NewTransaction(pool, o.Order), nil
	case StrategyStatement:
		return NewStatement(pool), nil
	case StrategyBatch:
		return NewBatch(pool, o), nil
	case StrategyNone:
		return None{}, nil
	default:
		return nil, fmt.Errorf("%w: %q; there are %q, %q, %q and %q",
			ErrUnknownStrategy, strategy, StrategyTransaction, StrategyStatement, StrategyBatch, StrategyNone)
	}
}

// Close ends what an inbox of New runs by itself, within ctx; see Batch.Close. An inbox that runs nothing has nothing to
// close. The pool is closed after it.
func Close(ctx context.Context, i Inbox) error {
	if c, ok := i.(interface {
		Close(ctx context.Context) error
	}); ok {
		return c.Close(ctx)
	}
	return nil
}

// single is an inbox that gives each message a connection of its own. apply does the work there.
type single struct {
	pool  *pgxpool.Pool
	apply func(ctx context.Context, conn *pgx.Conn, c Claim, k key) (event.Result, error)
}

// Apply implements Inbox.
func (s *single) Apply(ctx context.Context, c Claim) (event.Result, error) {
	result, _, err := s.applyTimed(ctx, c)
	return result, err
}

func (s *single) applyTimed(ctx context.Context, c Claim) (event.Result, time.Duration, error) {
	k, err := c.key()
	if err != nil {
		return 0, 0, err
	}
	began := time.Now()
	conn, err := postgres.Acquire(ctx, s.pool)
	wait := time.Since(began)
	if err != nil {
		return 0, wait, fmt.Errorf("apply message %s: %w", c.MessageID, err)
	}
	defer conn.Release() // a connection that is closed or still in a transaction is not used again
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

// sqlIgnore claims an id and notes that nothing came of it.
const sqlIgnore = `
with claim as (
    insert into inbox (message_id, seq, instance) values ($1, $2, $3) on conflict (message_id) do nothing
    returning message_id
)
insert into effect_log (seq, instance, message_id, kind, sku, count) select $2, $3, message_id, 'ignored', $4, $5 from claim`

// ignore lets a message be, in a statement of its own: it is the same for every strategy.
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

// key is a claim's identity in the form that the tables hold.
type key struct {
	message pgtype.UUID
	refusal pgtype.UUID // id of the outgoing event, should there be one
}

// key checks what the tables cannot hold, before a connection is taken. Its error wraps postgres.ErrInvalidInput, which
// is permanent.
func (c *Claim) key() (k key, err error) {
	if !c.Ignore && c.Count < 1 || c.Count > math.MaxInt32 {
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
	k.message.Bytes, k.message.Valid = id, canonical
	if !canonical { // of somebody else, who may spell it in another way
		if err := k.message.Scan(c.MessageID); err != nil {
			return key{}, fmt.Errorf("message id %q is no UUID: %w", c.MessageID, postgres.ErrInvalidInput)
		}
	}
	k.refusal.Bytes, k.refusal.Valid = envelope.UUID(k.message.Bytes).Derived(TypeStockRefused), true
	return k, nil
}

// None answers Applied to every message and does nothing: no claim, no stock, no line in the effect log, no database. It is
// for finding the broker's and the client's ceiling. Nothing can be proved of what it "applied", so a run with it is never
// a pass. The zero value is ready to use.
type None struct{}

// Apply implements Inbox. It never fails, and calls the same message applied as often as it comes.
func (None) Apply(context.Context, Claim) (event.Result, error) { return event.Applied, nil }
