package captured

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"spillway/internal/broker"
	"spillway/internal/envelope"
)

// record is a message as RabbitMQ writes it down: in an answer of the management API (/api/queues/VHOST/NAME/get), or in a file of the plugin
// rabbitmq_tracing in the format JSON. Read in their sources, versions 3.10 to 4.3.
type record struct {
	Payload    *string         `json:"payload"`
	Properties json.RawMessage `json:"properties"`

	// Of the management API.
	Key      *string `json:"routing_key"`
	Encoding string  `json:"payload_encoding"`
	Size     int     `json:"payload_bytes"` // of the whole payload

	// Of the plugin.
	Keys []string `json:"routing_keys"`
	Node string   `json:"node"`
	Kind string   `json:"type"`
}

// Encodings of payloads. The plugin has only the latter, and does not say so.
const (
	asText   = "string"
	asBase64 = "base64"
)

// certain reports whether the fields are those of RabbitMQ, and not of a body that has some with the same names.
func (r *record) certain() bool {
	ofAPI := r.Key != nil && (r.Encoding == asText || r.Encoding == asBase64)
	ofTrace := len(r.Keys) > 0 && r.Node != "" && (r.Kind == "published" || r.Kind == "received")
	return r.Payload != nil && r.Properties != nil && (ofAPI || ofTrace)
}

// AreRecords reports whether a text is one or more messages as RabbitMQ writes them down.
func AreRecords(text []byte) bool { return recordsOf(text) != nil }

// recordsOf reads a record, or a list of them; nil is for any other text.
func recordsOf(text []byte) []record {
	text = bytes.TrimSpace(text)
	if !bytes.Contains(text, []byte(`"payload"`)) {
		return nil
	}
	all := make([]record, 1)
	var err error
	if text[0] == '[' {
		err = json.Unmarshal(text, &all)
	} else {
		err = json.Unmarshal(text, &all[0])
	}
	if err != nil || slices.ContainsFunc(all, func(r record) bool { return !r.certain() }) {
		return nil
	}
	return all
}

var errCut = errors.New("was captured in part; capture it without truncate")

// properties are those of a record that a message is sent with. The others are the run's: the message id, the time, and that it is persistent. Or they
// were about the captured message alone: who published it, and when it expired.
type properties struct {
	ContentType     string          `json:"content_type"`
	ContentEncoding string          `json:"content_encoding"`
	CorrelationID   string          `json:"correlation_id"`
	ReplyTo         string          `json:"reply_to"`
	Type            string          `json:"type"`
	AppID           string          `json:"app_id"`
	Priority        uint8           `json:"priority"`
	Headers         json.RawMessage `json:"headers"`
}

func (r *record) message() (m Message, err error) {
	m.Body = []byte(*r.Payload)
	if r.Encoding != asText {
		if m.Body, err = base64.StdEncoding.DecodeString(*r.Payload); err != nil {
			return m, fmt.Errorf("payload: %w", err)
		}
	}
	if r.Size > len(m.Body) {
		return m, fmt.Errorf("payload: %w: %d of %d bytes", errCut, len(m.Body), r.Size)
	}
	var p properties
	if err := readTable(r.Properties, &p); err != nil {
		return m, fmt.Errorf("properties: %w", err)
	}
	m.Head = &Head{
		ContentType: p.ContentType, CorrelationID: p.CorrelationID, Type: p.Type,
		Own: broker.Own{ContentEncoding: p.ContentEncoding, ReplyTo: p.ReplyTo, AppID: p.AppID, Priority: p.Priority},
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

// readTable reads what is an object, or an empty list: RabbitMQ does not tell an empty table from that.
func readTable(text json.RawMessage, into any) error {
	if len(text) == 0 || string(text) == "[]" {
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return d.Decode(into)
}

// headersOf returns the headers but those that tell of what became of the captured message.
func headersOf(text json.RawMessage) ([]broker.Header, error) {
	var table map[string]any
	if err := readTable(text, &table); err != nil {
		return nil, err
	}
	maps.DeleteFunc(table, func(key string, _ any) bool {
		return envelope.IsBrokers(key) || key == "traceparent" || key == "tracestate"
	})
	var all []broker.Header
	for _, key := range slices.Sorted(maps.Keys(table)) {
		h := broker.Header{Key: key}
		switch value := plain(table[key]).(type) {
		case string:
			h.Value = value
		case nil:
			h.Value, h.Data = "null", broker.Nothing{}
		default:
			words, _ := json.Marshal(value) // it was read from JSON
			h.Value, h.Data = string(words), value
		}
		all = append(all, h)
	}
	return all, nil
}

// plain returns a value as broker.Header has it: whole numbers are apart from others.
func plain(value any) any {
	switch v := value.(type) {
	case json.Number:
		if whole, err := v.Int64(); err == nil {
			return whole
		}
		fraction, _ := v.Float64() // one that is too large is infinite
		return fraction
	case []any:
		for i := range v {
			v[i] = plain(v[i])
		}
	case map[string]any:
		for key := range v {
			v[key] = plain(v[key])
		}
	}
	return value
}
