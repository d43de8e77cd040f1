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

// channel returns the name under which wake-ups for a table travel. Names of channels are the database's, not a schema's,
// and have at most 63 bytes.
func channel(schema, table string) string {
	h := fnv.New64a()
	_, _ = h.Write([]byte(schema + "." + table))
	return fmt.Sprintf("spillway_%016x", h.Sum64())
}

// notifyEvery is the shortest time between two wake-ups: below what a person would call lag, and long enough that what a relay
// finds is worth a claim, a burst of publishes and a commit, whatever the rate.
const notifyEvery = 20 * time.Millisecond

// Notifier tells relays, wherever they run, that rows were written. NOTIFY takes a lock on the whole database when its
// transaction commits, so it stays out of the writers' transactions: they leave a hint here, and one connection of the
// Notifier's own sends at most one NOTIFY every few milliseconds, which another hears. It is no data path. A hint that is lost,
// with a connection or the process, costs the relays' polling interval.
type Notifier struct {
	pool    *pgxpool.Pool
	channel string
	hints   chan struct{} // one token
	wake    chan struct{} // one token
	sent    atomic.Int64
}

// NewNotifier returns a notifier for a table of a schema. Run sends and hears.
func NewNotifier(pool *pgxpool.Pool, schema, table string) *Notifier {
	return &Notifier{pool: pool, channel: channel(schema, table), hints: make(chan struct{}, 1), wake: make(chan struct{}, 1)}
}

// Hint says that rows were committed. It never blocks and may be called from any goroutine.
func (n *Notifier) Hint() { leaveToken(n.hints) } // one that is there already makes a wake-up after this commit

// Wake gives a token after each wake-up; several may make one. All relays of a process may wait on it: the one that takes
// a full batch wakes its other lanes itself.
func (n *Notifier) Wake() <-chan struct{} { return n.wake }

// leaveToken puts a token into a channel that has room for one, unless there is one already.
func leaveToken(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Run sends and hears wake-ups until ctx ends, on two connections of the pool, again after a lost one. It returns nil.
func (n *Notifier) Run(ctx context.Context) error {
	var both sync.WaitGroup
	both.Go(func() { keepConnected(ctx, n.pool, func(conn *pgx.Conn) error { return n.send(ctx, conn) }) })
	both.Go(func() { keepConnected(ctx, n.pool, func(conn *pgx.Conn) error { return n.hear(ctx, conn) }) })
	both.Wait()
	return nil
}

func (n *Notifier) send(ctx context.Context, conn *pgx.Conn) error {
	// A NOTIFY has nothing to flush that is worth waiting for.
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
		if !broker.Wait(ctx, notifyEvery) {
			return nil
		}
	}
}

// hear begins with a token, for what was sent while nobody listened.
func (n *Notifier) hear(ctx context.Context, conn *pgx.Conn) error {
	if _, err := conn.Exec(ctx, `listen `+pgx.Identifier{n.channel}.Sanitize()); err != nil {
		return err
	}
	for {
		leaveToken(n.wake)
		if _, err := conn.WaitForNotification(ctx); err != nil {
			return err
		}
	}
}

// farewell bounds the closing of a connection.
const farewell = time.Second

// keepConnected runs a session on a connection of its own, again with backoff when it fails, until ctx ends. The session's
// settings end with the connection, which never goes back to the pool.
func keepConnected(ctx context.Context, pool *pgxpool.Pool, session func(*pgx.Conn) error) {
	for tries := 0; ctx.Err() == nil; tries++ {
		borrowed, err := pool.Acquire(ctx)
		if err == nil {
			began := time.Now()
			conn := borrowed.Hijack()
			err = session(conn)
			closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), farewell)
			_ = conn.Close(closing) // broken, or of no more use
			cancel()
			if time.Since(began) > databaseBackoff.Max {
				tries = 0 // it was well for a while
			}
		}
		if err == nil || !broker.Wait(ctx, databaseBackoff.Delay(tries, rand.Float64())) {
			return
		}
	}
}
