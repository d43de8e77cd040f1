package broker

import (
	"cmp"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/envelope"
)

// Names of the headers that carry AMQP's message properties on brokers that have only headers. They
// are sent in addition to the headers of package envelope. All values are strings.
const (
	HeaderMessageID       = "message-id"
	headerCorrelationID   = "correlation-id"
	headerType            = "type"
	headerContentType     = "content-type"
	headerTimestamp       = "timestamp"  // seconds since the Unix epoch
	headerExpiration      = "expiration" // milliseconds
	headerContentEncoding = "content-encoding"
	headerReplyTo         = "reply-to"
	headerAppID           = "app-id"
	// HeaderDiedAt is set by drivers that park messages themselves. It is when the message was
	// first parked, in microseconds since the Unix epoch.
	HeaderDiedAt = "x-died-at"
)

// WriteHeaders writes the message's properties and headers to w. m.Baggage, the unknown headers of
// a copied delivery, must come from a HeaderReader. It is written first, so that the message's own
// values override it.
func (m *Message) WriteHeaders(w envelope.HeaderWriter) {
	for key, value := range unpackHeaders(m.Baggage) {
		w.Text(key, value)
	}
	text := func(key, value string) {
		if value != "" {
			w.Text(key, value)
		}
	}
	text(HeaderMessageID, m.MessageID)
	text(headerCorrelationID, m.CorrelationID)
	text(headerType, m.Type)
	text(headerContentType, m.ContentType)
	if !m.Timestamp.IsZero() {
		w.Integer(headerTimestamp, m.Timestamp.Unix())
	}
	if m.Expiration > 0 {
		w.Integer(headerExpiration, max(1, m.Expiration.Milliseconds()))
	}
	m.Headers.Write(w)
	if extras := m.Extras; extras != nil {
		text(headerContentEncoding, extras.ContentEncoding)
		text(headerReplyTo, extras.ReplyTo)
		text(headerAppID, extras.AppID)
		for _, header := range extras.Headers {
			w.Text(header.Key, header.Value)
		}
	}
}

// HeaderSizer is a Driver that knows the size of a message's properties and headers on the wire.
type HeaderSizer interface{ HeaderSize(m *Message) int }

// HeaderSize returns how many bytes the properties and headers add to a message. Unless the driver is a HeaderSizer, that
// is the length of their names and values.
func HeaderSize(d Driver, m *Message) int {
	if sizer, ok := d.(HeaderSizer); ok {
		return sizer.HeaderSize(m)
	}
	var size textSize
	m.WriteHeaders(&size)
	return int(size)
}

// textSize is an envelope.HeaderWriter that counts bytes.
type textSize int

func (s *textSize) Text(key, value string)          { *s += textSize(len(key) + len(value)) }
func (s *textSize) Integer(key string, value int64) { s.Text(key, strconv.FormatInt(value, 10)) }

// Unquoted returns the text of a header value, which a driver Go-quotes if its broker would alter it.
func Unquoted(value string) string {
	if text, err := strconv.Unquote(value); err == nil && strings.HasPrefix(value, `"`) {
		return text
	}
	return value
}

// FindID returns the id of a stored message on a broker that has headers but no properties. place
// is where a user's messages carry their id; nil means spillway's own message format. The fallback is
// HeaderMessageID, which a copy still has if its body was made invalid.
func FindID(place *envelope.IDPlace, header func(name string) string, body []byte) string {
	if place == nil {
		return header(HeaderMessageID)
	}
	id := header(HeaderMessageID)
	return cmp.Or(place.Find(id, header(headerCorrelationID), header, body), id)
}

// HeaderReader parses the headers of a delivery one at a time, in any order. The zero value is
// ready to use.
type HeaderReader struct {
	known   envelope.HeaderReader
	unknown []string // headers that spillway does not define, encoded by packHeader
}

// Read parses one header. If it carries a property, that is set in d at once; other headers wait
// for Finish.
func (r *HeaderReader) Read(d *Delivery, key, value string) {
	if !d.readProperty(key, value) && !r.known.Parse(key, value) {
		r.unknown = append(r.unknown, packHeader(key, value))
	}
}

// Finish sets d.Headers and d.Baggage from the headers that were not properties.
func (r *HeaderReader) Finish(d *Delivery) {
	slices.Sort(r.unknown)
	d.Headers, d.Baggage = r.known.Headers(), strings.Join(r.unknown, "")
}

// packHeader encodes a header as one line of a delivery's baggage. Key and value are quoted, so
// they may contain any bytes.
func packHeader(key, value string) string {
	return strconv.Quote(key) + " " + strconv.Quote(value) + "\n"
}

// unpackHeaders iterates over the headers that packHeader encoded.
func unpackHeaders(baggage string) iter.Seq2[string, string] {
	return func(yield func(key, value string) bool) {
		for line := range strings.Lines(baggage) {
			quotedKey, err := strconv.QuotedPrefix(line)
			if err != nil {
				return // not written by packHeader
			}
			key, _ := strconv.Unquote(quotedKey)
			value, _ := strconv.Unquote(strings.TrimSpace(line[len(quotedKey):]))
			if !yield(key, value) {
				return
			}
		}
	}
}

// BaggageHeader returns the value of a header in a Delivery.Baggage that a HeaderReader built, or "" if
// it is absent. The baggage holds only the headers that spillway does not define.
func BaggageHeader(baggage, name string) string {
	for key, value := range unpackHeaders(baggage) {
		if key == name {
			return value
		}
	}
	return ""
}

// readProperty sets the property that a header carries, and reports whether the header is one that
// carries a property.
func (d *Delivery) readProperty(key, value string) bool {
	switch key {
	case HeaderMessageID:
		d.MessageID = value
	case headerCorrelationID:
		d.CorrelationID = value
	case headerType:
		d.Type = value
	case headerContentType:
		d.ContentType = value
	case headerTimestamp:
		if seconds, err := strconv.ParseInt(value, 10, 64); err == nil {
			d.Timestamp = time.Unix(seconds, 0)
		}
	case headerExpiration:
		if ms, err := strconv.ParseInt(value, 10, 32); err == nil {
			d.Expiration = time.Duration(ms) * time.Millisecond
		}
	default:
		return false
	}
	return true
}
