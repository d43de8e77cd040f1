package completion

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/effects"
)

// Events implements Done and Counter by consuming the events that the service publishes about its work. They
// collect in a queue owned by the run, so none is lost between polls. Each is acked once it is
// recorded.
//
// An event has two ids. Its subject is the id of the message that it is about. Its own message_id tells a second
// effect (a new id) from the same event published twice.
type Events struct {
	cfg       EventsConfig
	place     envelope.IDPlace
	consumer  broker.Consumer // nil while disconnected
	unreadErr error           // why events may remain in the queue

	effects     eventIDs
	routingKeys []string // up to maxRoutingKeys routing keys of events about this run's messages

	read           int64        // all events
	foreign        int64        // events about messages that this run did not send
	withoutSubject int64        // events that name no message at From.ID
	aboutRun       int64        // events about this run's messages
	withoutEventID atomic.Int64 // those among them without their own message_id
}

// EventsConfig configures Events.
type EventsConfig struct {
	Run          string
	From         profile.DoneEvent
	Queue        string // collects the events
	Driver       broker.Driver
	Header       func(d *broker.Delivery, name string) string // returns a header of a delivery
	Depth        func(ctx context.Context) (int, error)       // returns the depth of Queue
	Span         func() int64                                 // returns a bound above every sequence sent so far
	KeepsRunning bool                                         // the service keeps running after the run, with other traffic
}

// NewEvents returns an Events. It connects on the first poll.
func NewEvents(cfg EventsConfig) *Events {
	place, _ := envelope.ParseIDPlace(cfg.From.ID) // validated with the profile
	return &Events{cfg: cfg, place: place, effects: newEventIDs()}
}

// After the service has exited, quietPolls consecutive polls must be empty, since its last events
// may still be in transit inside the broker. drainTimeout gives a broker that is recovering from a
// fault time to respond.
const (
	eventsName     = "spillway-done"
	eventsPrefetch = 10_000 // more than arrive between two polls
	quietPolls     = 4
	quietInterval  = 50 * time.Millisecond
	drainTimeout   = 30 * time.Second
)

var errNoProgress = fmt.Errorf("no event arrived for %v", drainTimeout)

