// Package publishes records the events that a consumer publishes in a drill. It traces each to the messages whose ids
// or business keys it contains; an event that names none is untraced. Package followups judges them.
//
// Invariant: only hashes of an event are kept.
package publishes

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/observe/attribution"
	"spillway/internal/observe/wiretap"
	"spillway/internal/postgres/decoding"
	"spillway/internal/validate/followups"
	"spillway/internal/validate/writes"
)

// Limits of a recorder, which keep it to about 100 MiB. Beyond them, the run's events are not judged.
const (
	maxRecords = 200_000 // messages, and distinct events of each
	maxRoutes  = 100
)

var (
	tooManyRecords = fmt.Sprintf("the drill had more than %d messages and events; lower load.rate", maxRecords)
	tooManyRoutes  = fmt.Sprintf("the service published to more than %d routes; list those that do not matter in service.best_effort", maxRoutes)
)

// Pairing lets a drill compare its events with those of steady-load, the drill without a fault.
type Pairing struct {
	IsSteady bool
	// Steady is what steady-load has published, or nil if that is unknown. That drill sets it.
	Steady *followups.Run
}

// Config configures a Recorder.
type Config struct {
	Names    *attribution.Names
	Order    writes.Order // nil unless the run is a reference run
	Queue    string       // the work queue
	IsExempt func(exchange, key string) bool
	// BrokerFails means that a publish without confirms may be lost at the end of its connection.
	BrokerFails bool
}

// Recorder collects the events of one run. It is safe for concurrent use.
type Recorder struct {
	cfg  Config
	seed maphash.Seed

	mu        sync.Mutex // guards all below
	messages  map[int64]*message
	untraced  map[eventKey]*publish
	replyTo   map[string]bool // the messages' reply queues; an RPC reply is no event
	routes    map[string]bool
	revisited map[string]bool   // tables whose rows a later commit updates or deletes, as a relay does in an outbox
	closedAt  map[int]time.Time // by connection
	records   int
	overflow  string    // which limit was exceeded; "" for none
	stoppedAt time.Time // when the run began to stop the service; zero until then
}

// message is what the service did with one message. Recorder.Run builds Message.Events from events.
type message struct {
	followups.Message
	body       uint32 // hash of the body of its first delivery
	events     map[eventKey]*publish
	deliveries int // from the work queue
}

// eventKey is equal for the repeats of an event.
type eventKey struct {
	route string
	hash  uint64
}

// publish is what became of the publishes of one event.
type publish struct {
	followups.Events // Recorder.Run derives Count and Unconfirmed from the fields below

	sent, nacked int
	isTaken      bool // the broker has confirmed, returned or committed one
	hasID        bool
	id           uint64 // hash
	// firstDelivery and lastDelivery count the deliveries of its message before its first and its last publish.
	firstDelivery, lastDelivery int
	// at, connection and confirming describe the last publish.
	at         time.Time
	connection int
	confirming bool
}

// NewRecorder returns an empty recorder.
func NewRecorder(c Config) *Recorder {
	return &Recorder{
		cfg: c, seed: maphash.MakeSeed(), messages: map[int64]*message{}, untraced: map[eventKey]*publish{}, replyTo: map[string]bool{},
		routes: map[string]bool{}, revisited: map[string]bool{}, closedAt: map[int]time.Time{},
	}
}

// Expect adds a message before it is sent. replyTo is its property of that name, or "".
func (r *Recorder) Expect(seq int64, replyTo string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.messages[seq] != nil || !r.reserveRecord() {
		return
	}
	r.messages[seq] = &message{}
	if replyTo != "" {
		r.replyTo[replyTo] = true
	}
}

// reserveRecord counts a new record, and reports whether the limits allow it.
func (r *Recorder) reserveRecord() bool {
	r.records++
	if r.records > maxRecords {
		r.overflow = tooManyRecords
	}
	return r.overflow == ""
}

// Trace implements wiretap.Config.Trace. The proxy calls it with a message's content, and passes the result to Observe
// as part of the event. Origin.Others lists the sequence numbers that the content names, as in "3 17 ", for namedBy.
func (r *Recorder) Trace(c *envelope.Content) wiretap.Origin {
	plain := *c
	plain.Body, _ = attribution.Decompress(c.Body, attribution.MaxExpanded) // a name beyond the limit leaves the event untraced
	o := wiretap.Origin{Body: uint32(maphash.Bytes(r.seed, plain.Body))}
	named, _ := r.cfg.Names.FindEncoded(plain.Text())
	var others []byte
	for _, seq := range named {
		others = append(strconv.AppendInt(others, seq, 10), ' ')
	}
	o.EventID = strings.Clone(c.MessageID)
	o.Others = string(others)
	return o
}

