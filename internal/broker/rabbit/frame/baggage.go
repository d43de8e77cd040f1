package frame

import "strings"

// Baggage holds the AMQP properties and headers that Publish has no field for, so that the copy of
// a message (a retry, for example) can keep them. It is unrelated to OpenTelemetry baggage. It
// omits user_id, because the broker accepts only the connection's own user.
type Baggage struct {
	ContentEncoding string
	ReplyTo         string
	AppID           string
	Priority        byte
	HasPriority     bool
	Fields          string // headers in wire format
}

// BaggageOf parses the baggage from a content header (see Header.Raw), omitting the headers for
// which drop returns true.
func BaggageOf(raw string, drop func(key string) bool) (Baggage, error) {
	var h Header
	err := h.Read(raw, discard{})
	if err != nil {
		return Baggage{}, err
	}
	h.passthrough.Fields, err = filterFields(h.passthrough.Fields, drop)
	return h.passthrough, err
}

// filterFields returns the entries of a table, omitting those for which drop returns true.
func filterFields(table string, drop func(key string) bool) (string, error) {
	var kept strings.Builder
	r := reader{rest: table}
	for len(r.rest) > 0 && r.err == nil {
		from := r.rest
		key := r.shortString()
		r.field(key, discard{})
		if r.err == nil && !drop(key) {
			kept.WriteString(from[:len(from)-len(r.rest)])
		}
	}
	return kept.String(), r.err
}

// discard is a Sink that ignores all fields.
type discard struct{}

func (discard) Text(string, string)   {}
func (discard) Integer(string, int64) {}
