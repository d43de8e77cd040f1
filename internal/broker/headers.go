package broker

import (
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/envelope"
)

// Names of what a message carries beside the headers of package envelope, at brokers whose messages have headers and no properties. All values are texts.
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
	// HeaderDiedAt is when a driver that parks messages itself first parked this one, in microseconds since the Unix epoch.
	HeaderDiedAt = "x-died-at"
)

// WriteHeaders gives w all that a message has beside its route and its body. Its baggage is that of a HeaderReader, and comes first: what the message
// has itself is in its place.
func (m *Message) WriteHeaders(w envelope.HeaderWriter) {
	for key, value := range unpacked(m.Baggage) {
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
	if own := m.Own; own != nil {
		text(headerContentEncoding, own.ContentEncoding)
		text(headerReplyTo, own.ReplyTo)
		text(headerAppID, own.AppID)
		for _, one := range own.Headers {
			w.Text(one.Key, one.Value)
		}
	}
}

// FindID returns the id of a stored message at a broker whose messages have headers and no properties. A nil place is that of spillway's own messages.
func FindID(place *envelope.IDPlace, header func(name string) string, body []byte) string {
	if place == nil {
		return header(HeaderMessageID)
	}
	return place.Find(header(HeaderMessageID), header(headerCorrelationID), header, body)
}

// HeaderReader reads the headers of a delivery, one by one in any order. The zero value is ready to use.
type HeaderReader struct {
	known  envelope.HeaderReader
	others []string // packed
}

// Read takes one header.
func (r *HeaderReader) Read(d *Delivery, key, value string) {
	if !d.readProperty(key, value) && !r.known.Parse(key, value) {
		r.others = append(r.others, packed(key, value))
	}
}

// Finish gives the delivery what was read and is no property of it.
func (r *HeaderReader) Finish(d *Delivery) {
	slices.Sort(r.others)
	d.Headers, d.Baggage = r.known.Headers(), strings.Join(r.others, "")
}

// packed returns a header as a line of a delivery's baggage, in which both can be anything.
func packed(key, value string) string { return strconv.Quote(key) + " " + strconv.Quote(value) + "\n" }

// unpacked gives the headers in a text that packed has written.
func unpacked(baggage string) iter.Seq2[string, string] {
	return func(yield func(key, value string) bool) {
		for line := range strings.Lines(baggage) {
			first, err := strconv.QuotedPrefix(line)
			if err != nil {
				return // it is not ours
			}
			key, _ := strconv.Unquote(first)
			value, _ := strconv.Unquote(strings.TrimSpace(line[len(first):]))
			if !yield(key, value) {
				return
			}
		}
	}
}

// HeaderIn returns a header from the baggage of a HeaderReader: one that is not spillway's; "" for none.
func HeaderIn(baggage, name string) string {
	for key, value := range unpacked(baggage) {
		if key == name {
			return value
		}
	}
	return ""
}

// readProperty takes a header that WriteHeaders has made of a property, and reports whether it was one.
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
