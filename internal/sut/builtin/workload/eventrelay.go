package workload

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/loadgen/outbox"
	"spillway/workers/inbox"
)

// EventRelay is the part that publishes the stock-refused events from the inventory's outbox table.
// The workers write a row for each order that they refuse, and relays of package outbox, which the
// load also uses, publish the rows. The two packages share only the table, and are wired together
// here.
type EventRelay struct {
	lifecycle.None

	cfg     EventsConfig
	tracker *outbox.RelayTracker
	relays  *outbox.Relays
	working lifecycle.Background

	found     account.Events // events that the audit found
	result    *result.Events // nil until the rows were read
	queueRead bool           // the audit has also read the event queue
}

// EventsConfig configures an EventRelay.
type EventsConfig struct {
	Profile        *profile.Profile
	Run            string
	DB             *postgres.DB // a dedicated pool with EventConnections connections, so that relays do not wait for handlers; closed by Close
	Driver         broker.Driver
	Exchange       string
	Base           *event.Clock
	MeasureFrom    time.Duration
	Links          event.LinkObserver
	Kill           func(outbox.Point) bool // reports whether a relay should simulate a crash at this point
	ServerDied     func() bool             // whether a server has died, so that draining is pointless
	OnDrainTimeout func()                  // called if events are left at the drain timeout
}

const (
	// eventsWindow is the maximum number of unconfirmed events per relay. A larger window hardly
	// raises throughput; see the profile key load.confirm_window.
	eventsWindow = 256
	// stopTimeout bounds the graceful stop of the relays.
	stopTimeout = 10 * time.Second
)

// EventConnections returns how many connections the relays of a profile need.
func EventConnections(p *profile.Profile) int {
	return outbox.RelayConnections(p.Inbox.Events.Relays, outbox.DefaultLanes)
}

// NewEventRelay builds the relays.
func NewEventRelay(cfg EventsConfig) *EventRelay {
	e := &cfg.Profile.Inbox.Events
	r := &EventRelay{cfg: cfg, tracker: outbox.NewRelayTracker()}
	r.relays = outbox.NewRelays(outbox.RelayConfig{
		Name: lifecycle.EventsName, Driver: cfg.Driver, Pool: cfg.DB.Pool(), RelayTracker: r.tracker, Base: cfg.Base,
		Source:      outbox.Refusals(cfg.Exchange, inbox.TypeStockRefused, cfg.Run),
		MeasureFrom: cfg.MeasureFrom, Window: eventsWindow, Batch: e.Batch, Lanes: outbox.DefaultLanes,
		Poll: outbox.DefaultPoll, Hold: outbox.DefaultHold, Links: cfg.Links, Kill: cfg.Kill,
	}, e.Relays)
	return r
}

// Start implements lifecycle.Part.
func (r *EventRelay) Start(hardStopCtx context.Context) error {
	r.working.Start(hardStopCtx, func(ctx context.Context) { _ = r.relays.Run(ctx) }) // the error is always nil
	return nil
}

// Finish implements lifecycle.Part. It lets the relays publish the remaining rows, for up to
// drain.timeout. The workers have stopped, so an empty outbox stays empty.
func (r *EventRelay) Finish(ctx context.Context) {
	if !r.cfg.ServerDied() {
		drainCtx, cancel := context.WithTimeout(ctx, r.cfg.Profile.Drain.Timeout)
		if !r.relays.Drain(drainCtx) {
			r.cfg.OnDrainTimeout()
		}
		cancel()
	}
	r.relays.Stop()
	timer := time.AfterFunc(stopTimeout, r.working.Stop)
	defer timer.Stop()
	r.working.Wait()
}

// Audit implements lifecycle.Part. It reads the refusals and their outbox rows, and runs before the
// queues are read.
func (r *EventRelay) Audit(ctx context.Context, _ *account.Truth) error {
	db := r.cfg.DB
	refused, err := db.Refused(ctx)
	r.found.Refused(refused)
	if err == nil {
		err = db.Refusals(ctx, r.recordRow)
	}
	var skipped int64
	if err == nil {
		skipped, err = db.Skipped(ctx, postgres.OutboxInventory, outbox.SkipGrace)
	}
	if err != nil {
		return fmt.Errorf("read stock-refused events: %w", err)
	}
	r.result = &result.Events{Relay: lifecycle.RelaySummary(r.tracker.Counts(), r.relays.Kills(), skipped)}
	return nil
}

func (r *EventRelay) recordRow(row postgres.RefusalRow) error {
	if row.Written {
		r.found.Written(row.Event, row.Sent, row.Refused)
	} else {
		r.found.RefusedWithoutRow()
	}
	return nil
}

// Stored records an event that the audit found in the event queue. An event with an invalid id
// counts as one that matches no outbox row.
func (r *EventRelay) Stored(run, messageID string, truth *account.Truth) {
	if run != r.cfg.Run {
		truth.Stored(envelope.NoSeq, account.InWork) // counts as another run's message, whichever queue is named
		return
	}
	var id pgtype.UUID
	_ = id.Scan(messageID)
	r.found.Stored(id.Bytes)
}

// QueueRead marks the event queue as completely read. Unless it is called, Report reports nothing.
func (r *EventRelay) QueueRead() { r.queueRead = true }

// Report implements lifecycle.Part. It reconciles refusals, outbox rows and published events. After an
// incomplete audit it reports nothing, since the run is invalid anyway.
func (r *EventRelay) Report(_ *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	if r.result == nil || !r.queueRead {
		return
	}
	events := r.found.Account()
	out := r.result
	out.Refused = events.Refused
	out.Rows = events.Rows
	out.Unsent = events.Unsent
	out.Distinct = events.Distinct
	out.Duplicates = events.Duplicates
	res.Inbox.Events = out
	f.RefusalEvents(&events)
	f.Relay(out.Relay)
}

// Close implements lifecycle.Part.
func (r *EventRelay) Close() { r.cfg.DB.Close() }
