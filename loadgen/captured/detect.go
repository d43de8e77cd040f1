package captured

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// maxRecord limits the JSON of one record, in bytes. Escapes can make a body six times as long.
const maxRecord = 8 * MaxBody

// fields holds the fields that identify a record or an error response of the management API. Absent
// fields are nil.
type fields struct {
	Payload      json.RawMessage `json:"payload"`
	Encoding     json.RawMessage `json:"payload_encoding"`
	Size         json.RawMessage `json:"payload_bytes"`
	Properties   json.RawMessage `json:"properties"`
	Key          json.RawMessage `json:"routing_key"`
	Keys         json.RawMessage `json:"routing_keys"`
	Exchange     json.RawMessage `json:"exchange"`
	Redelivered  json.RawMessage `json:"redelivered"`
	MessageCount json.RawMessage `json:"message_count"`
	Node         json.RawMessage `json:"node"`
	RoutedQueues json.RawMessage `json:"routed_queues"`
}

// resembleRecord reports whether the fields are those of a record, complete or not. Bodies may also
// have fields such as payload and properties, so it requires a name that only RabbitMQ uses, or all
// of the routing fields.
func (f *fields) resembleRecord() bool {
	has := func(field json.RawMessage) bool { return field != nil }
	hasRabbitMQName := slices.ContainsFunc([]json.RawMessage{f.Encoding, f.Size, f.RoutedQueues}, has)
	hasContent := has(f.Payload) || (has(f.Properties) && has(f.Key))

	hasRoute := has(f.Key) && has(f.Exchange)
	isFromGet := hasRoute && has(f.Redelivered) && has(f.MessageCount)
	isFromTracing := has(f.Keys) && has(f.Node) && has(f.Properties)
	hasRoutingFields := isFromGet || isFromTracing

	return hasRoutingFields || (hasRabbitMQName && hasContent)
}

// AreRecords reports whether text consists of one or more RabbitMQ message records.
func AreRecords(text []byte) bool {
	found, err := eachRecord(text, func(*record) error { return nil })
	return found && err == nil
}

// eachRecord calls visit for a record, or for each record of a list. It returns false for any other
// text. It decodes one element at a time and stops at the first that is not a record, so a long
// list of something else costs no memory.
func eachRecord(text []byte, visit func(*record) error) (found bool, err error) {
	text = bytes.TrimSpace(text)
	if (!bytes.Contains(text, []byte(`"payload`)) && !bytes.Contains(text, []byte(`"routing_key`))) || !json.Valid(text) {
		return false, nil
	}

	list := json.NewDecoder(bytes.NewReader(text))
	if text[0] == '[' {
		_, _ = list.Token() // the bracket
	}

	for n := 1; list.More(); n++ {
		var element json.RawMessage
		_ = list.Decode(&element) // the text is valid

		r, err := recordOf(element)
		switch {
		case errors.Is(err, errNotRecord) && n == 1:
			return false, nil
		case err == nil:
			err = visit(r)
		}

		if errors.Is(err, errLongBody) || errors.Is(err, ErrTooMany) {
			return true, err
		}
		if err != nil {
			return true, fmt.Errorf("message %d: %w", n, err)
		}
	}

	return true, nil
}

var errNotRecord = errors.New("is not a captured message, unlike those before it; put each body on its own line")

// recordOf decodes one record. The error is errNotRecord for a document that does not resemble one.
func recordOf(document []byte) (*record, error) {
	var f fields
	if json.Unmarshal(document, &f) != nil || !f.resembleRecord() {
		return nil, errNotRecord
	}
	if len(document) > maxRecord {
		return nil, errLongBody
	}

	var r record
	var problem string
	err := json.Unmarshal(document, &r)
	if typeErr, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		problem = fmt.Sprintf("its %s is of type %s", typeErr.Field, typeErr.Value)
	} else if problem = r.problem(); problem == "" {
		return &r, err
	}
	return nil, fmt.Errorf("looks like a captured message, but %s; keep the fields as RabbitMQ wrote them, or put only the body on the line", problem)
}

// maxErrorResponse exceeds the size of any error response of the management API, in bytes.
const maxErrorResponse = 4 << 10

// errorResponse returns an error if document is an error response of the management API, which curl
// saves like any other response.
func errorResponse(document []byte) error {
	if len(document) > maxErrorResponse || !bytes.Contains(document, []byte(`"reason"`)) {
		return nil
	}

	var response map[string]json.RawMessage
	_ = json.Unmarshal(document, &response) // stays empty unless it is an object
	if len(response) != 2 || response["error"] == nil || response["reason"] == nil {
		return nil
	}

	var text [2]string
	_, _ = json.Unmarshal(response["error"], &text[0]), json.Unmarshal(response["reason"], &text[1]) // stays empty unless it is a string
	return fmt.Errorf("is an error response of RabbitMQ's management API (%.100q: %.200q), not a message; check user, virtual host and queue, and capture again",
		text[0], text[1])
}
