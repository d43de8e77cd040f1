package captured

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// maxRecord bounds the JSON of one record, in bytes: escapes can make a body six times as long.
const maxRecord = 8 * MaxBody

// fields are those that a record, or an error response of the management API, can have. One that is absent is nil.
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

// resembleRecord reports whether the fields are those of a record, complete or not. Bodies have fields such as payload and properties, too, so it takes
// a name that only RabbitMQ uses, or the whole route.
func (f *fields) resembleRecord() bool {
	has := func(field json.RawMessage) bool { return field != nil }
	rare := slices.ContainsFunc([]json.RawMessage{f.Encoding, f.Size, f.RoutedQueues}, has)
	routed := has(f.Key) && has(f.Exchange) && has(f.Redelivered) && has(f.MessageCount) || has(f.Keys) && has(f.Node) && has(f.Properties)
	return routed || rare && (has(f.Payload) || has(f.Properties) && has(f.Key))
}

// AreRecords reports whether a text is one or more messages as RabbitMQ writes them down.
func AreRecords(text []byte) bool {
	found, err := eachRecord(text, func(*record) error { return nil })
	return found && err == nil
}

// eachRecord calls visit for a record, or for each of a list. It reports false for any other text. It decodes one at a time, and stops at the first
// element that is no record, so a long list of something else costs no memory.
func eachRecord(text []byte, visit func(*record) error) (found bool, err error) {
	text = bytes.TrimSpace(text)
	if !bytes.Contains(text, []byte(`"payload`)) && !bytes.Contains(text, []byte(`"routing_key`)) || !json.Valid(text) {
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
		case errors.Is(err, errNoRecord) && n == 1:
			return false, nil
		case err == nil:
			err = visit(r)
		}
		if errors.Is(err, errLongBody) || errors.Is(err, ErrTooMany) {
			return true, err
		}
		if err != nil {
			return true, fmt.Errorf("message %d there: %w", n, err)
		}
	}
	return true, nil
}

var errNoRecord = errors.New("is no captured message, as those before it are; put bodies on lines of their own")

// recordOf decodes one record. The error is errNoRecord for a document that does not resemble one.
func recordOf(document []byte) (*record, error) {
	var f fields
	if json.Unmarshal(document, &f) != nil || !f.resembleRecord() {
		return nil, errNoRecord
	}
	if len(document) > maxRecord {
		return nil, errLongBody
	}
	var r record
	var problem string
	err := json.Unmarshal(document, &r)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		problem = fmt.Sprintf("its %s is of type %s", wrong.Field, wrong.Value)
	} else if problem = r.problem(); problem == "" {
		return &r, err
	}
	return nil, fmt.Errorf("looks like a captured message, but %s; keep the fields as RabbitMQ wrote them, or put only the body on the line", problem)
}

// maxErrorResponse is above the size of any error response of the management API, in bytes.
const maxErrorResponse = 4 << 10

// errorResponse returns an error for what the management API answers to a failed request, which curl saves like any other response.
func errorResponse(document []byte) error {
	if len(document) > maxErrorResponse || !bytes.Contains(document, []byte(`"reason"`)) {
		return nil
	}
	var response map[string]json.RawMessage
	_ = json.Unmarshal(document, &response) // what is no object stays empty
	if len(response) != 2 || response["error"] == nil || response["reason"] == nil {
		return nil
	}
	var text [2]string
	_, _ = json.Unmarshal(response["error"], &text[0]), json.Unmarshal(response["reason"], &text[1]) // another type stays empty
	return fmt.Errorf("is an error response of RabbitMQ's management API (%.100q: %.200q), not a message; check user, virtual host and queue, and capture again",
		text[0], text[1])
}
