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

// Ways in which a message can be bad on purpose.
const (
	BadJSON       = "bad-json"
	MissingField  = "missing-field"
	UnknownSchema = "unknown-schema"
	EmptyID       = "empty-id"
	OutOfRange    = "out-of-range" // more units than the database's constraint allows
)

// Bad makes a share of the messages bad in one way.
type Bad struct {
	Kind  string
	Share float64
	Field []string // of a body that is the user's: which one lacks, or has an unknown version or a number out of range; see envelope.FindField
}

// Factory makes the messages of a run. A message is a pure function of seed, sequence and due instant: publishing it
// again makes the very same one, but for the time of sending, so an unsettled message costs no memory for its body. A new
// field must keep to that: no clock, no counter, no shared random source. It is safe for concurrent use.
type Factory struct {
	Base     *event.Clock
	Run      string
	Instance int
	Seed     uint64
	Exchange string
	Size     random.Size // body bytes
	Keys     random.Keys // over the numbers of SKUs
	CountMin int
	CountMax int
	Bad      []Bad

	Versions int     // events about one order; below 2 is one
	Open     int     // orders under way at once, where there are several
	Reorder  bool    // the last two events of each order change places
	Schemas  Schemas // beside the first
	// Key returns the routing key of an event of a type about an order; nil is the type.
	Key func(event, order string) string
	// Traced says that the trace of one message in so many is recorded, which its header tells whoever handles it; 0 says so of each.
	Traced int64

	// SKUs are the names that Order returns for Keys. Messages do not use them.
	//
	// Deprecated: Leave it nil, and SKUs are named by their numbers.
	SKUs []string
}

// outOfRangeCount is above the limit of the inbox's effect log, and within what its column holds.
const outOfRangeCount = 2_000_000

// producerName is what the envelope's producer field and header say.
const producerName = "spillway-loadgen"

// draws are the random choices of one message.
type draws struct {
	sku   int
	count int
	bad   *Bad // a zero Bad is a good message
}

func (f *Factory) draw(seq int64) draws {
	var source rand.PCG // on the stack: this is the hot path
	source.Seed(f.Seed, uint64(seq))
	return draws{
		sku:   f.Keys.Index(f.Seed, seq),
		count: f.CountMin + int(source.Uint64()%uint64(f.CountMax-f.CountMin+1)), // the bias of a range below 2^20 cannot be seen
		bad:   pickBad(f.Bad, float64(source.Uint64()>>11)/(1<<53)),
	}
}

// good is how good messages are bad. It is never written to.
var good Bad

func pickBad(kinds []Bad, at float64) *Bad {
	for i := range kinds {
		if at < kinds[i].Share {
			return &kinds[i]
		}
		at -= kinds[i].Share
	}
	return &good
}

// BadKind returns how the message is spoilt, "" for a good one.
func (f *Factory) BadKind(seq int64) string {
	if len(f.Bad) == 0 {
		return ""
	}
	return f.draw(seq).bad.Kind
}

// Order returns what the seq-th order asks for, whatever became of its message on purpose: the business row is good even
// where the event about it is spoilt.
func (f *Factory) Order(seq int64) (sku string, count int) {
	d := f.draw(seq)
	if f.SKUs != nil {
		return f.SKUs[d.sku], d.count
	}
	return envelope.SKU(d.sku), d.count
}

// Make writes the message into m, using body as scratch, and returns the grown scratch. sent is when it is first written.
func (f *Factory) Make(m *broker.Message, body []byte, seq int64, scheduled, sent time.Duration) []byte {
	var order envelope.Order
	bad := f.head(m, &order, seq, scheduled, sent)
	m.Body = f.body(&order, body, f.Size.Bytes(f.Seed, seq), bad)
	return m.Body
}

// Head implements Messages.
func (f *Factory) Head(m *broker.Message, seq int64, scheduled, sent time.Duration) {
	f.head(m, new(envelope.Order), seq, scheduled, sent)
}

// head writes the message without its body, and fills an empty order for the body. It returns how the message is bad. Fields are set one
// by one, since a literal is built on the stack and then copied.
func (f *Factory) head(m *broker.Message, order *envelope.Order, seq int64, scheduled, sent time.Duration) (bad string) {
	content, schema := f.Schemas.of(f.Seed, seq)
	d := f.draw(content)
	if content != seq {
		d.bad = f.draw(seq).bad
	}
	due := f.Base.Wall(scheduled)
	uuid := envelope.Identity{Run: f.Run, Instance: f.Instance, Seq: seq}.UUID(due)
	about, version := f.aggregate(content)
	ids := idsOf(uuid, f.Traced == 0 || seq%f.Traced == 0, content, about, d.sku)
	order.ID, order.Type, order.OccurredAt, order.Producer = ids.message, f.eventType(version), due, producerName
	order.CorrelationID, order.CausationID = ids.request, ids.command
	order.Aggregate.Type, order.Aggregate.ID, order.Aggregate.Version = "order", ids.order, version
	order.Data.SKU, order.Data.Count = ids.sku, d.count
	f.Schemas.put(order, schema)
	*m = broker.Message{}
	m.Exchange, m.RoutingKey, m.Key = f.Exchange, f.key(order), ids.order
	m.MessageID, m.CorrelationID, m.Type, m.ContentType, m.Timestamp = ids.message, ids.request, order.Type, "application/json", due
	h := &m.Headers
	h.Run, h.Instance, h.Seq, h.TraceParent = f.Run, f.Instance, seq, ids.trace
	h.ScheduledAt, h.SentAt = f.Base.Micros(scheduled), f.Base.Micros(sent)
	if d.bad.Kind == EmptyID {
		m.MessageID = ""
	}
	return d.bad.Kind
}