// Poll implements Done. A message counts as handled when its event arrives.
func (e *Events) Poll(ctx context.Context, last bool) ([]Row, error) {
	if last {
		return e.drain(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, PollTimeout)
	defer cancel()
	if e.consumer == nil {
		c, err := e.cfg.Driver.OpenConsumer(ctx, eventsName, broker.ConsumerOptions{Queue: e.cfg.Queue, Tag: eventsName, Prefetch: eventsPrefetch})
		if err != nil {
			return nil, err
		}
		e.consumer = c
	}
	defer context.AfterFunc(ctx, e.consumer.Abort)() // an ack to a frozen broker would block
	return e.receive(), nil
}

// receive records and acks the events that have arrived, without blocking.
func (e *Events) receive() (rows []Row) {
	tag := uint64(0)
	for {
		select {
		case batch, open := <-e.consumer.Deliveries():
			if !open { // unacked events are redelivered
				e.Close()
				return rows
			}
			rows = e.record(rows, batch)
			tag = batch[len(batch)-1].Tag
		default:
			if tag > 0 {
				_ = e.consumer.Ack(tag, true) // the next poll detects a lost connection
			}
			return rows
		}
	}
}

// drain reads until quietPolls polls in a row have found the queue empty and made no progress. If the service keeps
// running, its other traffic may never end, so new events do not count as progress.
func (e *Events) drain(ctx context.Context) (rows []Row, err error) {
	lastEvent := time.Now()
	for quiet := 0; quiet < quietPolls; {
		readBefore := e.read
		ready := 0
		polled, err := e.Poll(ctx, false)
		rows = append(rows, polled...)
		if err == nil {
			ready, err = e.cfg.Depth(ctx)
		}
		progressed := e.read > readBefore && !e.cfg.KeepsRunning
		if progressed {
			lastEvent = time.Now()
		}
		isEmpty := err == nil && ready <= 0
		if isEmpty && !progressed {
			quiet++
		} else {
			quiet = 0
		}
		if time.Since(lastEvent) > drainTimeout || !broker.Wait(ctx, quietInterval) {
			e.unreadErr = fmt.Errorf("%d events were left unread in their queue: %w", ready, cmp.Or(err, context.Cause(ctx), errNoProgress))
			return rows, e.unreadErr
		}
	}
	return append(rows, e.cancelConsumer(ctx)...), nil
}

// cancelConsumer records the deliveries that are still in transit, and closes the connection.
func (e *Events) cancelConsumer(ctx context.Context) (rows []Row) {
	if e.consumer == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, PollTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, e.consumer.Abort)()
	_ = e.consumer.Cancel() // an error also closes Deliveries
	for batch := range e.consumer.Deliveries() {
		rows = e.record(rows, batch)
	}
	_ = e.consumer.Close(ctx) // all deliveries are recorded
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

// record counts a batch of events, and appends the messages that they refer to.
func (e *Events) record(rows []Row, batch []*broker.Delivery) []Row {
	for _, d := range batch {
		e.read++
		id := e.place.Find(d.MessageID, d.CorrelationID, func(name string) string { return e.cfg.Header(d, name) }, d.Body)
		if id == "" {
			e.withoutSubject++
			continue
		}
		seq := Sequence(e.cfg.Run, id)
		if seq < 0 || seq >= e.cfg.Span() { // a foreign id can parse as a huge sequence
			e.foreign++
			continue
		}
		e.aboutRun++
		if d.MessageID == "" {
			e.withoutEventID.Add(1)
		}
		if len(e.routingKeys) < maxRoutingKeys && !slices.Contains(e.routingKeys, d.RoutingKey) {
			e.routingKeys = append(e.routingKeys, d.RoutingKey)
		}
		e.effects.add(seq, d.MessageID)
		rows = append(rows, Row{Seq: seq, At: d.ReceivedAt, End: result.EndEvent})
	}
	return rows
}

// AllNamed reports whether every event so far had a message_id, which tells a duplicate effect from a
// duplicate event. It is safe for concurrent use.
func (e *Events) AllNamed() bool { return e.withoutEventID.Load() == 0 }

// maxRoutingKeys limits the routing keys that a finding lists.
const maxRoutingKeys = 5

// Audit implements Done.
func (e *Events) Audit(_ context.Context, truth *account.Truth) error {
	for seq := range truth.Span() {
		if n := e.effects.count(seq); n > 0 {
			truth.Effects(seq, int64(n), 0)
		}
	}
	if e.aboutRun == 0 {
		truth.Inconclusive(fmt.Sprintf("exchange %q had no event about any message of this run", e.cfg.From.Exchange))
	}
	if e.unreadErr != nil {
		return fmt.Errorf("events of exchange %q: %w", e.cfg.From.Exchange, e.unreadErr)
	}
	return nil
}

// Count implements Counter. Each further event is a repeat.
func (e *Events) Count(seq int64) effects.Count {
	n := e.effects.count(seq)
	return effects.Count{Effects: n, Repeats: max(0, n-1)}
}

// Doubt implements Counter. The last poll fails if it leaves events unread.
func (*Events) Doubt() result.Finding { return result.Finding{} }

// Report implements Done.
func (e *Events) Report(facts *lifecycle.Facts, _ *result.Result, f *validate.Findings) {
	from := &e.cfg.From
	switch {
	case e.read == 0:
		f.Warn(result.CodeNoEvents, "exchange %q received no event with the routing key %q: set service.done.event to the event that the service publishes after handling a message",
			from.Exchange, from.RoutingKey)
	case e.aboutRun == 0:
		f.Warn(result.CodeNoKnownID, "%d events came from exchange %q, but none has a message id of this run at %s: set service.done.event.id to the location of the message id",
			e.read, from.Exchange, from.ID)
	case e.withoutSubject > 0:
		f.Warn(result.CodeEventsWithoutID, "%d of %d events of exchange %q have no id at %s, so they cannot be matched to messages", e.withoutSubject, e.read, from.Exchange, from.ID)
	}
	if e.aboutRun > 0 && e.foreign > 0 {
		f.Warn(result.CodeForeignEvents, "%d of %d events of exchange %q are about messages that this run did not send",
			e.foreign, e.read, from.Exchange).
			WithFix("a narrower service.done.event.routing_key may exclude them")
	}
	if !e.AllNamed() {
		f.Warn(result.CodeEventsUnnamed, "%d events of exchange %q have no message_id, so a duplicate event cannot be distinguished from a duplicate effect", e.withoutEventID.Load(), from.Exchange)
	}
	if facts.Account.DuplicateEffects > 0 && len(e.routingKeys) > 1 {
		f.Warn(result.CodeEventKinds, "messages have events with the routing keys %s, and each counts as an effect: set service.done.event.routing_key to one that occurs once per message",
			strings.Join(e.routingKeys, ", "))
	}
}

// eventIDs counts the distinct events about each message, by event id. It uses eight bytes per
// message, and more only for messages with several events.
type eventIDs struct {
	seed  maphash.Seed
	first []uint64           // hash of the first event's id, by sequence
	more  map[int64][]uint64 // hashes of further events
}

// Two values of eventIDs.first are no hashes. Every hash has hashBit set, so that it differs from both.
const (
	noEvent   = 0
	noEventID = 1 // an event without an id
	hashBit   = 2
)

func newEventIDs() eventIDs { return eventIDs{seed: maphash.MakeSeed(), more: map[int64][]uint64{}} }

// add records an event. A duplicate is ignored, and an event without an id counts only if the
// message has no other.
func (e *eventIDs) add(seq int64, event string) {
	id := uint64(noEventID)
	if event != "" {
		id = maphash.String(e.seed, event) | hashBit
	}
	if missing := int(seq) + 1 - len(e.first); missing > 0 {
		e.first = append(e.first, make([]uint64, missing)...)
	}
	switch first := &e.first[seq]; {
	case *first == noEvent, *first == noEventID:
		*first = id
	case id == noEventID: // it may repeat any of the others
	case id == *first, slices.Contains(e.more[seq], id): // a duplicate
	default:
		e.more[seq] = append(e.more[seq], id)
	}
}

// count returns the number of events about a message.
func (e *eventIDs) count(seq int64) int {
	if seq >= int64(len(e.first)) || e.first[seq] == noEvent {
		return 0
	}
	return 1 + len(e.more[seq])
}
