package inbox

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/event"
	"spillway/internal/postgres"
)

// Defaults and limits of BatchOptions.
const (
	// defaultBatchSize is large enough that a statement's fixed cost is small compared with that of
	// its rows.
	defaultBatchSize = 256
	// maxBatchSize limits one commit's locks, its memory on the server, and the number of messages
	// that a failure affects.
	maxBatchSize = 10_000
	// defaultBatchLanes is the default number of concurrent batches (lanes). It lets one batch be
	// collected and sent while another waits for its commit.
	defaultBatchLanes = 2
)

// BatchOptions tunes the batch strategy. The zero value is ready to use.
type BatchOptions struct {
	// Size is the maximum number of messages per commit, capped at maxBatchSize. 0 or less means
	// defaultBatchSize. The number of concurrent callers also limits a batch.
	Size int
	// Linger is how long the oldest message waits for others before a partial batch is sent. With 0
	// or less, a batch is sent as soon as a lane is free, and consists of the messages that arrived
	// while all lanes were busy.
	Linger time.Duration
	// Lanes is the number of concurrent batches. Each needs its own connection from the pool. 0 or
	// less means defaultBatchLanes.
	Lanes int
	// Order is the policy for out-of-order events. Within a batch, events are applied in version
	// order, except with AsTheyCome.
	Order Order
}

func (o BatchOptions) withDefaults() BatchOptions {
	if o.Size < 1 {
		o.Size = defaultBatchSize
	}
	if o.Lanes < 1 {
		o.Lanes = defaultBatchLanes
	}
	o.Size = min(o.Size, maxBatchSize)
	o.Linger = max(o.Linger, 0)
	return o
}

// Reasons why a call ends without a result.
var (
	// errClosed is returned by Apply after Close; nothing was sent. It is wrapped together with
	// postgres.ErrNoConnection, so it is transient.
	errClosed = errors.New("the inbox is closed")
	// errAborted cancels the in-flight batches when Close times out.
	errAborted = errors.New("the inbox was closed while the batch was in flight")
	// errAbandoned cancels a batch whose callers have all stopped waiting.
	errAbandoned = errors.New("every caller of the batch has stopped waiting")
)

// batchInbox is an inbox that combines the messages of many callers into one statement and one commit.
// Apply blocks until its message's batch is committed, so filling a batch takes many concurrent
// callers. batchInbox is safe for concurrent use; its owner must close it.
//
// It runs no goroutines while idle: a lane starts when a batch is due, and ends when none is.
type batchInbox struct {
	pool    *pgxpool.Pool
	options BatchOptions
	ctx     context.Context // context of all lanes; only Close cancels it
	abort   context.CancelCauseFunc
	idle    chan struct{} // closed when Close has been called and the last lane has ended

	mu       sync.Mutex
	waiting  []*call     // in order of arrival; guarded by mu
	lanes    int         // number of running lanes; guarded by mu
	closed   bool        // guarded by mu
	timer    *time.Timer // fires when the oldest call's linger time expires; nil until first used; guarded by mu
	timerSet bool        // the timer is set; guarded by mu
}

// call is one caller's message.
type call struct {
	claim   Claim
	key     key
	arrived time.Time
	flight  *flight // the call's batch; nil while the call is queued; guarded by batchInbox.mu
	// finished is set by whichever ends the call first: the lane when it has an outcome, or the
	// caller when its context is done.
	finished atomic.Bool
	done     chan outcome // buffered so that a lane never blocks on a caller
}

// outcomeChannels pools the result channels. Allocating one per message was a tenth of the cost of a call.
var outcomeChannels = sync.Pool{New: func() any { return make(chan outcome, 1) }}

// outcome is what Apply returns.
type outcome struct {
	result event.Result
	err    error
}

