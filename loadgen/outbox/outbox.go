// Package outbox implements the transactional outbox, for a producer that must not lose events: an
// order and its event are written in one transaction, and a relay publishes the event. For
// comparison it also implements the two dual writes (commit then publish, and publish then commit),
// to show what they lose.
//
//	arrival -> writer: one transaction { orders, outbox } -> relay: claim, publish, confirm, mark sent -> broker
//
// A [Sink] combines the writer and the relays of one run, and replaces a publish.Publisher. The
// package uses only the broker interface, and never reads the tables to decide what to write.
//
// Orders that wait for a writer share a transaction, because one transaction per order takes most
// of a machine that also runs the servers. A writer never waits for a fuller batch, which would
// delay every order. A single writer commits in sequence, so it never tests the relays with a row
// that becomes visible after newer ones. For that, raise publish.outbox.writers in the profile.
//
// Invariants: an order and its event are written atomically. A row is marked as sent only after the
// broker has confirmed it; one that was returned, nacked or got no response stays unsent and is
// republished with the same id. Rows are selected because they are unsent, never because they are
// newer than the last one seen, so a late commit is not skipped. While a claim is open, no other
// relay takes its rows. A row may be published twice: after a crash between confirm and mark, or
// after a publish without a response. Rows may be published out of sequence, since relays overtake
// each other.
//
// A claim is a transaction that stays open until the confirms have arrived and the marks are
// written: typically tens of milliseconds, and at most RelayConfig.Hold. Its row locks exclude
// other relays and end with its connection, so a crashed relay blocks nothing, and there is no
// lease to write, wait for or renew. The cost is that each claimed row is written twice (lock, then
// mark), and that vacuum cannot remove rows that died after an open claim started. Dead entries
// therefore accumulate at the oldest end of the index that claims read (see scanStart).
package outbox

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/internal/postgres"
	"spillway/loadgen/publish"
)

// Config configures a Sink.
type Config struct {
	Schema string       // the schema in the search_path of Writer.Pool; see Connections for that pool's size
	Writer WriterConfig // writes orders with their events
	Relay  RelayConfig  // the sink sets RelayTracker and wake
	Relays int          // number of relays, each with its own broker connection
}

// Connections returns the maximum number of database connections that a Sink uses: one per writer,
// one per lane of each relay (see RelayConfig.Lanes), two for notifications, and one for
// Relays.Drain.
func Connections(writers, relays, lanes int) int { return writers + relays*lanes + 3 }

// RelayConnections returns the maximum number of database connections that relays use without a
// Sink: one per lane of each relay, and one for Relays.Drain.
func RelayConnections(relays, lanes int) int { return relays*lanes + 1 }

// Sink delivers arrivals to the broker through the outbox. One goroutine calls Offer and Finish,
// and another calls Run.
type Sink struct {
	tracker  *RelayTracker
	writer   *writer
	relays   *Relays
	notifier *notifier
}

// New returns a sink; Run must be called for anything to be written.
func New(cfg Config) *Sink {
	pool := cfg.Writer.Pool
	written := cfg.Writer.Written
	s := &Sink{tracker: NewRelayTracker(), notifier: newNotifier(pool, cfg.Schema, postgres.OutboxOrders)}
	cfg.Writer.event = true

	cfg.Writer.Written = func(a publish.Arrival, started time.Duration) {
		written(a, started)
		s.notifier.Hint()
	}

	s.writer = newWriter(cfg.Writer)
	cfg.Relay.RelayTracker, cfg.Relay.wake = s.tracker, s.notifier.Wake()
	s.relays = NewRelays(cfg.Relay, cfg.Relays)
	return s
}

// Offer submits one arrival. It never blocks.
func (s *Sink) Offer(a publish.Arrival) { s.writer.Offer(a) }

// Finish signals that there are no more arrivals.
func (s *Sink) Finish() { s.writer.Finish() }

// Run writes and relays until every arrival is shed or written, and every row is confirmed or was
// returned as unroutable on its last publish. If ctx is done first (a hard stop), unwritten
// arrivals are shed, and unrelayed rows stay unsent in the table.
func (s *Sink) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	notifierCtx, stopNotifier := context.WithCancel(ctx)
	group.Go(func() error { return s.notifier.Run(notifierCtx) })
	group.Go(func() error { return s.relays.Run(ctx) })

	group.Go(func() error {
		defer stopNotifier()
		defer s.relays.Stop()
		err := s.writer.Run(ctx)
		s.relays.Drain(ctx)
		return err
	})
	return group.Wait()
}

// Counts returns the relays' counters.
func (s *Sink) Counts() Counts { return s.tracker.Counts() }

// BusyLanes returns how many lanes of all relays are claiming, publishing or marking rows now.
func (s *Sink) BusyLanes() int { return int(s.tracker.busyLanes.Load()) }

// Kills returns how many relays died and were replaced.
func (s *Sink) Kills() int64 { return s.relays.Kills() }

// Unresolved returns the number of orders whose write has an unknown outcome; see
// writer.Unresolved. It is 0 after a graceful stop.
func (s *Sink) Unresolved() int64 { return s.writer.Unresolved() }
