package frame

import (
	"encoding/binary"
	"strconv"
	"time"
)

// persistent is the delivery mode of a message that survives a broker restart.
const persistent = 2

// mandatory is the flag of basic.publish that asks for a basic.return if the message reaches no
// queue.
const mandatory = 1

// Bits of a content header's property flags. Each says that a property is present; the properties
// follow the flags in this order.
const (
	hasContentType     = 1 << 15
	hasContentEncoding = 1 << 14
	hasHeaders         = 1 << 13
	hasDeliveryMode    = 1 << 12
	hasPriority        = 1 << 11
	hasCorrelationID   = 1 << 10
	hasReplyTo         = 1 << 9
	hasExpiration      = 1 << 8
	hasMessageID       = 1 << 7
	hasTimestamp       = 1 << 6
	hasType            = 1 << 5
	hasUserID          = 1 << 4
	hasAppID           = 1 << 3
)

// Publish is one message to encode. It is always mandatory and, unless Raw specifies otherwise,
// persistent. Empty properties are omitted.
type Publish struct {
	Exchange      string
	RoutingKey    string
	ContentType   string
	CorrelationID string
	MessageID     string
	Type          string
	Timestamp     time.Time     // whole seconds on the wire; zero is left out
	Expiration    time.Duration // whole milliseconds on the wire, at least one; 0 is left out
	Headers       func(*Fields) // writes the headers; nil for none
	Baggage       Baggage       // properties and headers that a copy keeps from its original
	Raw           string        // a complete content header that replaces the properties above; "" for none
	Body          []byte

	fields Fields // header encoder; a field, because a local would escape to the heap
}

// AppendPublish appends the frames of one message: method, content header, and body frames of at
// most maxFrame bytes. Names and ids longer than the 255 bytes of a short string are truncated.
func AppendPublish(dst []byte, channel uint16, maxFrame int, p *Publish) []byte {
	dst, start := beginFrame(dst, TypeMethod, channel)
	dst = appendMethod(dst, methodPublish)
	dst = append(dst, 0, 0) // reserved
	dst = appendShort(dst, p.Exchange)
	dst = appendShort(dst, p.RoutingKey)
	dst = endFrame(append(dst, mandatory), start)

	dst, start = beginFrame(dst, TypeHeader, channel)
	dst = binary.BigEndian.AppendUint16(dst, classBasic)
	dst = append(dst, 0, 0) // "weight", an unused field
	dst = binary.BigEndian.AppendUint64(dst, uint64(len(p.Body)))
	dst = endFrame(p.appendProperties(dst), start)
	return appendBody(dst, channel, maxFrame, p.Body)
}

func appendBody(dst []byte, channel uint16, maxFrame int, body []byte) []byte {
	for maxPart := maxFrame - Overhead; len(body) > 0; {
		part := body[:min(maxPart, len(body))]
		body = body[len(part):]
		var start int
		dst, start = beginFrame(dst, TypeBody, channel)
		dst = endFrame(append(dst, part...), start)
	}
	return dst
}

// HeaderSize returns the size of the message's content header frame, in bytes.
func (p *Publish) HeaderSize() int { return Overhead + flagsOffset + len(p.appendProperties(nil)) }

func (p *Publish) appendProperties(dst []byte) []byte {
	if len(p.Raw) > flagsOffset {
		return append(dst, p.Raw[flagsOffset:]...)
	}
	dst = binary.BigEndian.AppendUint16(dst, p.flags())
	dst = appendProperty(dst, p.ContentType)
	dst = appendProperty(dst, p.Baggage.ContentEncoding)
	if p.hasHeaders() {
		dst = p.fields.appendTable(dst, p.writeHeaders)
	}
	dst = append(dst, persistent)
	if p.Baggage.HasPriority {
		dst = append(dst, p.Baggage.Priority)
	}
	dst = appendProperty(dst, p.CorrelationID)
	dst = appendProperty(dst, p.Baggage.ReplyTo)
	if p.Expiration > 0 {
		dst = appendShort(dst, strconv.FormatInt(max(1, p.Expiration.Milliseconds()), 10))
	}
	dst = appendProperty(dst, p.MessageID)
	if !p.Timestamp.IsZero() {
		dst = binary.BigEndian.AppendUint64(dst, uint64(p.Timestamp.Unix()))
	}
	dst = appendProperty(dst, p.Type)
	return appendProperty(dst, p.Baggage.AppID)
}

func (p *Publish) hasHeaders() bool { return p.Headers != nil || p.Baggage.Fields != "" }

func (p *Publish) writeHeaders(f *Fields) {
	if p.Headers != nil {
		p.Headers(f)
	}
	f.dst = append(f.dst, p.Baggage.Fields...)
}

func (p *Publish) flags() uint16 {
	flags := uint16(hasDeliveryMode)
	mark := func(present bool, bit uint16) {
		if present {
			flags |= bit
		}
	}
	mark(p.ContentType != "", hasContentType)
	mark(p.Baggage.ContentEncoding != "", hasContentEncoding)
	mark(p.hasHeaders(), hasHeaders)
	mark(p.Baggage.HasPriority, hasPriority)
	mark(p.CorrelationID != "", hasCorrelationID)
	mark(p.Baggage.ReplyTo != "", hasReplyTo)
	mark(p.Expiration > 0, hasExpiration)
	mark(p.MessageID != "", hasMessageID)
	mark(!p.Timestamp.IsZero(), hasTimestamp)
	mark(p.Type != "", hasType)
	mark(p.Baggage.AppID != "", hasAppID)
	return flags
}

// appendProperty appends a short string unless it is empty.
func appendProperty(dst []byte, s string) []byte {
	if s == "" {
		return dst
	}
	return appendShort(dst, s)
}
