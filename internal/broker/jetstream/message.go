package jetstream

import (
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"spillway/internal/broker"
	"spillway/internal/envelope"
)

// Headers that the server reads or sets. The message id never goes into Nats-Msg-Id, because the
// server would then drop a retry's copy as a duplicate.
const (
	headerSchedule       = "Nats-Schedule"
	headerScheduleTarget = "Nats-Schedule-Target"
	headerStatus         = "Status" // only on status messages
	headerDescription    = "Description"
	headerPin            = "Nats-Pin-Id"           // id of a priority group's pinned client
	headerPending        = "Nats-Pending-Messages" // unfilled part of a pull request
	serverHeaderPrefix   = "Nats-"                 // marks server headers, which are not copied
)

// headerBuilder builds message headers and reuses its buffers. It is not safe for concurrent use.
type headerBuilder struct {
	header nats.Header
	values []string // backing array for the values in the header map
}

// build returns the headers of a message. They are valid until the next call.
func (h *headerBuilder) build(m *broker.Message) nats.Header {
	if h.header == nil {
		h.header = nats.Header{}
	}
	clear(h.header)
	h.values = h.values[:0]
	if original, ok := m.Native.(nats.Header); ok && m.Verbatim {
		h.copyAll(original, m.Headers.RedrivenAt)
	} else {
		m.WriteHeaders(h)
	}
	return h.header
}

// copyAll writes a verbatim copy without the server's headers. Nats-Msg-Id, for example, would make
// the server drop the copy as a duplicate.
func (h *headerBuilder) copyAll(original nats.Header, redrivenAt int64) {
	h.Integer(envelope.HeaderRedrivenAt, redrivenAt)
	for key, values := range original {
		if !strings.HasPrefix(key, serverHeaderPrefix) {
			h.header[key] = values
		}
	}
}

// put sets a header without quoting the value.
func (h *headerBuilder) put(key, value string) {
	h.values = append(h.values, value)
	n := len(h.values)
	h.header[key] = h.values[n-1 : n : n]
}

// Text implements envelope.HeaderWriter.
func (h *headerBuilder) Text(key, value string) { h.put(key, quoted(value)) }

// Integer implements envelope.HeaderWriter.
func (h *headerBuilder) Integer(key string, value int64) { h.put(key, strconv.FormatInt(value, 10)) }

// quoted returns text as a header value, Go-quoted if it would not survive otherwise: nats.go trims
// whitespace and replaces line breaks with spaces.
func quoted(text string) string {
	special := func(r rune) bool { return r < ' ' || r == 0x7f }
	if strings.TrimSpace(text) == text && !strings.HasPrefix(text, `"`) && !strings.ContainsFunc(text, special) {
		return text
	}
	return strconv.Quote(text)
}

// deliveryOf converts a message to a delivery. deliveryCount includes this delivery.
func deliveryOf(q *queue, m *nats.Msg, deliveryCount int, receivedAt time.Time) *broker.Delivery {
	d := broker.NewDelivery()
	*d = broker.Delivery{Redelivered: deliveryCount > 1, DeliveryCount: deliveryCount - 1, Body: m.Data, Native: m.Header, ReceivedAt: receivedAt}
	d.Exchange, d.RoutingKey = q.origin(m.Subject)
	var headers broker.HeaderReader
	for key, values := range m.Header {
		if !strings.HasPrefix(key, serverHeaderPrefix) {
			headers.Read(d, key, broker.Unquoted(values[0]))
		}
	}
	headers.Finish(d)
	return d
}
