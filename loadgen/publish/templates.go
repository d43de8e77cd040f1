package publish

import (
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/loadgen/captured"
	"spillway/loadgen/template"
)

// Templates makes messages for a service that others wrote. What an order is about is drawn as a Factory does it; all texts are the user's. The
// message id says of which run and sequence a message is, so nothing else of spillway travels with it, but for its trace where somebody records it.
type Templates struct {
	*Factory

	Bodies       []Body             // taken in turn; one at least
	RoutingKey   *template.Template // nil leaves captured messages theirs, and others without one
	PartitionKey *template.Template // by which a broker with partitions keeps the order; nil for none
	Properties   []Named            // by their names in profiles; they come before those of captured messages
	Headers      []Named            // of captured messages none may have the same name
	ID           envelope.IDPlace   // that the id goes to beside its property; a field of the body is the template's
}

// Body is a body to send. Of has the key and properties that were captured with it; nil for none.
type Body struct {
	Text *template.Template
	Of   *captured.Head
}

// Named is a text with a name.
type Named struct {
	Name string
	Text *template.Template
}

// Make implements Messages.
func (t *Templates) Make(m *broker.Message, body []byte, seq int64, scheduled, _ time.Duration) []byte {
	about, bad := t.head(m, seq, scheduled)
	m.Body = bad.in(t.bodyOf(seq).Text.Append(body[:0], about))
	return m.Body
}

// Head implements Messages.
func (t *Templates) Head(m *broker.Message, seq int64, scheduled, _ time.Duration) {
	t.head(m, seq, scheduled)
}

func (t *Templates) bodyOf(seq int64) *Body { return &t.Bodies[seq%int64(len(t.Bodies))] }

// head writes all but the body, and returns what the message is about, and how that is bad.
func (t *Templates) head(m *broker.Message, seq int64, scheduled time.Duration) (about *template.Message, bad *Bad) {
	due := t.Base.Wall(scheduled)
	uuid := envelope.Identity{Run: t.Run, Instance: t.Instance, Seq: seq}.UUID(due)
	d := t.draw(seq)
	var room [64]byte
	id := uuid.Append(room[:0])
	both := string(envelope.AppendSKU(id, d.sku)) // one allocation
	about = &template.Message{Seed: t.Seed, Seq: seq, ID: both[:len(id)], Due: due, SKU: both[len(id):]}
	about.Order, about.Version = t.aggregate(seq)
	own := &broker.Own{}
	*m = broker.Message{
		Exchange: t.Exchange, MessageID: about.ID, Timestamp: due, Headers: envelope.Headers{Seq: envelope.NoSeq}, Own: own,
	}
	if c := t.bodyOf(seq).Of; c != nil {
		m.RoutingKey, m.ContentType, m.CorrelationID, m.Type, *own = c.RoutingKey, c.ContentType, c.CorrelationID, c.Type, c.Own
		own.Headers = slices.Clip(own.Headers) // what is added is this message's alone
	}
	if t.RoutingKey != nil {
		m.RoutingKey = t.RoutingKey.Text(about)
	}
	if t.PartitionKey != nil {
		m.Key = t.PartitionKey.Text(about)
	}
	for _, p := range t.Properties {
		*property(m, p.Name) = p.Text.Text(about)
	}
	for _, h := range t.Headers {
		own.Headers = append(own.Headers, broker.Header{Key: h.Name, Value: h.Text.Text(about)})
	}
	switch {
	case t.ID.Correlation && d.bad.Kind == EmptyID:
		m.CorrelationID = ""
	case t.ID.Correlation:
		m.CorrelationID = about.ID
	case t.ID.Header != "" && d.bad.Kind != EmptyID:
		own.Headers = append(own.Headers, broker.Header{Key: t.ID.Header, Value: about.ID})
	}
	if t.Traced > 0 && !slices.ContainsFunc(t.Headers, func(h Named) bool { return h.Name == "traceparent" }) {
		m.Headers.TraceParent = uuid.Trace().Parent(seq%t.Traced == 0)
	}
	return about, d.bad
}

// property returns where a message, which has an Own, keeps the property that has a name in profiles.
func property(m *broker.Message, name string) *string {
	switch name {
	case "content_type":
		return &m.ContentType
	case "content_encoding":
		return &m.Own.ContentEncoding
	case "correlation_id":
		return &m.CorrelationID
	case "reply_to":
		return &m.Own.ReplyTo
	case "type":
		return &m.Type
	case "app_id":
		return &m.Own.AppID
	default: // profiles have no other
		return new(string)
	}
}
