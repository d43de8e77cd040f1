package inventory

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/experiment/part"
	"spillway/internal/measure/ledger"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
	"spillway/loadgen/outbox"
	"spillway/workers/inbox"
)

// EventRelay takes the outgoing events of refusals from the inventory's outbox to the broker. The workers write the rows, a
// relay of the load side publishes them, and neither knows of the other: they meet at the table, and are joined here.
type EventRelay struct {
	part.None

	cfg     EventsConfig
	tracker *outbox.RelayTracker
	relays  *outbox.Relays
	working part.Background

	found  ledger.Events  // the audit's
	result *result.Events // nil until the rows were read
	read   bool           // the queue was, too
}

// EventsConfig is what the relays need of their run.
type EventsConfig struct {
	Profile     *profile.Profile
	Run         string
	DB          *postgres.DB // a pool of EventConnections of its own, so that relays do not wait for handlers; it is closed in the end
	Driver      broker.Driver
	Exchange    string
	Base        *event.Clock
	MeasureFrom time.Duration
	Links       event.LinkObserver
	Kill        func(outbox.Point) bool // whether a relay dies at a point
	Dead        func() bool             // whether a server has died: what it holds does not drain
	Undrained   func()                  // hears that events were left when the drain's time was over
}

const (
	// eventsWindow is how many events of one relay are unconfirmed at most: at the knee, see load.confirm_window.
	eventsWindow = 256
	// stopTimeout bounds the orderly stop of the relays.
	stopTimeout = 10 * time.Second
)

// EventConnections returns how many connections the relays of a profile need.
func EventConnections(p *profile.Profile) int {
	return outbox.RelayConnections(p.Inbox.Events.Relays, outbox.DefaultLanes)
}

// NewEventRelay makes the relays.
func NewEventRelay(cfg EventsConfig) *EventRelay {
	e, r := &cfg.Profile.Inbox.Events, &EventRelay{cfg: cfg, tracker: outbox.NewRelayTracker()}
	r.relays = outbox.NewRelays(outbox.RelayConfig{
		Name: part.EventsName, Driver: cfg.Driver, Pool: cfg.DB.Pool(), RelayTracker: r.tracker, Base: cfg.Base,
		Source:      outbox.Refusals(cfg.Exchange, inbox.TypeStockRefused, cfg.Run),
		MeasureFrom: cfg.MeasureFrom, Window: eventsWindow, Batch: e.Batch, Lanes: outbox.DefaultLanes,
		Poll: outbox.DefaultPoll, Hold: outbox.DefaultHold, Links: cfg.Links, Kill: cfg.Kill,
	}, e.Relays)
	return r
}

// Start implements part.Part.
func (r *EventRelay) Start(hard context.Context) error {
	r.working.Begin(hard, func(ctx context.Context) { _ = r.relays.Run(ctx) }) // always nil
	return nil
}

// Finish implements part.Part. The workers have stopped, so no row comes any more, and an empty outbox stays empty. It lets
// the relays publish what is left, for as long as the profile's drain allows.
func (r *EventRelay) Finish(ctx context.Context) {
	if !r.cfg.Dead() {
		bounded, cancel := context.WithTimeout(ctx, r.cfg.Profile.Drain.Timeout)
		if !r.relays.Drain(bounded) {
			r.cfg.Undrained()
		}
		cancel()
	}
	r.relays.Stop()
	timer := time.AfterFunc(stopTimeout, r.working.End)
	defer timer.Stop()
	r.working.Wait()
}

// Audit implements part.Part: it reads the rows of the events, with what they are about. It comes before the queues are read.
func (r *EventRelay) Audit(ctx context.Context, _ *ledger.Truth) error {
	db := r.cfg.DB
	refused, err := db.Refused(ctx)
	r.found.Refused(refused)
	if err == nil {
		err = db.Refusals(ctx, r.note)
	}
	var skipped int64
	if err == nil {
		skipped, err = db.Skipped(ctx, postgres.OutboxInventory, outbox.SkipGrace)
	}
	if err != nil {
		return fmt.Errorf("the events of refusals: %w", err)
	}
	r.result = &result.Events{Relay: part.RelaySummary(r.tracker.Counts(), r.relays.Kills(), skipped)}
	return nil
}

func (r *EventRelay) note(row postgres.RefusalRow) error {
	if row.Written {
		r.found.Written(row.Event, row.Sent, row.Refused)
	} else {
		r.found.RefusedWithoutRow()
	}
	return nil
}

// Stored notes an event that was found in its queue. An id that is none is one that no row has.
func (r *EventRelay) Stored(run, messageID string, truth *ledger.Truth) {
	if run != r.cfg.Run {
		truth.Stored(envelope.NoSeq, ledger.InWork) // foreign, wherever it lies
		return
	}
	var id pgtype.UUID
	_ = id.Scan(messageID)
	r.found.Stored(id.Bytes)
}

// QueueRead says that all events in their queue were noted: without that, nothing is known of them.
func (r *EventRelay) QueueRead() { r.read = true }

// Report implements part.Part: refusals, rows and events are held to each other. What was not audited makes the run invalid elsewhere.
func (r *EventRelay) Report(_ *part.Outcome, res *result.Result, f *verdict.Findings) {
	if r.result == nil || !r.read {
		return
	}
	came, out := r.found.Account(), r.result
	out.Refused, out.Rows, out.Unsent, out.Distinct, out.Duplicates = came.Refused, came.Rows, came.Unsent, came.Distinct, came.Duplicates
	res.Inbox.Events = out
	if err := came.Broken(); err != nil {
		f.Broken("events-mismatch", "%v", err)
	}
	part.SkippedRows(out.Relay, f)
}

// Close implements part.Part.
func (r *EventRelay) Close() { r.cfg.DB.Close() }