// newBatchInbox returns an inbox that applies many messages in one commit and one round trip. A message
// that the database rejects is isolated by bisection, so only it gets the permanent error and the
// others are applied. A transient failure or postgres.ErrCommitUnknown affects every message of the
// batch.
//
// Within a batch, stock is allocated in order of arrival. A message that exceeds the remaining
// stock is refused, and a later, smaller one may still fit, as if they had been applied one by one.
func newBatchInbox(pool *pgxpool.Pool, o BatchOptions) *batchInbox {
	ctx, abort := context.WithCancelCause(context.Background())
	return &batchInbox{pool: pool, options: o.withDefaults(), ctx: ctx, abort: abort, idle: make(chan struct{})}
}

// Apply implements Inbox. If ctx is done while the message is queued, it is removed and nothing is
// sent. If ctx is done while its batch is in flight, Apply returns postgres.ErrCommitUnknown
// immediately, unless the result is ready. The batch continues as long as any of its callers is
// waiting.
func (b *batchInbox) Apply(ctx context.Context, c Claim) (event.Result, error) {
	result, _, err := b.applyTimed(ctx, c)
	return result, err
}

func (b *batchInbox) applyTimed(ctx context.Context, c Claim) (event.Result, time.Duration, error) {
	if c.Ignore {
		return (&perMessageInbox{pool: b.pool, apply: ignore}).applyTimed(ctx, c)
	}

	k, err := c.key()
	if err != nil {
		return 0, 0, err
	}

	pending := &call{claim: c, key: k, arrived: time.Now(), done: outcomeChannels.Get().(chan outcome)}
	if err := b.enqueue(ctx, pending); err != nil {
		return 0, 0, fmt.Errorf("apply message %s: %w", c.MessageID, err)
	}

	o := b.await(ctx, pending)
	if o.err != nil {
		return 0, pending.waited(), fmt.Errorf("apply message %s: %w", c.MessageID, o.err)
	}
	return o.result, pending.waited(), nil
}

// waited returns how long a finished call was queued. It needs no lock, because c.flight does not
// change once the call has finished.
func (c *call) waited() time.Duration {
	if c.flight == nil {
		return time.Since(c.arrived)
	}
	return c.flight.started.Sub(c.arrived)
}

// enqueue adds the call to the queue.
func (b *batchInbox) enqueue(ctx context.Context, c *call) error {
	if ctx.Err() != nil {
		return notSent(context.Cause(ctx))
	}

	b.mu.Lock()
	defer b.mu.Unlock()

	if b.closed {
		return notSent(errClosed)
	}

	b.waiting = append(b.waiting, c)
	b.dispatch()
	return nil
}

// await returns the call's outcome, or the appropriate error if ctx is done first.
func (b *batchInbox) await(ctx context.Context, c *call) outcome {
	select {
	case o := <-c.done:
		outcomeChannels.Put(c.done) // the channel is empty, since a lane completes a call only once
		return o
	case <-ctx.Done():
	}

	switch f := b.withdraw(c); {
	case f == nil:
		return outcome{err: notSent(context.Cause(ctx))}
	case c.finished.CompareAndSwap(false, true):
		f.removeWaiter()
		return outcome{err: fmt.Errorf("%w: %w", postgres.ErrCommitUnknown, context.Cause(ctx))}
	default: // the lane finished the call first, and is about to send the outcome
		return <-c.done
	}
}

// notSent marks an error as having occurred before anything was sent to the database, so that it
// counts as transient and the message is known not to be applied.
func notSent(err error) error { return fmt.Errorf("%w: %w", postgres.ErrNoConnection, err) }

// Close rejects new messages, sends the queued ones without lingering, and returns when the last
// batch has finished. If ctx is done first, in-flight batches are aborted and their callers get
// postgres.ErrCommitUnknown, queued callers get postgres.ErrNoConnection, and Close returns ctx's
// cause. It may be called more than once.
func (b *batchInbox) Close(ctx context.Context) error {
	b.closeQueue()
	defer b.abort(errClosed)
	select {
	case <-b.idle:
		return nil
	case <-ctx.Done():
	}
	b.abort(errAborted)
	<-b.idle // the driver returns promptly once its context is cancelled
	return fmt.Errorf("close the inbox: %w", context.Cause(ctx))
}