// Observe implements wiretap.Observer.
func (r *Recorder) Observe(e *wiretap.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.messages[e.Seq]
	switch {
	case r.overflow != "" || len(r.messages) == 0: // what precedes the load follows no message
	case e.Kind == wiretap.Disconnected && r.stoppedAt.IsZero():
		r.closedAt[e.Connection] = e.At
	case e.Kind == wiretap.Delivered && m != nil:
		m.delivered(e, e.Queue == r.cfg.Queue)
	case e.Kind == wiretap.Acked && m != nil && m.Acked.IsZero():
		m.Acked = e.At
	case slices.Contains([]wiretap.Kind{wiretap.Published, wiretap.Confirmed, wiretap.Nacked, wiretap.Returned}, e.Kind):
		r.published(e)
	}
}

func (m *message) delivered(e *wiretap.Event, fromWorkQueue bool) {
	if fromWorkQueue {
		m.deliveries++
	}
	if m.Delivered.IsZero() {
		m.Delivered = e.At
		m.body = e.Body
	} else if fromWorkQueue {
		m.deliveredAgain(e)
	}
	if e.AutoAck && m.Acked.IsZero() {
		m.Acked = e.At
	}
}

// deliveredAgain records what a further delivery from the work queue shows about retries.
func (m *message) deliveredAgain(e *wiretap.Event) {
	// If the service has acked the message and published nothing, a fresh delivery is only a duplicate.
	mayBeRetry := e.Redelivered || len(m.events) > 0 || m.Acked.IsZero()
	if mayBeRetry && m.Committed.IsZero() {
		m.Retried = true
	}
	if e.Redelivered {
		return
	}
	// A fresh delivery shows that a publish with the message's id or body was its retry copy, rather than an event.
	for _, p := range m.events {
		if p.SameID || p.SameBody {
			p.CameBack = true
		}
	}
}

// published records a publish, or the broker's response to one.
func (r *Recorder) published(e *wiretap.Event) {
	if r.replyTo[e.RoutingKey] || r.cfg.IsExempt(e.Exchange, e.RoutingKey) {
		return
	}
	key := eventKey{attribution.RouteName(e.Exchange, e.RoutingKey), maphash.String(r.seed, e.EventID) ^ uint64(e.Body)}
	r.routes[key.route] = true
	if len(r.routes) > maxRoutes {
		r.overflow = tooManyRoutes
	}
	named := r.namedBy(e)
	if len(named) == 0 {
		r.update(r.untraced, key, e)
	}
	for _, seq := range named {
		m := r.messages[seq]
		if m.events == nil {
			m.events = map[eventKey]*publish{}
		}
		p := r.update(m.events, key, e)
		p.Shared = len(named) > 1
		p.SameID = e.Seq == seq
		p.SameBody = e.Body == m.body
		if e.Kind == wiretap.Published {
			p.firstDelivery = cmp.Or(p.firstDelivery, m.deliveries)
			p.lastDelivery = m.deliveries
		}
	}
}

// namedBy returns the run's messages that an event names.
func (r *Recorder) namedBy(e *wiretap.Event) (named []int64) {
	for text := range strings.FieldsSeq(e.Others) {
		if seq, _ := strconv.ParseInt(text, 10, 64); r.messages[seq] != nil { // Trace has written it
			named = append(named, seq)
		}
	}
	return named
}

// update adds a publish or a response to its event, and returns that. For a response to an unknown publish, or beyond
// the limits, it returns a record that is not kept.
func (r *Recorder) update(events map[eventKey]*publish, key eventKey, e *wiretap.Event) *publish {
	p := events[key]
	if p == nil {
		p = &publish{hasID: e.EventID != "", id: maphash.String(r.seed, e.EventID)}
		p.First = e.At
		if e.Kind == wiretap.Published && r.reserveRecord() {
			events[key] = p
		}
	}
	switch e.Kind {
	case wiretap.Published:
		p.sent++
		p.at = e.At
		p.connection = e.Connection
		p.confirming = e.Confirming
		p.isTaken = p.isTaken || e.Transacted
	case wiretap.Nacked:
		p.nacked++
	default: // a confirm, or a return, which only shows that the test has no subscriber
		p.isTaken = true
	}
	return p
}

// Committed records a commit of the service.
func (r *Recorder) Committed(tx *attribution.Transaction) {
	r.mu.Lock()
	defer r.mu.Unlock()
	isFirst := false // this is the first commit of some message, so it revisits nothing
	for _, seq := range tx.Messages() {
		m := r.messages[seq]
		if m == nil {
			continue
		}
		if m.Committed.IsZero() {
			isFirst = true
			m.Committed = time.Now()
			m.Shape = tx.Shape()
		}
		for _, table := range tx.TablesWith(decoding.Insert) {
			if !slices.Contains(m.Inserted, table) {
				m.Inserted = append(m.Inserted, table)
			}
		}
	}
	if isFirst || len(r.revisited) >= writes.MaxTables {
		return
	}
	for _, table := range tx.TablesWith(decoding.Update, decoding.Delete) {
		r.revisited[table] = true
	}
}
