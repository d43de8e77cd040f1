package publish

import (
	"math/rand/v2"
	"strconv"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/loadgen/random"
)

// Kinds of deliberately invalid messages.
const (
	BadJSON       = "bad-json"
	MissingField  = "missing-field"
	UnknownSchema = "unknown-schema"
	EmptyID       = "empty-id"
	OutOfRange    = "out-of-range"  // an order for more units than the database's constraint allows
	NULCharacter  = "nul-character" // only for Templates: a text ends in \u0000, which PostgreSQL refuses
)

// Bad makes a fraction of the messages invalid in one way. Kind is one of the kinds above, such as
// BadJSON, and Share is the fraction, from 0 to 1.
type Bad struct {
	Kind  string
	Share float64
	Field []string // path of the field to corrupt in a user's body; see envelope.FindField
}

// Factory builds the messages of a run, which are events about orders. An order is for CountMin to
// CountMax units of one SKU (product).
//
// A message is a pure function of the seed, sequence number and due time. A republished message is
// identical except for its send time, so an in-flight message's body need not be kept in memory.
// New fields must preserve this: no clock, no counter, no shared random source. A Factory is safe
// for concurrent use.
type Factory struct {
	Base     *event.Clock // the run's clock; all times are offsets on it
	Run      string       // run id
	Instance int          // index of this generator instance
	Seed     uint64
	Exchange string
	Size     random.Size // body bytes
	Keys     random.Keys // distribution of SKU numbers
	CountMin int
	CountMax int
	Bad      []Bad

	Versions int     // events per order; values below 2 mean 1
	Open     int     // number of orders whose events are interleaved, if Versions is above 1
	Reorder  bool    // swap the last two events of each order
	Schemas  Schemas // shares of the later schema versions
	// Key returns the routing key for an event type and a message's key. If nil, the routing key is the
	// event type.
	Key func(event, order string) string
	// HasHotKey reports whether a message has the key envelope.HotKey, in place of its order's id. It may be nil.
	HasHotKey func(seq int64) bool
	// Traced is the trace sampling interval: one message in every Traced is marked as sampled in
	// its traceparent header. With 0, a Factory marks all messages, and Templates adds no such
	// header.
	Traced int64

	// SpoilsOrders applies Bad to whole orders, so that no valid event follows an invalid one that it may need. The
	// first orders are not drawn: for each kind and version, one of them is invalid from that version on.
	SpoilsOrders bool

	// Compact writes bodies that hold only the SKU and the count, and so can be as small as 12 bytes. It excludes Bad,
	// Versions and Schemas.
	Compact bool

	// Classes are the kinds of message, and ClassOf returns the index of a message's. Both may be nil.
	Classes []Class
	ClassOf func(seq int64) int
	// KeySuffix returns the words that follow the event type and a dot in a message's routing key. It replaces Key, and
	// may be nil.
	KeySuffix func(seq int64) string
}

// Class is a kind of message.
type Class struct {
	Name        string // the value of {{class}} in Templates
	Priority    uint8
	HasPriority bool // Priority is published, also if it is 0
}

// class returns the class of a message, or the zero value.
func (f *Factory) class(seq int64) Class {
	if f.ClassOf == nil {
		return Class{}
	}
	return f.Classes[f.ClassOf(seq)]
}

// Priority returns the priority of a message, and whether it has one.
func (f *Factory) Priority(seq int64) (level uint8, isSet bool) {
	class := f.class(seq)
	return class.Priority, class.HasPriority
}

// outOfRangeCount violates a constraint of the table in which the built-in workers log their
// effects, but fits the column's type.
const outOfRangeCount = 2_000_000

// producerName is the value of the envelope's producer field and header.
const producerName = "spillway-loadgen"

// draws are the random choices of one message.
type draws struct {
	sku   int
	count int
	bad   *Bad // notBad for a valid message
}

func (f *Factory) draw(seq int64) draws {
	var source rand.PCG // on the stack: this is the hot path
	source.Seed(f.Seed, uint64(seq))

	d := draws{
		sku:   f.Keys.Index(f.Seed, seq),
		count: f.CountMin + int(source.Uint64()%uint64(f.CountMax-f.CountMin+1)), // the modulo bias is negligible for a range below 2^20
		bad:   pickBad(f.Bad, float64(source.Uint64()>>11)/(1<<53)),
	}

	if f.SpoilsOrders {
		d.bad = f.badByOrder(seq)
	}
	return d
}

// badOrderStream separates the choice of invalid orders from other uses of the seed.
const badOrderStream = 0x6261646f72646572

