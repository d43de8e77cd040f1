package captured

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"spillway/internal/broker"
	"spillway/internal/envelope"
)

// record is a message as RabbitMQ serialises it, in a response of the management API
// (/api/queues/VHOST/NAME/get) or in a JSON file of the rabbitmq_tracing plugin. The format is
// taken from their sources, versions 3.10 to 4.3.
type record struct {
	Payload    *string         `json:"payload"`
	Properties json.RawMessage `json:"properties"`

	// Fields of the management API.
	Key      *string `json:"routing_key"`
	Encoding string  `json:"payload_encoding"`
	Size     float64 `json:"payload_bytes"` // size before truncation; some tools write 7 as 7.0

	// Fields of the tracing plugin.
	Keys []string `json:"routing_keys"`
	Node string   `json:"node"`
	Kind string   `json:"type"`
}

// Payload encodings. The tracing plugin always uses base64, without declaring it.
const (
	asText   = "string"
	asBase64 = "base64"
)

// problem describes what a record lacks, or returns "".
func (r *record) problem() string {
	isTraceEvent := r.Kind == "published" || r.Kind == "received"
	fromTracingPlugin := len(r.Keys) > 0 && r.Node != "" && isTraceEvent
	switch {
	case r.Payload == nil:
		return "it has no payload"
	case r.Properties == nil:
		return "it has no properties"
	case fromTracingPlugin:
		return ""
	case r.Key == nil && r.Keys != nil:
		return `it lacks a routing key, its node, or the type "published" or "received"`
	case r.Key == nil:
		return "it has no routing_key"
	case r.Encoding != asText && r.Encoding != asBase64:
		return `it has no payload_encoding "string" or "base64"`
	default:
		return ""
	}
}

// checkSize rejects a payload that is shorter than payload_bytes, because the capture may have
// truncated it. If it is still a complete JSON object or array, it was edited instead, and is
// accepted.
func (r *record) checkSize(body []byte) error {
	if r.Size <= float64(len(body)) || (bytes.IndexAny(bytes.TrimSpace(body), "{[") == 0 && json.Valid(body)) {
		return nil
	}
	return fmt.Errorf("payload has %d bytes, and payload_bytes says %.0f; if you have edited it, remove payload_bytes; otherwise capture it without truncate",
		len(body), r.Size)
}

// maxProperties limits the JSON of a record's properties and headers, in bytes. On the wire they
// must fit in one frame, 128 KiB by default.
const maxProperties = 1 << 20

var errLongProperties = fmt.Errorf("has more than %d MiB of properties and headers", maxProperties>>20)

// properties holds the record's properties that are replayed. The others are dropped: the run sets
// the message id, timestamp and persistence itself, and the publishing user and the expiration
// applied only to the captured message.
type properties struct {
	ContentType     string          `json:"content_type"`
	ContentEncoding string          `json:"content_encoding"`
	CorrelationID   string          `json:"correlation_id"`
	ReplyTo         string          `json:"reply_to"`
	Type            string          `json:"type"`
	AppID           string          `json:"app_id"`
	Priority        *float64        `json:"priority"`
	Headers         json.RawMessage `json:"headers"`
}

func (r *record) message() (m Message, err error) {
	m.Body = []byte(*r.Payload)
	if r.Encoding != asText {
		if m.Body, err = base64.StdEncoding.DecodeString(*r.Payload); err != nil {
			return m, fmt.Errorf("payload: %w", err)
		}
	}

	if err := r.checkSize(m.Body); err != nil {
		return m, err
	}
	if len(r.Properties) > maxProperties {
		return m, errLongProperties
	}

	var p properties
	if err := readTable(r.Properties, &p); err != nil {
		return m, fmt.Errorf("properties: %w", err)
	}

	priority := *cmp.Or(p.Priority, new(0.0))
	if priority < 0 || priority > math.MaxUint8 || priority != math.Trunc(priority) {
		return m, fmt.Errorf("properties: priority %v: want an integer from 0 to 255", priority)
	}

	m.Head = &Head{
		ContentType: p.ContentType, CorrelationID: p.CorrelationID, Type: p.Type,
		Own: broker.Own{ContentEncoding: p.ContentEncoding, ReplyTo: p.ReplyTo, AppID: p.AppID, Priority: uint8(priority), HasPriority: p.Priority != nil},
	}

	if m.Head.Own.Headers, err = headersOf(p.Headers); err != nil {
		return m, fmt.Errorf("headers: %w", err)
	}

	if r.Key != nil {
		m.Head.RoutingKey = *r.Key
	} else {
		m.Head.RoutingKey = r.Keys[0]
	}
	return m, nil
}

// readTable decodes an object or an empty list, which is how RabbitMQ writes an empty table.
func readTable(text json.RawMessage, into any) error {
	if len(text) == 0 || string(text) == "[]" {
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return d.Decode(into)
}

// headersOf returns the headers, except for the broker's own and the trace context, which describe
// the captured message's history.
func headersOf(text json.RawMessage) ([]broker.Header, error) {
	var table map[string]any
	if err := readTable(text, &table); err != nil {
		return nil, err
	}

	maps.DeleteFunc(table, func(key string, _ any) bool {
		return envelope.IsSetByBroker(key) || key == "traceparent" || key == "tracestate"
	})

	var headers []broker.Header
	for _, key := range slices.Sorted(maps.Keys(table)) {
		headers = append(headers, headerOf(key, table[key]))
	}
	return headers, nil
}

// TypedHeader returns the header whose value is the JSON in text. If text is not JSON, ok is false,
// and the value is that string.
func TypedHeader(key, text string) (h broker.Header, ok bool) {
	var value any
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if !json.Valid([]byte(text)) || d.Decode(&value) != nil {
		return broker.Header{Key: key, Value: text}, false
	}
	return headerOf(key, value), true
}

func headerOf(key string, decoded any) broker.Header {
	switch value := headerValue(decoded).(type) {
	case string:
		return broker.Header{Key: key, Value: value}
	case nil:
		return broker.Header{Key: key, Value: "null", Data: broker.Void{}}
	default:
		encoded, _ := json.Marshal(value) // cannot fail: the value was decoded from JSON
		return broker.Header{Key: key, Value: string(encoded), Data: value}
	}
}

// headerValue converts a value to the types of broker.Header, which distinguish integers from floats.
func headerValue(value any) any {
	switch v := value.(type) {
	case json.Number:
		if whole, err := v.Int64(); err == nil {
			return whole
		}
		asFloat, _ := v.Float64() // overflows to infinity
		return asFloat
	case []any:
		for i := range v {
			v[i] = headerValue(v[i])
		}
	case map[string]any:
		for key := range v {
			v[key] = headerValue(v[key])
		}
	}

	return value
}

// countNested returns the number of values inside a list or table, at any depth.
func countNested(value any) (n int) {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			n += 1 + countNested(item)
		}
	case map[string]any:
		for _, item := range v {
			n += 1 + countNested(item)
		}
	}
	return n
}
