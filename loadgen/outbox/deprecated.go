package outbox

import (
	"cmp"
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/broker"
)

// Book is the former name of RelayTracker.
//
// Deprecated: Use RelayTracker.
type Book = RelayTracker

// NewBook calls NewRelayTracker.
//
// Deprecated: Use NewRelayTracker.
func NewBook() *Book { return NewRelayTracker() }

// tracker returns RelayTracker, or the deprecated field that it replaces.
func (c *RelayConfig) tracker() *RelayTracker { return cmp.Or(c.RelayTracker, c.Book) }

// Table returns the name of the source's table.
//
// Deprecated: It has no replacement.
func (s *Source) Table() string { return s.table }

// Sent returns the number of notifications sent.
//
// Deprecated: It has no replacement.
func (n *Notifier) Sent() int64 { return n.sent.Load() }

// Listener receives the notifications of a Notifier, on one connection of the pool.
//
// Deprecated: A Notifier also listens. Use Notifier.Wake.
type Listener struct{ notifier *Notifier }

// NewListener returns a listener for a table of a schema.
//
// Deprecated: Use NewNotifier.
func NewListener(pool *pgxpool.Pool, schema, table string) *Listener {
	return &Listener{NewNotifier(pool, schema, table)}
}

// Wake delivers a token after each notification and each new connection. Tokens are coalesced.
func (l *Listener) Wake() <-chan struct{} { return l.notifier.Wake() }

// Run listens until ctx ends, and reconnects when needed. It returns nil.
func (l *Listener) Run(ctx context.Context) error {
	keepConnected(ctx, l.notifier.pool, func(conn *pgx.Conn) error { return l.notifier.listen(ctx, conn) })
	return nil
}

// Maker makes the messages of a run and their orders.
//
// Deprecated: Use *publish.Factory.
type Maker interface {
	Make(m *broker.Message, body []byte, seq int64, scheduled, sent time.Duration) []byte
	BadKind(seq int64) string
	Order(seq int64) (sku string, count int)
}

// RelayObserver receives the events of a relay.
//
// Deprecated: Use RelayConfig.Relayed.
type RelayObserver interface {
	Claimed(table string, rows int, at time.Duration)
	Relayed(Relayed)
}

// WriteObserver receives the events of writers.
//
// Deprecated: Use WriterConfig.Written.
type WriteObserver interface {
	Written(Written)
}

// Written is one committed order.
//
// Deprecated: Use WriterConfig.Written.
type Written struct {
	Seq       int64
	Scheduled time.Duration
	Began     time.Duration // when the first attempt was sent
	At        time.Duration // when COMMIT returned
	Tries     int
	Warmup    bool
}

// Nop is an observer that does nothing.
//
// Deprecated: Observers were replaced by callbacks.
type Nop struct{}

// Claimed implements RelayObserver.
func (Nop) Claimed(string, int, time.Duration) {}

// Relayed implements RelayObserver.
func (Nop) Relayed(Relayed) {}

// Written implements WriteObserver.
func (Nop) Written(Written) {}

// DualCounts counts what a dual write did.
//
// Deprecated: It has no replacement.
type DualCounts struct {
	Orders int64 // orders committed
	Killed int64 // second writes prevented by Kill
	GaveUp int64 // second writes abandoned for other reasons
}
