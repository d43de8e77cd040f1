package wiretap

import (
	"cmp"
	"errors"
	"strconv"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/envelope"
)

var errContentOrder = errors.New("the frames of a message are out of order")

// content is a message between its method frame and its last body frame.
type content struct {
	event     Event  // reported when the message is complete
	awaits    byte   // the type of its next frame; 0 between messages
	remaining uint64 // body bytes still to come
	keepsBody bool
	body      []byte
	header    string // the content header, for Config.Identify and Config.Trace
}

func (c *content) begin(e Event) {
	c.event = e
	c.awaits = frame.TypeHeader
}

func (c *channel) contentFrame(in *content, f *frame.Frame) error {
	switch {
	case f.Type != in.awaits:
		return errContentOrder
	case f.Type == frame.TypeHeader:
		if err := c.tracker.readHeader(in, f); err != nil {
			return err
		}
	case uint64(len(f.Payload)) > in.remaining:
		return errContentOrder
	default:
		in.remaining -= uint64(len(f.Payload))
		if in.keepsBody {
			in.body = append(in.body, f.Payload...)
		}
	}
	if in.remaining == 0 {
		c.complete(in)
	}
	return nil
}

// readHeader reads a content header frame, and identifies its message as the audit does: by the id
// where Config.ID says it is, or else by the message_id property. An id in the body is read later,
// when the body is complete.
func (t *tracker) readHeader(in *content, f *frame.Frame) error {
	var h frame.Header
	t.header.text = ""
	if err := h.Read(f.View(), &t.header); err != nil {
		return err
	}
	if in.event.Kind == Published {
		in.event.Persistent = h.Persistent
		in.event.Expiration = h.Expiration
	}
	in.awaits = frame.TypeBody
	in.remaining = h.BodySize
	if t.identify != nil || t.trace != nil {
		in.header = string(f.Payload)
	}
	if t.identify != nil {
		in.keepsBody = true
		if h.BodySize > maxBody {
			return errBodySize
		}
		return nil
	}
	id := h.MessageID
	if t.idPlace.Body == nil {
		id = cmp.Or(t.idPlace.Find(h.MessageID, h.CorrelationID, func(string) string { return t.header.text }, nil), id)
	}
	in.event.Seq = t.sequence(id)
	needsBody := t.idPlace.Body != nil || t.trace != nil
	in.keepsBody = needsBody && h.BodySize <= maxBody
	if t.idPlace.Body != nil && !in.keepsBody && in.event.Seq == envelope.NoSeq {
		return errBodySize
	}
	return nil
}

func (c *channel) complete(in *content) {
	in.awaits = 0
	if c.tracker.trace != nil {
		in.event.Origin = c.tracker.trace(in.whole())
	}
	if in.keepsBody {
		c.tracker.readBody(in)
		in.body = reuse(in.body, maxKeptBodyBytes)
	}
	switch in.event.Kind {
	case Delivered:
		c.delivered(&in.event)
	case Published:
		c.publish(&in.event)
	default:
		c.returned(&in.event)
	}
}

// readBody identifies a complete message, if Config.Identify or Config.ID needs the body for that.
func (t *tracker) readBody(in *content) {
	switch {
	case t.identify != nil:
		in.event.Seq, in.event.Origin = t.identify(in.whole())
	case t.idPlace.Body != nil:
		if id := t.idPlace.Find("", "", nil, in.body); id != "" {
			in.event.Seq = t.sequence(id)
		}
	}
}

// maxKeptBodyBytes is the size up to which a channel keeps its body buffer between messages, in bytes.
const maxKeptBodyBytes = 8 << 10

func (t *tracker) sequence(id string) int64 {
	return envelope.Sequence(t.run, &envelope.Headers{Seq: envelope.NoSeq}, id)
}

// headerSink keeps the text of the message header called name. The text points into the frame, and
// is valid only as long as the frame is.
type headerSink struct{ name, text string }

// Text keeps a string header if it is the wanted one.
func (h *headerSink) Text(key, value string) {
	if key == h.name {
		h.text = value
	}
}

// Integer ignores a numeric header.
func (*headerSink) Integer(string, int64) {}

// whole returns a complete message that has kept its header.
func (c *content) whole() *envelope.Content {
	var h frame.Header
	m := &envelope.Content{Published: c.event.Kind == Published, Exchange: c.event.Exchange, RoutingKey: c.event.RoutingKey, Body: c.body}
	_ = h.Read(c.header, allHeaders{m}) // it was read before
	m.MessageID = h.MessageID
	m.CorrelationID = h.CorrelationID
	m.Persistent = h.Persistent
	m.Type = h.Type
	m.ContentType = h.ContentType
	m.HeaderNames = h.HeaderNames()
	c.header = ""
	return m
}

// allHeaders implements frame.Sink.
type allHeaders struct{ to *envelope.Content }

func (a allHeaders) Text(key, value string) {
	a.to.Headers = append(a.to.Headers, [2]string{key, value})
}

func (a allHeaders) Integer(key string, value int64) { a.Text(key, strconv.FormatInt(value, 10)) }
