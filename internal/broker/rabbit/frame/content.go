package frame

import (
	"strconv"
	"strings"
	"time"
)

// Route holds the arguments of basic.deliver, basic.get-ok or basic.return.
type Route struct {
	Tag         uint64 // deliveries only
	Redelivered bool   // deliveries only
	Code        int    // reply code of a return
	Text        string // reply text of a return
	Exchange    string
	RoutingKey  string
}

// Read parses a Deliver, GetOk or Return frame. It reuses unchanged strings, so a stream of messages
// shares one copy of them.
func (rt *Route) Read(f *Frame) error {
	r := reader{rest: f.View()[4:]} // aliases the payload, so store strings only with cloneIfChanged
	if f.Kind() == Return {
		rt.Tag, rt.Redelivered, rt.Code = 0, false, int(r.uint(2))
		cloneIfChanged(&rt.Text, r.shortString())
	} else {
		if f.Kind() == Deliver {
			r.shortString() // consumer tag; there is only one consumer
		}
		rt.Tag, rt.Redelivered, rt.Code, rt.Text = r.uint(8), r.octet()&1 != 0, 0, ""
	}
	cloneIfChanged(&rt.Exchange, r.shortString())
	cloneIfChanged(&rt.RoutingKey, r.shortString())
	return r.err
}

// cloneIfChanged stores a copy of s in last, unless they are already equal.
func cloneIfChanged(last *string, s string) {
	if *last != s {
		*last = strings.Clone(s)
	}
}

// Header is a parsed content header: the frame between a message's method and its body, which
// carries the properties and message headers. Its strings are substrings of Raw.
type Header struct {
	BodySize      uint64 // in bytes
	ContentType   string
	Persistent    bool // delivery mode 2
	CorrelationID string
	MessageID     string
	Type          string
	Timestamp     time.Time     // zero when absent
	Expiration    time.Duration // 0 when absent or not a number
	Raw           string        // the entire payload, for BaggageOf

	expirationAt, expirationEnd int // offsets of its digits in Raw

	passthrough Baggage // AMQP properties and headers kept for republishing; not OpenTelemetry baggage
}

// Priority returns the message's priority, and whether it has one.
func (h *Header) Priority() (level byte, isSet bool) {
	return h.passthrough.Priority, h.passthrough.HasPriority
}

// Read parses the payload of a content header into a zero Header, and passes the message headers to
// sink.
func (h *Header) Read(raw string, sink Sink) error {
	h.Raw = raw
	r := reader{rest: raw}
	r.take(2 + 2) // class, and the unused field "weight"
	h.BodySize = r.uint(8)
	flags := uint16(r.uint(2))
	if flags&1 != 0 {
		return malformed("more property flags than there are properties")
	}
	has := func(bit uint16) bool { return flags&bit != 0 }
	text := func(bit uint16) string {
		if has(bit) {
			return r.shortString()
		}
		return ""
	}
	h.ContentType = text(hasContentType)
	h.passthrough.ContentEncoding = text(hasContentEncoding)
	if has(hasHeaders) {
		if h.passthrough.Fields = r.longString(); r.err == nil {
			if err := eachField(h.passthrough.Fields, sink); err != nil {
				return err
			}
		}
	}
	if has(hasDeliveryMode) {
		h.Persistent = r.octet() == 2
	}
	if has(hasPriority) {
		h.passthrough.Priority = r.octet()
		h.passthrough.HasPriority = true
	}
	h.CorrelationID = text(hasCorrelationID)
	h.passthrough.ReplyTo = text(hasReplyTo)
	expiration := text(hasExpiration)
	h.Expiration, h.expirationEnd = milliseconds(expiration), len(raw)-len(r.rest)
	h.expirationAt = h.expirationEnd - len(expiration)
	h.MessageID = text(hasMessageID)
	if has(hasTimestamp) {
		h.Timestamp = time.Unix(int64(r.uint(8)), 0)
	}
	h.Type = text(hasType)
	text(hasUserID)
	h.passthrough.AppID = text(hasAppID)
	return r.err
}

// HeaderNames returns the names of the message's headers. Read must have succeeded.
func (h *Header) HeaderNames() (names []string) {
	for r := (reader{rest: h.passthrough.Fields}); len(r.rest) > 0 && r.err == nil; {
		name := r.shortString()
		r.field(name, skipValues{})
		names = append(names, name)
	}
	return names
}

// skipValues implements Sink.
type skipValues struct{}

func (skipValues) Text(string, string)   {}
func (skipValues) Integer(string, int64) {}

// ExpirationIn returns the digits of the expiration as a part of payload, from which h was read.
func (h *Header) ExpirationIn(payload []byte) []byte { return payload[h.expirationAt:h.expirationEnd] }

func milliseconds(text string) time.Duration {
	if text == "" {
		return 0
	}
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0 // RabbitMQ would reject this TTL
	}
	return time.Duration(n) * time.Millisecond
}
