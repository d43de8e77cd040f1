package publish

import (
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/loadgen/captured"
	"spillway/loadgen/template"
)

// Templates builds messages for the user's own service. The embedded Factory supplies the order
// number, version and SKU, but all text comes from the user's templates. The message id encodes the
// run and the sequence number, so spillway adds nothing else, except for a trace context if Traced
// is above 0. One in Traced messages is then sampled.
type Templates struct {
	*Factory

	Bodies       []Body             // used round-robin; at least one
	RoutingKey   *template.Template // if nil, captured messages keep their key and others have none
	PartitionKey *template.Template // Kafka's record key, which selects the partition; nil for none
	Properties   []Named            // message properties, named as in profiles (such as reply_to); they override those of captured messages
	Headers      []Named            // names must differ from the headers of captured messages
	TypedHeaders []Named            // the same, with values in JSON
	ID           envelope.IDPlace   // where the id goes in addition to the message id property; an id in the body is left to the body's template

	// These send the same messages in another order, which shows whether a service's result depends on the order.
	Contents []int64 // message i keeps its id, but has the content of message Contents[i]

	// ByVersion has the bodies, keys, properties and headers for each of the Factory's versions, which then replace
	// those above. The other fields of its items are not used. It may be empty.
	ByVersion []Templates
}

// Body is the template of one message body. Of is the head of the captured message that the body
// came from, with its routing key, properties and headers. It is nil if only the body is known.
type Body struct {
	Text *template.Template
	Of   *captured.Head
}

// Named is the template of a property's or header's value, with the name of that property or
// header.
type Named struct {
	Name string
	Text *template.Template
}

// Make implements Messages.
func (t *Templates) Make(m *broker.Message, body []byte, seq int64, scheduled, _ time.Duration) []byte {
	inputs, bad := t.head(m, seq, scheduled)
	text := t.textsOf(inputs.Version).bodyOf(inputs.Seq).Text
	valid := text.Append(body[:0], inputs)

	// One kind of invalid message has a NUL character in one of the body's strings. The strings take turns, so that
	// the service meets it in each.
	var turn int64
	if bad.spoilsTextsInTurn() {
		turn = t.turnOf(inputs.Seq, bad)
	}
	m.Body = bad.spoilOrTruncate(valid, turn) // a message that is not to be invalid stays as it is
	return m.Body
}

// Head implements Messages.
func (t *Templates) Head(m *broker.Message, seq int64, scheduled, _ time.Duration) {
	t.head(m, seq, scheduled)
}

// textsOf returns the templates of a version.
func (t *Templates) textsOf(version int64) *Templates {
	if len(t.ByVersion) == 0 {
		return t
	}
	return &t.ByVersion[version-1]
}

func (t *Templates) bodyOf(seq int64) *Body { return &t.Bodies[seq%int64(len(t.Bodies))] }

// head builds everything but the body. It returns the template inputs, and the way in which the
// body is to be made invalid, if any.
func (t *Templates) head(m *broker.Message, seq int64, scheduled time.Duration) (inputs *template.Message, bad *Bad) {
	due := t.Base.Wall(scheduled)
	uuid := envelope.Identity{Run: t.Run, Instance: t.Instance, Seq: seq}.UUID(due)

	contentSeq := t.contentOf(seq)
	d := t.draw(contentSeq)
	var buf [64]byte
	id := uuid.Append(buf[:0])
	idAndSKU := string(envelope.AppendSKU(id, d.sku)) // one string for both, to need only one allocation
	inputs = &template.Message{Seed: t.Seed, Seq: contentSeq, ID: idAndSKU[:len(id)], Due: due, SKU: idAndSKU[len(id):]}
	inputs.Order, inputs.Version = t.aggregate(contentSeq)
	class := t.class(contentSeq)
	inputs.Class = class.Name

	extras := &broker.Own{}
	*m = broker.Message{
		Exchange: t.Exchange, MessageID: inputs.ID, Timestamp: due, Headers: envelope.Headers{Seq: envelope.NoSeq}, Extras: extras,
		Priority: broker.Priority{Level: class.Priority, IsSet: class.HasPriority},
	}

	texts := t.textsOf(inputs.Version)
	texts.fillHead(m, inputs)

	switch {
	case t.ID.Correlation && d.bad.Kind == EmptyID:
		m.CorrelationID = ""
	case t.ID.Correlation:
		m.CorrelationID = inputs.ID
	case t.ID.Header != "" && d.bad.Kind != EmptyID:
		extras.Headers = append(extras.Headers, broker.Header{Key: t.ID.Header, Value: inputs.ID})
	}

	if t.Traced > 0 && !slices.ContainsFunc(texts.Headers, func(h Named) bool { return h.Name == "traceparent" }) {
		m.Headers.TraceParent = uuid.Trace().Parent(contentSeq%t.Traced == 0)
	}
	return inputs, d.bad
}

// contentOf returns the number of the message whose content a message has.
func (t *Templates) contentOf(seq int64) int64 {
	if seq < int64(len(t.Contents)) {
		return t.Contents[seq]
	}
	return seq
}

// fillHead sets the keys, properties and headers. m.Extras must not be nil.
func (t *Templates) fillHead(m *broker.Message, inputs *template.Message) {
	extras := m.Extras
	if c := t.bodyOf(inputs.Seq).Of; c != nil {
		m.RoutingKey = c.RoutingKey
		m.ContentType = c.ContentType
		m.CorrelationID = c.CorrelationID
		m.Type = c.Type
		*extras = c.Own
		extras.Headers = slices.Clip(extras.Headers) // appends must not modify the shared slice
	}

	if t.RoutingKey != nil {
		m.RoutingKey = t.RoutingKey.Text(inputs)
	}
	if t.PartitionKey != nil {
		m.Key = t.PartitionKey.Text(inputs)
	}

	for _, p := range t.Properties {
		*property(m, p.Name) = p.Text.Text(inputs)
	}

	extras.Headers = t.appendHeaders(extras.Headers, inputs)
}

func (t *Templates) appendHeaders(to []broker.Header, inputs *template.Message) []broker.Header {
	for _, h := range t.Headers {
		to = append(to, broker.Header{Key: h.Name, Value: h.Text.Text(inputs)})
	}
	for _, h := range t.TypedHeaders {
		typed, _ := captured.TypedHeader(h.Name, h.Text.Text(inputs)) // the caller has checked a sample
		to = append(to, typed)
	}
	return to
}

// property returns the field of m for a property's name in profiles. m.Extras must not be nil.
func property(m *broker.Message, name string) *string {
	switch name {
	case "content_type":
		return &m.ContentType
	case "content_encoding":
		return &m.Extras.ContentEncoding
	case "correlation_id":
		return &m.CorrelationID
	case "reply_to":
		return &m.Extras.ReplyTo
	case "type":
		return &m.Type
	case "app_id":
		return &m.Extras.AppID
	default: // profiles allow no other name
		return new(string)
	}
}
