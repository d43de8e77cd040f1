// Package outbox takes orders to the broker by way of the database, as a producer does that must not lose an event: order
// and event are written in one transaction, and a relay publishes what was written. Beside it stand the two dual writes,
// which do without, to show what they lose.
//
//	arrival -> Writer: one transaction { orders, outbox } -> Relay: claim, publish, confirm, mark sent -> broker
//
// A Sink joins both ends for one run and takes the place of a publish.Publisher. The package speaks to the broker through
// the port, and never reads the tables to decide what to write.
//
// Orders that wait for a writer share a transaction. One for each order took most of a machine that also ran the servers, and
// waiting for a fuller one would make every order late. The price: a single writer commits in order, so no relay meets a row
// that becomes visible late. A profile that is about such rows sets publish.outbox.writers.
//
// Invariants: an order and its event are written together or not at all. A row is marked sent only after the broker confirmed
// it; one that was returned, nacked or not answered stays unsent and is published again under the same id. Rows are found by
// being unsent, never by being newer than the last one seen, so a transaction that commits late is not skipped. While a claim
// lives no other relay takes its rows. What may happen is that a row is published twice: after a crash between confirm and
// mark, and after an unanswered publish. Order among rows is not promised: relays overtake each other.
//
// What a claim costs. It is a transaction that stays open from the claim until the confirms are in and the marks are
// written, tens of milliseconds as a rule, and at most RelayConfig.Hold. Its row locks keep other relays away and end by
// themselves with its connection, so a dead relay holds up nothing; no lease has to be written, waited for, or renewed.
// The price: each claimed row is written twice (lock, then mark), and while a claim is open vacuum can remove nothing that
// died since it began, so dead entries gather at the left edge of the index that claims read (see scan start).
package outbox

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/internal/postgres"
	"spillway/loadgen/publish"
)

// Config is what a Sink needs.
type Config struct {
	Schema string       // the search_path of the pool, which gives the connections that Connections counts
	Writer WriterConfig // of orders with their events
	Relay  RelayConfig  // the sink has a tracker and a wake-up of its own
	Relays int          // each with a connection to the broker
}

// Connections returns how many connections to the database a Sink with these settings takes at most: one for each writer
// and lane, one each to send and to hear wake-ups, and one for the drain.
func Connections(writers, relays, lanes int) int { return writers + relays*lanes + 3 }

// RelayConnections returns how many connections to the database relays by themselves take at most: one for each lane, and one
// for the drain.
func RelayConnections(relays, lanes int) int { return relays*lanes + 1 }

// Sink takes arrivals to the broker by way of the outbox. Offer and Finish belong to one goroutine, Run to another.
type Sink struct {
	tracker  *RelayTracker
	writer   *Writer
	relays   *Relays
	notifier *Notifier
}

// New returns a sink; Run must be called for anything to be written.
func New(cfg Config) *Sink {
	pool, written := cfg.Writer.Pool, cfg.Writer.Written
	s := &Sink{tracker: NewRelayTracker(), notifier: NewNotifier(pool, cfg.Schema, postgres.OutboxOrders)}
	cfg.Writer.Event = true
	cfg.Writer.Written = func(a publish.Arrival, began time.Duration) {
		written(a, began)
		s.notifier.Hint()
	}
	s.writer = NewWriter(cfg.Writer)
	cfg.Relay.RelayTracker, cfg.Relay.Wake = s.tracker, s.notifier.Wake()
	s.relays = NewRelays(cfg.Relay, cfg.Relays)
	return s
}

// Offer hands one arrival in. It never blocks.
func (s *Sink) Offer(a publish.Arrival) { s.writer.Offer(a) }

// Finish says that no more arrivals come.
func (s *Sink) Finish() { s.writer.Finish() }

// Run writes and relays until every arrival is shed or written, and every row is confirmed or was last returned; or until
// ctx, the hard stop, ends: what was not written by then is shed, and what was not relayed stays unsent in the table.
func (s *Sink) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	wakes, quiet := context.WithCancel(ctx)
	group.Go(func() error { return s.notifier.Run(wakes) })
	group.Go(func() error { return s.relays.Run(ctx) })
	group.Go(func() error {
		defer quiet()
		defer s.relays.Stop()
		err := s.writer.Run(ctx)
		s.relays.Drain(ctx)
		return err
	})
	return group.Wait()
}

// Counts returns what the relays did so far.
func (s *Sink) Counts() Counts { return s.tracker.Counts() }

// BusyLanes returns how many lanes of all relays are claiming, publishing or marking rows now.
func (s *Sink) BusyLanes() int { return int(s.tracker.busyLanes.Load()) }

// Kills returns how many relays died and were replaced.
func (s *Sink) Kills() int64 { return s.relays.Kills() }

// Unresolved returns how many orders may have been written or not; see Writer.Unresolved. It is 0 after an orderly end.
func (s *Sink) Unresolved() int64 { return s.writer.Unresolved() }