// badByOrder returns the kind that SpoilsOrders gives a message.
func (f *Factory) badByOrder(seq int64) *Bad {
	order, version := f.aggregate(seq)
	kinds := int64(len(f.Bad))
	if order >= kinds*int64(f.Versions) {
		return pickBad(f.Bad, random.Chance(f.Seed^badOrderStream, uint64(order)))
	}
	kind := &f.Bad[order%kinds]
	if firstInvalid := 1 + order/kinds; kind.Share == 0 || version < firstInvalid {
		return &notBad
	}
	return kind
}

// notBad is the Bad of valid messages. It is never modified.
var notBad Bad

func pickBad(kinds []Bad, draw float64) *Bad {
	for i := range kinds {
		if draw < kinds[i].Share {
			return &kinds[i]
		}
		draw -= kinds[i].Share
	}
	return &notBad
}

// BadKind returns the way in which a message is invalid, or "" if it is valid.
func (f *Factory) BadKind(seq int64) string {
	if len(f.Bad) == 0 {
		return ""
	}
	return f.draw(seq).bad.Kind
}

// Order returns the contents of the seq-th order. The order itself is valid even if its message is
// deliberately invalid.
func (f *Factory) Order(seq int64) (sku string, count int) {
	d := f.draw(seq)
	return envelope.SKU(d.sku), d.count
}

// Make builds the message in m, using body as a scratch buffer, and returns the possibly grown
// buffer. sent is the send time.
func (f *Factory) Make(m *broker.Message, body []byte, seq int64, scheduled, sent time.Duration) []byte {
	var order envelope.Order
	d := f.head(m, &order, seq, scheduled, sent)
	if size := f.Size.Bytes(f.Seed, seq); f.Compact {
		m.Body = envelope.AppendCompact(body[:0], d.sku, d.count, size)
	} else {
		m.Body = f.body(&order, body, size, d.bad.Kind)
	}
	return m.Body
}

// Head implements Messages.
func (f *Factory) Head(m *broker.Message, seq int64, scheduled, sent time.Duration) {
	f.head(m, new(envelope.Order), seq, scheduled, sent)
}

// head builds the message without its body, fills in order (which must be empty) for the body, and
// returns the message's random choices. Fields are set individually because a
// literal would be built on the stack and then copied.
func (f *Factory) head(m *broker.Message, order *envelope.Order, seq int64, scheduled, sent time.Duration) draws {
	contentSeq, schema := f.Schemas.versionOf(f.Seed, seq)
	d := f.draw(contentSeq)
	if contentSeq != seq {
		d.bad = f.draw(seq).bad
	}

	due := f.Base.Wall(scheduled)
	uuid := envelope.Identity{Run: f.Run, Instance: f.Instance, Seq: seq}.UUID(due)
	orderNumber, version := f.aggregate(contentSeq)
	ids := idsOf(uuid, f.Traced == 0 || seq%f.Traced == 0, contentSeq, orderNumber, d.sku)
	order.ID, order.Type, order.OccurredAt, order.Producer = ids.message, f.eventType(version), due, producerName
	order.CorrelationID = ids.request
	order.CausationID = ids.command
	order.Aggregate.Type = "order"
	order.Aggregate.ID = ids.order
	order.Aggregate.Version = version
	order.Data.SKU = ids.sku
	order.Data.Count = d.count
	f.Schemas.setFields(order, schema)
	*m = broker.Message{}
	m.Exchange = f.Exchange
	m.Key = ids.order
	if f.HasHotKey != nil && f.HasHotKey(seq) {
		m.Key = envelope.HotKey
	}
	m.RoutingKey = f.routingKey(order.Type, m.Key, seq)
	m.MessageID = ids.message
	m.CorrelationID = ids.request
	m.Type = order.Type
	m.ContentType = "application/json"
	m.Timestamp = due
	m.Priority.Level, m.Priority.IsSet = f.Priority(seq)
	h := &m.Headers
	h.Run = f.Run
	h.Instance = f.Instance
	h.Seq = seq
	h.TraceParent = ids.trace
	h.ScheduledAt, h.SentAt = f.Base.Micros(scheduled), f.Base.Micros(sent)

	if d.bad.Kind == EmptyID {
		m.MessageID = ""
	}
	return d
}

// aggregate returns the number of the order that a message belongs to, and the order's version
// after it. Orders come in groups of f.Open. A group sends event 1 of each of its orders, then
// event 2 of each, and so on. Both results therefore follow from seq alone, without any state.
func (f *Factory) aggregate(seq int64) (order, version int64) {
	if f.Versions < 2 {
		return seq, 1
	}

	open := int64(f.Open)
	group := seq / (open * int64(f.Versions))
	position := seq % (open * int64(f.Versions))
	order = group*open + position%open

	version = 1 + position/open
	if last := int64(f.Versions); f.Reorder && version >= last-1 {
		version = 2*last - 1 - version
	}
	return order, version
}