// aggregate returns the number of the order that a message is about, and the version that the order has with it. Orders come in groups of Open: first
// the first event of each, then the second of each, so what a message says needs no memory of the others.
func (f *Factory) aggregate(seq int64) (order, version int64) {
	if f.Versions < 2 {
		return seq, 1
	}
	open := int64(f.Open)
	group, place := seq/(open*int64(f.Versions)), seq%(open*int64(f.Versions))
	order, version = group*open+place%open, 1+place/open
	if last := int64(f.Versions); f.Reorder && version >= last-1 {
		version = 2*last - 1 - version
	}
	return order, version
}

// Event returns the number of the order that a message is about, and its version.
func (f *Factory) Event(seq int64) (order, version int64) { return f.aggregate(seq) }

// eventType names what happens to an order with a version.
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

func (f *Factory) key(o *envelope.Order) string {
	if f.Key == nil {
		return o.Type
	}
	return f.Key(o.Type, o.Aggregate.ID)
}

// ids are those of one message. They are parts of one text, which is one allocation.
type ids struct{ message, trace, request, command, order, sku string }

// idsOf returns those that go with a message id, a sequence and the numbers of its order and article.
func idsOf(id envelope.UUID, traced bool, seq, about int64, article int) ids {
	var room [192]byte // for all of them, with the longest numbers
	all := id.Append(room[:0])
	trace := len(all)
	all = id.Trace().AppendParent(all, traced)
	request := len(all)
	all = strconv.AppendInt(append(all, "req-"...), seq, 10)
	command := len(all)
	all = append(append(all, "cmd-"...), all[request+len("req-"):]...)
	order := len(all)
	all = strconv.AppendInt(append(all, "order-"...), about, 10)
	sku := len(all)
	text := string(envelope.AppendSKU(all, article))
	return ids{text[:trace], text[trace:request], text[request:command], text[command:order], text[order:sku], text[sku:]}
}

// body writes the JSON, spoilt as asked.
func (f *Factory) body(o *envelope.Order, scratch []byte, size int, bad string) []byte {
	switch bad {
	case MissingField:
		o.Data.SKU = ""
	case UnknownSchema:
		o.SchemaVersion = envelope.SchemaVersion + 98 // as far from all that is known as a version of the user's own, see Bad.Spoil
	case OutOfRange:
		o.Data.Count = outOfRangeCount
	}
	scratch = o.AppendJSON(scratch[:0], size)
	if bad == BadJSON {
		scratch[0] = '['
	}
	return scratch
}

// Schemas are the shares of messages whose body has a later schema than the first.
type Schemas struct {
	V2, V3 float64
	// Own publishes the third schema under a type of its own, and beside the same event in the second: V2 is at least V3 then.
	Own bool
}

// of returns the schema of a message, and the sequence that its content is drawn by: its own, or that of the event that it repeats.
func (s *Schemas) of(seed uint64, seq int64) (content int64, schema int) {
	switch {
	case s.V2+s.V3 == 0:
		return seq, envelope.SchemaVersion
	case s.Own:
		return s.paired(seed, seq)
	}
	switch at := schemaDraw(seed, seq); {
	case at < s.V3:
		return seq, envelope.SchemaVersionV3
	case at < s.V3+s.V2:
		return seq, envelope.SchemaVersionV2
	default:
		return seq, envelope.SchemaVersion
	}
}

// paired is of where the third schema repeats the event before it. Both are drawn by the even one of the pair.
func (s *Schemas) paired(seed uint64, seq int64) (content int64, schema int) {
	first := seq &^ 1
	if schemaDraw(seed, first) < 2*s.V3 {
		return first, envelope.SchemaVersionV2 + int(seq&1)
	}
	if rest := 1 - 2*s.V3; schemaDraw(^seed, seq)*rest < s.V2-s.V3 {
		return seq, envelope.SchemaVersionV2
	}
	return seq, envelope.SchemaVersion
}

// put gives an order the fields that go with a schema.
func (s *Schemas) put(o *envelope.Order, schema int) {
	o.SchemaVersion = schema
	if schema == envelope.SchemaVersionV2 {
		o.Data.Priority = 1
	}
	if schema == envelope.SchemaVersionV3 && s.Own {
		o.Type = envelope.TypeOrderCreatedV3
	}
}

// schemaStream keeps the draws of schemas apart from the others.
const schemaStream = 0x736368656d61

func schemaDraw(seed uint64, seq int64) float64 { return random.Chance(seed^schemaStream, uint64(seq)) }
