package jetstream

import (
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"spillway/internal/broker"
	"spillway/internal/envelope"
)

// Names of what the server reads or says in headers. The id of a message is never in Nats-Msg-Id, by which the server would take a retry's copy for a
// duplicate and drop it.
const (
	headerSchedule       = "Nats-Schedule"
	headerScheduleTarget = "Nats-Schedule-Target"
	headerStatus         = "Status" // of an answer, not of a message
	headerDescription    = "Description"
	headerPin            = "Nats-Pin-Id"           // of who has a queue that one consumer at a time has
	headerPending        = "Nats-Pending-Messages" // that were asked for and will not come
	serversPrefix        = "Nats-"                 // begins what the server says, which is not for a copy
)

// headers writes those of one message after the other. It belongs to one goroutine.
type headers struct {
	all    nats.Header
	values []string // what all points into
}

// of returns the headers of a message, until the next call.
func (h *headers) of(m *broker.Message) nats.Header {
	if h.all == nil {
		h.all = nats.Header{}
	}
	clear(h.all)
	h.values = h.values[:0]
	if original, ok := m.Native.(nats.Header); ok && m.Verbatim {
		h.copyAll(original, m.Headers.RedrivenAt)
	} else {
		m.WriteHeaders(h)
	}
	return h.all
}

// copyAll writes a verbatim copy. It leaves out the server's headers: by Nats-Msg-Id, for example, the server would drop it as a duplicate.
func (h *headers) copyAll(original nats.Header, redrivenAt int64) {
	h.Integer(envelope.HeaderRedrivenAt, redrivenAt)
	for key, values := range original {
		if !strings.HasPrefix(key, serversPrefix) {
			h.all[key] = values
		}
	}
}

// put sets a header to a value as it is on the wire.
func (h *headers) put(key, value string) {
	h.values = append(h.values, value)
	n := len(h.values)
	h.all[key] = h.values[n-1 : n : n]
}

// Text implements envelope.HeaderWriter.
func (h *headers) Text(key, value string) { h.put(key, quoted(value)) }

// Integer implements envelope.HeaderWriter.
func (h *headers) Integer(key string, value int64) { h.put(key, strconv.FormatInt(value, 10)) }

// quoted returns a text as the value of a header, in Go's quotes where it would not come back as it is: the client library cuts spaces off
// and makes spaces of line breaks.
func quoted(text string) string {
	special := func(r rune) bool { return r < ' ' || r == 0x7f }
	if strings.TrimSpace(text) == text && !strings.HasPrefix(text, `"`) && !strings.ContainsFunc(text, special) {
		return text
	}
	return strconv.Quote(text)
}

func unquoted(value string) string {
	if text, err := strconv.Unquote(value); err == nil && strings.HasPrefix(value, `"`) {
		return text
	}
	return value
}

// deliveryOf reads a message of the queue that was given out so often, this time included.
func deliveryOf(q *queue, m *nats.Msg, deliveries int, at time.Time) *broker.Delivery {
	d := broker.NewDelivery()
	*d = broker.Delivery{Redelivered: deliveries > 1, DeliveryCount: deliveries - 1, Body: m.Data, Native: m.Header, ReceivedAt: at}
	d.Exchange, d.RoutingKey = q.origin(m.Subject)
	var headers broker.HeaderReader
	for key, values := range m.Header {
		if !strings.HasPrefix(key, serversPrefix) {
			headers.Read(d, key, unquoted(values[0]))
		}
	}
	headers.Finish(d)
	return d
}
