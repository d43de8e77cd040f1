package frame

import (
	"strconv"
	"strings"
	"time"
)

// Route is what basic.deliver and basic.return say of a message.
type Route struct {
	Tag         uint64 // of a delivery
	Redelivered bool   // of a delivery
	Code        int    // why a message was returned
	Text        string // the same in the broker's words
	Exchange    string
	RoutingKey  string
}

// Read reads a Deliver or a Return. It keeps the texts that are the same as before, so a stream of messages holds one copy of them.
func (to *Route) Read(f *Frame) error {
	r := reader{rest: f.View()[4:]} // the payload's own bytes: only keep may store them
	if f.Kind() == Return {
		to.Tag, to.Redelivered, to.Code = 0, false, int(r.uint(2))
		keep(&to.Text, r.short())
	} else {
		r.short() // the consumer's tag: there is one consumer
		to.Tag, to.Redelivered, to.Code, to.Text = r.uint(8), r.octet()&1 != 0, 0, ""
	}
	keep(&to.Exchange, r.short())
	keep(&to.RoutingKey, r.short())
	return r.err
}

// keep stores a copy of a text, unless it is there already.
func keep(last *string, s string) {
	if *last != s {
		*last = strings.Clone(s)
	}
}

// Header is what a content header says. Its strings are parts of Raw.
type Header struct {
	Size          uint64 // of the body, in bytes
	ContentType   string
	CorrelationID string
	MessageID     string
	Type          string
	Timestamp     time.Time     // zero when absent
	Expiration    time.Duration // 0 when absent or not a number
	Raw           string        // all of it, for BaggageOf

	others Baggage
}

// Read reads the payload of a content header into a zero Header, and tells sink of the headers in it.
func (h *Header) Read(raw string, sink Sink) error {
	h.Raw = raw
	r := reader{rest: raw}
	r.take(2 + 2) // class and weight
	h.Size = r.uint(8)
	flags := uint16(r.uint(2))
	if flags&1 != 0 {
		return malformed("more property flags than there are properties")
	}
	has := func(bit uint16) bool { return flags&bit != 0 }
	text := func(bit uint16) string {
		if has(bit) {
			return r.short()
		}
		return ""
	}
	h.ContentType = text(hasContentType)
	h.others.ContentEncoding = text(hasContentEncoding)
	if has(hasHeaders) {
		if h.others.Fields = r.long(); r.err == nil {
			if err := eachField(h.others.Fields, sink); err != nil {
				return err
			}
		}
	}
	if has(hasDeliveryMode) {
		r.take(1)
	}
	if has(hasPriority) {
		h.others.Priority = r.octet()
	}
	h.CorrelationID = text(hasCorrelationID)
	h.others.ReplyTo = text(hasReplyTo)
	h.Expiration = milliseconds(text(hasExpiration))
	h.MessageID = text(hasMessageID)
	if has(hasTimestamp) {
		h.Timestamp = time.Unix(int64(r.uint(8)), 0)
	}
	h.Type = text(hasType)
	text(hasUserID)
	h.others.AppID = text(hasAppID)
	return r.err
}

func milliseconds(text string) time.Duration {
	if text == "" {
		return 0
	}
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0 // not a TTL that RabbitMQ would have taken
	}
	return time.Duration(n) * time.Millisecond
}
