package kafka

import (
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker"
	"spillway/internal/envelope"
)

// Record headers in addition to those written by broker.Message.WriteHeaders.
const (
	headerRoutingKey   = "routing-key"
	headerRedeliveries = "x-returns" // redelivery count of the record that this one is a copy of
)

// recordWriter builds a record. It copies the message's data, because franz-go sends the record
// asynchronously.
type recordWriter struct {
	headers []kgo.RecordHeader
	bytes   []byte // backs the key, value and headers
}

// recordOf converts a message to a record for a topic.
func recordOf(topic string, m *broker.Message) *kgo.Record {
	r := &kgo.Record{}
	new(recordWriter).writeRecord(r, topic, m)
	return r
}

// writeRecord fills r from a message. It reuses the writer's buffers, which invalidates the
// previous record.
func (w *recordWriter) writeRecord(r *kgo.Record, topic string, m *broker.Message) {
	if w.bytes == nil {
		w.headers, w.bytes = make([]kgo.RecordHeader, 0, 16), make([]byte, 0, len(m.Body)+len(m.Baggage)+512)
	}
	w.headers, w.bytes = w.headers[:0], append(w.bytes[:0], m.Body...)
	*r = kgo.Record{Topic: topic, Value: w.bytes[:len(m.Body):len(m.Body)]}
	if m.Key != "" {
		r.Key = w.clone(m.Key)
	}
	if m.RoutingKey != "" {
		w.Text(headerRoutingKey, m.RoutingKey)
	}
	if original, ok := m.Native.(*kgo.Record); ok && m.Verbatim {
		w.copyVerbatim(r, original, m)
	} else {
		m.WriteHeaders(w)
	}
	r.Headers = w.headers
}

// copyVerbatim makes r a verbatim copy: with the original's key, and its headers in their order,
// repeated and null ones included. The driver's own headers are left out, and those of m.Extras and
// the redrive time are added. The timestamp is new, since retention counts from it.
func (w *recordWriter) copyVerbatim(r, original *kgo.Record, m *broker.Message) {
	r.Key = original.Key
	if original.Value == nil {
		r.Value = nil
	}
	stamped := m.Headers.RedrivenAt == 0
	for _, h := range original.Headers {
		if h.Key != headerRoutingKey && h.Key != headerRedeliveries {
			w.headers = append(w.headers, h)
		}
		stamped = stamped || h.Key == envelope.HeaderRedrivenAt
	}
	if !stamped {
		w.Integer(envelope.HeaderRedrivenAt, m.Headers.RedrivenAt)
	}
	if m.Extras != nil {
		for _, h := range m.Extras.Headers {
			w.Text(h.Key, h.Value)
		}
	}
}

// clone copies text into the writer's buffer.
func (w *recordWriter) clone(text string) []byte {
	n := len(w.bytes)
	w.bytes = append(w.bytes, text...)
	return w.bytes[n:len(w.bytes):len(w.bytes)]
}

// Text adds a string header. It implements envelope.HeaderWriter.
func (w *recordWriter) Text(key, value string) {
	w.headers = append(w.headers, kgo.RecordHeader{Key: key, Value: w.clone(value)})
}

// Integer adds a header with a decimal number. It implements envelope.HeaderWriter.
func (w *recordWriter) Integer(key string, value int64) {
	n := len(w.bytes)
	w.bytes = strconv.AppendInt(w.bytes, value, 10)
	w.headers = append(w.headers, kgo.RecordHeader{Key: key, Value: w.bytes[n:len(w.bytes):len(w.bytes)]})
}

// deliveryOf converts a record of a queue to a delivery.
func (l *layout) deliveryOf(q *queue, r *kgo.Record) *broker.Delivery {
	d := &broker.Delivery{Body: r.Value, Native: r}
	var headers broker.HeaderReader
	key := ""
	for _, h := range r.Headers {
		switch h.Key {
		case headerRoutingKey:
			key = string(h.Value)
		case headerRedeliveries:
			d.DeliveryCount, _ = strconv.Atoi(string(h.Value))
		default:
			headers.Read(d, h.Key, string(h.Value))
		}
	}
	d.Exchange, d.RoutingKey = l.origin(q, key)
	headers.Finish(d)
	return d
}

// parkedCopyOf converts a delivery to a message for the parking queue, stamped with the time it was
// first parked.
func parkedCopyOf(d *broker.Delivery, key string) *broker.Message {
	m := copyOf(d, key)
	if broker.BaggageHeader(d.Baggage, broker.HeaderDiedAt) == "" {
		m.Extras = &broker.Own{Headers: []broker.Header{{Key: broker.HeaderDiedAt, Value: strconv.FormatInt(time.Now().UnixMicro(), 10)}}}
	}
	return m
}

// copyOf converts a delivery to a message with another routing key.
func copyOf(d *broker.Delivery, key string) *broker.Message {
	return &broker.Message{
		RoutingKey: key, MessageID: d.MessageID, CorrelationID: d.CorrelationID, Type: d.Type, ContentType: d.ContentType, Timestamp: d.Timestamp,
		Expiration: d.Expiration, Headers: d.Headers, Baggage: d.Baggage, Body: d.Body,
		Verbatim: d.Headers.Foreign(), Native: d.Native,
	}
}
