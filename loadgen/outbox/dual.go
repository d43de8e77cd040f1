package outbox

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/loadgen"
	"spillway/loadgen/publish"
)

// DualConfig configures a dual write.
type DualConfig struct {
	Writer WriterConfig // writes orders without events
	// Publisher creates the publishing half, which must report to the given observer.
	Publisher func(event.LoadObserver) *publish.Publisher
	// Kill is called for each order between its two writes. Returning true simulates a crash there:
	// the second write never happens, and nothing records that it is missing. It must be safe for
	// concurrent use.
	Kill func(seq int64) bool
}

// dualWriter writes an order and publishes its event in two steps that are not atomic. One goroutine
// calls Offer and Finish, and another calls Run.
type dualWriter struct{ first, second loadgen.Sink }

// NewDBFirst returns the dual write that commits the order and then publishes, which is what most
// services start with. A crash in between leaves an order without an event, and nothing in the
// database shows it. That event counts as shed: it was due, but not sent.
func NewDBFirst(cfg DualConfig) loadgen.Sink {
	load := cfg.Writer.Load
	written := cfg.Writer.Written
	publisher := cfg.Publisher(withoutArrivals{load})
	cfg.Writer.Written = func(a publish.Arrival, started time.Duration) {
		written(a, started)
		if cfg.Kill(a.Seq) {
			load.Shed(a.Seq, cfg.Writer.Base.Now())
			return
		}
		publisher.Offer(a)
	}
	return &dualWriter{newWriter(cfg.Writer), publisher}
}

// NewPublishFirst returns the dual write that publishes, waits for the confirm, and then writes the
// order. A crash in between leaves an event for an order that does not exist, and other services
// act on it.
func NewPublishFirst(cfg DualConfig) loadgen.Sink {
	load := cfg.Writer.Load
	cfg.Writer.Load = event.NopLoad{} // the publisher reports the arrivals
	cfg.Writer.CatchUp = nil          // the publisher also applies the catch-up policy
	writer := newWriter(cfg.Writer)
	return &dualWriter{cfg.Publisher(onConfirm{load, func(a publish.Arrival) {
		if !cfg.Kill(a.Seq) {
			writer.Offer(a)
		}
	}}), writer}
}

// Offer submits one arrival. It never blocks.
func (d *dualWriter) Offer(a publish.Arrival) { d.first.Offer(a) }

// Finish signals that there are no more arrivals.
func (d *dualWriter) Finish() { d.first.Finish() }

// Run returns when every arrival has its final outcome and every order is written or abandoned, or
// when ctx is done (a hard stop).
func (d *dualWriter) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		defer d.second.Finish()
		return d.first.Run(ctx)
	})
	group.Go(func() error { return d.second.Run(ctx) })
	return group.Wait()
}

// withoutArrivals forwards all load events except arrivals, which were already reported.
type withoutArrivals struct{ event.LoadObserver }

// Arrived discards the event.
func (withoutArrivals) Arrived(event.Arrival) {}

// onConfirm forwards load events and passes each confirmed message to next. A message is confirmed
// at most once, because the publisher is then done with it.
type onConfirm struct {
	event.LoadObserver
	next func(publish.Arrival)
}

// Settled forwards the event, and calls next if the message was confirmed.
func (c onConfirm) Settled(e event.Settled) {
	c.LoadObserver.Settled(e)
	if e.Outcome == broker.Confirmed {
		c.next(publish.Arrival{Seq: e.Seq, Scheduled: e.Scheduled, Warmup: e.Warmup})
	}
}