// Event returns the number of the order that a message belongs to, and its version.
func (f *Factory) Event(seq int64) (order, version int64) { return f.aggregate(seq) }

// eventType returns the event type for a version of an order.
func (f *Factory) eventType(version int64) string {
	switch {
	case version == 1:
		return envelope.TypeOrderCreated
	case version == int64(f.Versions):
		return envelope.TypeOrderCancelled
	default:
		return envelope.TypeOrderChanged
	}
}

func (f *Factory) routingKey(eventType, key string, seq int64) string {
	switch {
	case f.KeySuffix != nil:
		return eventType + "." + f.KeySuffix(seq)
	case f.Key != nil:
		return f.Key(eventType, key)
	default:
		return eventType
	}
}

// ids holds the identifiers of one message. They are slices of one string, to need only one
// allocation. request is the correlation id, and command is the causation id.
type ids struct{ message, trace, request, command, order, sku string }

// idsOf builds the identifiers from a message id, a sequence number, and the order and SKU numbers.
func idsOf(id envelope.UUID, traced bool, seq, orderNumber int64, skuNumber int) ids {
	var buf [192]byte // enough for all identifiers with the longest numbers
	joined := id.Append(buf[:0])
	traceStart := len(joined)
	joined = id.Trace().AppendParent(joined, traced)
	requestStart := len(joined)
	joined = strconv.AppendInt(append(joined, "req-"...), seq, 10)
	commandStart := len(joined)
	joined = append(append(joined, "cmd-"...), joined[requestStart+len("req-"):]...)
	orderStart := len(joined)
	joined = strconv.AppendInt(append(joined, envelope.OrderIDPrefix...), orderNumber, 10)
	skuStart := len(joined)
	text := string(envelope.AppendSKU(joined, skuNumber))
	return ids{text[:traceStart], text[traceStart:requestStart], text[requestStart:commandStart], text[commandStart:orderStart], text[orderStart:skuStart], text[skuStart:]}
}

// body writes the JSON, corrupted as specified by bad.
func (f *Factory) body(o *envelope.Order, scratch []byte, size int, bad string) []byte {
	switch bad {
	case MissingField:
		o.Data.SKU = ""
	case UnknownSchema:
		o.SchemaVersion = envelope.SchemaVersion + 98 // far from any known version, like Bad.Spoil does for a user's body
	case OutOfRange:
		o.Data.Count = outOfRangeCount
	}

	scratch = o.AppendJSON(scratch[:0], size)
	if bad == BadJSON {
		scratch[0] = '['
	}
	return scratch
}

// Schemas holds the fractions of messages with schema versions 2 and 3.
type Schemas struct {
	V2, V3 float64
	// Own gives version 3 messages their own event type. Each is then published in addition to the
	// same event in version 2, which counts towards V2, so V2 must be at least V3.
	Own bool
}

// versionOf returns a message's schema version, and the sequence number that determines its
// content: its own, or that of the event that it repeats.
func (s *Schemas) versionOf(seed uint64, seq int64) (contentSeq int64, schema int) {
	switch {
	case s.V2+s.V3 == 0:
		return seq, envelope.SchemaVersion
	case s.Own:
		return s.paired(seed, seq)
	}

	switch draw := schemaDraw(seed, seq); {
	case draw < s.V3:
		return seq, envelope.SchemaVersionV3
	case draw < s.V3+s.V2:
		return seq, envelope.SchemaVersionV2
	default:
		return seq, envelope.SchemaVersion
	}
}

// paired implements versionOf when Own is set. Messages then form pairs that start at an even
// sequence number, whose draw decides whether the pair is one event in versions 2 and 3. The
// messages of other pairs make up the rest of the share V2, or have version 1.
func (s *Schemas) paired(seed uint64, seq int64) (contentSeq int64, schema int) {
	first := seq &^ 1
	if schemaDraw(seed, first) < 2*s.V3 {
		return first, envelope.SchemaVersionV2 + int(seq&1)
	}
	if rest := 1 - 2*s.V3; schemaDraw(^seed, seq)*rest < s.V2-s.V3 {
		return seq, envelope.SchemaVersionV2
	}
	return seq, envelope.SchemaVersion
}

// setFields sets the fields of an order that depend on its schema version.
func (s *Schemas) setFields(o *envelope.Order, schema int) {
	o.SchemaVersion = schema
	if schema == envelope.SchemaVersionV2 {
		o.Data.Priority = 1
	}
	if schema == envelope.SchemaVersionV3 && s.Own {
		o.Type = envelope.TypeOrderCreatedV3
	}
}

// schemaStream separates the sampling of schemas from other uses of the seed.
const schemaStream = 0x736368656d61

func schemaDraw(seed uint64, seq int64) float64 { return random.Chance(seed^schemaStream, uint64(seq)) }
