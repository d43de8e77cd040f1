package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/experiment/part"
	"spillway/internal/measure/ledger"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// Events are what the service publishes about its work. They lie in a queue of the run's own, so nothing is lost while nobody reads; each is acked
// once it is noted.
type Events struct {
	cfg      EventsConfig
	place    envelope.IDPlace
	consumer broker.Consumer // nil while there is none
	unread   error           // why some may still lie in the queue

	effects effects
	keys    []string // routing keys of events about messages of the run, some of them

	read, strange, nameless int64 // all; those about no message of the run; those without anything where the id is to be
	known, unnamed          int64 // about messages of the run; those of them without an id of their own
}

// EventsConfig is what Events need.
type EventsConfig struct {
	Run    string
	From   profile.DoneEvent
	Queue  string // that gathers them
	Driver broker.Driver
	Header func(d *broker.Delivery, name string) string // of a message
	Ready  func(ctx context.Context) (int, error)       // events in the queue
	Span   func() int64                                 // above every sequence that was sent
	GoesOn bool                                         // the service does when the run is over, for others
}

// NewEvents makes what reads them. It connects when it first looks.
func NewEvents(cfg EventsConfig) *Events {
	place, _ := envelope.ParseIDPlace(cfg.From.ID) // the profile has a rule for it
	return &Events{cfg: cfg, place: place, effects: newEffects()}
}

// Bounds of reading what is left when the service has ended: so many looks in a row must find nothing, since what it published last may still be on its
// way inside the broker; and a broker that was just healed has some time to answer.
const (
	eventsName     = "spillway-done"
	eventsPrefetch = 10_000 // more than come between two looks
	quietLooks     = 4
	quietEvery     = 50 * time.Millisecond
	restWithin     = 30 * time.Second
)

var errStill = fmt.Errorf("nothing came for %v", restWithin)

// Look implements Done. A message counts as handled when its event arrives.
func (e *Events) Look(ctx context.Context, last bool) ([]Row, error) {
	if last {
		return e.rest(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	if e.consumer == nil {
		c, err := e.cfg.Driver.OpenConsumer(ctx, eventsName, broker.ConsumerOptions{Queue: e.cfg.Queue, Tag: eventsName, Prefetch: eventsPrefetch})
		if err != nil {
			return nil, err
		}
		e.consumer = c
	}
	defer context.AfterFunc(ctx, e.consumer.Abort)() // a broker that stands still takes no acks
	return e.take(), nil
}

// take notes what has come.
func (e *Events) take() (rows []Row) {
	tag := uint64(0)
	for {
		select {
		case batch, open := <-e.consumer.Deliveries():
			if !open { // what is not acked comes again
				e.Close()
				return rows
			}
			rows, tag = e.note(rows, batch), batch[len(batch)-1].Tag
		default:
			if tag > 0 {
				_ = e.consumer.Ack(tag, true) // without a connection there are no deliveries either, as the next look sees
			}
			return rows
		}
	}
}

// rest reads until nothing is left. A service that goes on tells more and more: that is not waited for.
func (e *Events) rest(ctx context.Context) (rows []Row, err error) {
	moved := time.Now()
	for quiet := 0; quiet < quietLooks; quiet++ {
		before, ready := e.read, 0
		some, err := e.Look(ctx, false)
		rows = append(rows, some...)
		if err == nil {
			ready, err = e.cfg.Ready(ctx)
		}
		came := e.read > before && !e.cfg.GoesOn
		if came {
			moved = time.Now()
		}
		if err != nil || ready > 0 || came {
			quiet = -1
		}
		if time.Since(moved) > restWithin || !broker.Wait(ctx, quietEvery) {
			e.unread = fmt.Errorf("%d in their queue were not read: %w", ready, cmp.Or(err, context.Cause(ctx), errStill))
			return rows, e.unread
		}
	}
	return append(rows, e.end(ctx)...), nil
}

// end takes what was on its way to this process, and closes the connection.
func (e *Events) end(ctx context.Context) (rows []Row) {
	if e.consumer == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, e.consumer.Abort)()
	_ = e.consumer.Cancel() // an error ends the deliveries, too
	for batch := range e.consumer.Deliveries() {
		rows = e.note(rows, batch)
	}
	_ = e.consumer.Close(ctx) // nobody needs these any more
	e.consumer = nil
	return rows
}

// Close implements Done.
func (e *Events) Close() {
	if e.consumer != nil {
		e.consumer.Abort()
		e.consumer = nil
	}
}

// note adds the messages that events are about.
func (e *Events) note(rows []Row, batch []*broker.Delivery) []Row {
	for _, d := range batch {
		e.read++
		id := e.place.Find(d.MessageID, d.CorrelationID, func(name string) string { return e.cfg.Header(d, name) }, d.Body)
		if id == "" {
			e.nameless++
			continue
		}
		seq := sequence(e.cfg.Run, id)
		if seq < 0 || seq >= e.cfg.Span() { // few others' ids look like ours, and would take much memory
			e.strange++
			continue
		}
		e.known++
		if d.MessageID == "" {
			e.unnamed++
		}
		if len(e.keys) < maxKeys && !slices.Contains(e.keys, d.RoutingKey) {
			e.keys = append(e.keys, d.RoutingKey)
		}
		e.effects.add(seq, d.MessageID)
		rows = append(rows, Row{seq, d.ReceivedAt})
	}
	return rows
}

// maxKeys is how many routing keys are named.
const maxKeys = 5

// Audit implements Done.
func (e *Events) Audit(_ context.Context, truth *ledger.Truth) error {
	e.effects.each(func(seq, n int64) { truth.Effects(seq, n, 0) })
	if e.known == 0 {
		truth.Silent(fmt.Sprintf("exchange %q has told of no message of this run", e.cfg.From.Exchange))
	}
	if e.unread != nil {
		return fmt.Errorf("events of exchange %q: %w", e.cfg.From.Exchange, e.unread)
	}
	return nil
}

// Report implements Done.
func (e *Events) Report(o *part.Outcome, _ *result.Result, f *verdict.Findings) {
	from := &e.cfg.From
	switch {
	case e.read == 0:
		f.Warn("no-events", "exchange %q published nothing with the routing key %q: name in service.done.event what the service publishes when it has handled a message",
			from.Exchange, from.RoutingKey)
	case e.known == 0:
		f.Warn("no-known-id", "%d events came from exchange %q, and none has an id that this run has sent at %s: say in service.done.event.id where the message id stands",
			e.read, from.Exchange, from.ID)
	case e.nameless > 0:
		f.Warn("events-without-id", "%d of %d events of exchange %q have nothing at %s, so nobody knows which messages they are about", e.nameless, e.read, from.Exchange, from.ID)
	}
	if e.known > 0 && e.strange > 0 {
		f.Warn("foreign-events", "%d of %d events of exchange %q are about messages that this run did not send; a narrower service.done.event.routing_key may leave them out",
			e.strange, e.read, from.Exchange)
	}
	if e.unnamed > 0 {
		f.Warn("events-unnamed", "%d events of exchange %q have no message_id, so whether they came twice or their messages took effect twice is not known", e.unnamed, from.Exchange)
	}
	if o.Account.DuplicateEffects > 0 && len(e.keys) > 1 {
		f.Warn("event-kinds", "messages have events with the routing keys %s, and each counts as an effect: name in service.done.event.routing_key one that every message has once",
			strings.Join(e.keys, ", "))
	}
}
