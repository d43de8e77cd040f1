package outbox

import (
	"context"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/broker"
)

// channelName returns the NOTIFY channel for a table. Channel names are global to the database, not per
// schema, and are limited to 63 bytes.
func channelName(schema, table string) string {
	h := fnv.New64a()
	_, _ = h.Write([]byte(schema + "." + table))
	return fmt.Sprintf("spillway_%016x", h.Sum64())
}

// minNotifyInterval is the minimum interval between notifications. It is too short to be noticed as lag,
// but long enough that under load a relay finds enough rows to justify a claim, a burst of
// publishes and a commit.
const minNotifyInterval = 20 * time.Millisecond

// notifier notifies relays in any process that rows were written. NOTIFY takes a database-wide lock
// when its transaction commits, so it stays out of the writers' transactions. Writers call Hint;
// one dedicated connection sends rate-limited notifications, and another listens. They carry no
// data: a hint that is lost with a connection or the process only delays the relays by their poll
// interval.
type notifier struct {
	pool    *pgxpool.Pool
	channel string
	hints   chan struct{} // capacity 1
	wake    chan struct{} // capacity 1
	sent    atomic.Int64
}

// newNotifier returns a notifier for a table of a schema. Call Run to start it.
func newNotifier(pool *pgxpool.Pool, schema, table string) *notifier {
	return &notifier{pool: pool, channel: channelName(schema, table), hints: make(chan struct{}, 1), wake: make(chan struct{}, 1)}
}

// Hint signals that rows were committed. It never blocks, and is safe for concurrent use.
func (n *notifier) Hint() { trySignal(n.hints) } // a pending hint still causes a notification after this commit

// Wake returns a channel that receives a value after notifications, which may be coalesced. All
// relays of a process may wait on it. A value wakes only one lane, but a lane that claims a full
// batch wakes the next lane of its relay.
func (n *notifier) Wake() <-chan struct{} { return n.wake }

// trySignal sends on a channel of capacity 1, unless a signal is already pending.
func trySignal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Run sends and receives notifications on two connections from the pool, and reconnects as needed.
// It returns nil when ctx is done.
func (n *notifier) Run(ctx context.Context) error {
	var both sync.WaitGroup
	both.Go(func() { keepConnected(ctx, n.pool, func(conn *pgx.Conn) error { return n.send(ctx, conn) }) })
	both.Go(func() { keepConnected(ctx, n.pool, func(conn *pgx.Conn) error { return n.listen(ctx, conn) }) })
	both.Wait()
	return nil
}

func (n *notifier) send(ctx context.Context, conn *pgx.Conn) error {
	// A NOTIFY writes nothing that needs to be durable.
	if _, err := conn.Exec(ctx, `set synchronous_commit = off`); err != nil {
		return err
	}

	for {
		select {
		case <-ctx.Done():
			return nil
		case <-n.hints:
		}

		if _, err := conn.Exec(ctx, `select pg_notify($1, '')`, n.channel); err != nil {
			return err
		}

		n.sent.Add(1)
		if !broker.Wait(ctx, minNotifyInterval) {
			return nil
		}
	}
}

// listen signals wake after each notification. It also signals once at the start, to cover
// notifications that were sent while it was not listening.
func (n *notifier) listen(ctx context.Context, conn *pgx.Conn) error {
	if _, err := conn.Exec(ctx, `listen `+pgx.Identifier{n.channel}.Sanitize()); err != nil {
		return err
	}
	for {
		trySignal(n.wake)
		if _, err := conn.WaitForNotification(ctx); err != nil {
			return err
		}
	}
}

// disconnectTimeout limits the closing of a connection.
const disconnectTimeout = time.Second

// keepConnected runs session on a dedicated connection until ctx is done, and reconnects with
// backoff when it fails. The connection never returns to the pool, so the session's settings do not
// leak.
func keepConnected(ctx context.Context, pool *pgxpool.Pool, session func(*pgx.Conn) error) {
	for tries := 0; ctx.Err() == nil; tries++ {
		pooled, err := pool.Acquire(ctx)
		if err == nil {
			started := time.Now()
			conn := pooled.Hijack()
			err = session(conn)
			closeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), disconnectTimeout)
			_ = conn.Close(closeCtx) // the connection is broken or not needed any more
			cancel()
			if time.Since(started) > databaseBackoff.Max {
				tries = 0 // the connection was healthy for a while
			}
		}

		if err == nil || !broker.Wait(ctx, databaseBackoff.Delay(tries, rand.Float64())) {
			return
		}
	}
}
