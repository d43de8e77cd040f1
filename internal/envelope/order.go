// Package envelope defines the contents of a message: its identity, the JSON body of an order
// event, and the headers that carry measurement and failure metadata. It is independent of brokers;
// drivers convert Headers to their own tables.
//
// The package is a leaf. Its decoders accept untrusted input and never panic; they are fuzzed.
package envelope

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"
)

// Versions of the body's schema. This build writes all of them, and reads the first two.
const (
	SchemaVersion   = 1 // the default
	SchemaVersionV2 = 2 // adds the optional data.priority, which version 1 readers may ignore
	SchemaVersionV3 = 3 // breaking change: data.lines replaces data.sku and data.count
)

// Event types. Workers ignore all but the first three.
const (
	TypeOrderCreated   = "order.created"
	TypeOrderChanged   = "order.changed"
	TypeOrderCancelled = "order.cancelled"
	// TypeOrderCreatedV3 is order.created in schema version 3, for consumers that support it.
	TypeOrderCreatedV3 = "order.created-v3"
)

// KnownType reports whether workers of this build handle events of a type.
func KnownType(name string) bool {
	return name == TypeOrderCreated || name == TypeOrderChanged || name == TypeOrderCancelled
}

// Errors of Decode. All are permanent: retrying the same bytes cannot succeed.
var (
	ErrBadJSON       = errors.New("the body is not valid JSON")
	ErrMissingField  = errors.New("a required field is missing")
	ErrUnknownSchema = errors.New("the schema version is unknown")
)

// Order is the body of an order event.
type Order struct {
	ID            string    `json:"id"`
	Type          string    `json:"type"`
	SchemaVersion int       `json:"schema_version"`
	OccurredAt    time.Time `json:"occurred_at"`
	Producer      string    `json:"producer"`
	CorrelationID string    `json:"correlation_id"`
	CausationID   string    `json:"causation_id"`
	Aggregate     Aggregate `json:"aggregate"`
	Data          Data      `json:"data"`
}

// Aggregate identifies the entity that the event is about, and its version after the event.
type Aggregate struct {
	Type    string `json:"type"`
	ID      string `json:"id"`
	Version int64  `json:"version"`
}

// Data is the payload of an order.
type Data struct {
	SKU      string `json:"sku"`
	Count    int    `json:"count"`
	Priority int    `json:"priority,omitempty"` // since schema version 2
}

// Prefixes of the optional fields, up to their values.
const (
	priorityName = `,"priority":`
	padName      = `,"pad":"`
)

// padOverhead is the size of an empty pad field.
const padOverhead = len(padName) + 1

// MinSize is the smallest size of a whole body in bytes; see also MinCompactSize. Every unpadded body that this
// build writes fits, even with the longest ids, SKU and numbers.
const MinSize = 480

// AppendJSON appends the body to dst and returns the extended slice. It pads the body to exactly
// size bytes with a "pad" field, or with spaces if the field does not fit. A longer body is not
// truncated. Strings are quoted as by encoding/json.
func (o *Order) AppendJSON(dst []byte, size int) []byte {
	start := len(dst)
	dst = appendText(append(dst, `{"id":`...), o.ID)
	dst = appendText(append(dst, `,"type":`...), o.Type)
	dst = append(dst, `,"schema_version":`...)
	dst = strconv.AppendInt(dst, int64(o.SchemaVersion), 10)
	dst = append(dst, `,"occurred_at":"`...)
	dst = o.OccurredAt.UTC().AppendFormat(dst, time.RFC3339Nano)
	dst = appendText(append(dst, `","producer":`...), o.Producer)
	dst = appendText(append(dst, `,"correlation_id":`...), o.CorrelationID)
	dst = appendText(append(dst, `,"causation_id":`...), o.CausationID)
	dst = appendText(append(dst, `,"aggregate":{"type":`...), o.Aggregate.Type)
	dst = appendText(append(dst, `,"id":`...), o.Aggregate.ID)
	dst = append(dst, `,"version":`...)
	dst = strconv.AppendInt(dst, o.Aggregate.Version, 10)
	dst = o.appendData(append(dst, `},"data":{`...))
	return append(appendPad(dst, size-(len(dst)-start)-1), '}')
}

// appendData appends the fields of the data object and its closing brace.
func (o *Order) appendData(dst []byte) []byte {
	if o.SchemaVersion == SchemaVersionV3 {
		dst = append(dst, `"lines":[{`...)
	}
	dst = appendText(append(dst, `"sku":`...), o.Data.SKU)
	dst = append(dst, `,"count":`...)
	dst = strconv.AppendInt(dst, int64(o.Data.Count), 10)
	if o.Data.Priority != 0 {
		dst = append(dst, priorityName...)
		dst = strconv.AppendInt(dst, int64(o.Data.Priority), 10)
	}
	if o.SchemaVersion == SchemaVersionV3 {
		dst = append(dst, `}]`...)
	}
	return append(dst, '}')
}

// appendPad appends exactly n bytes: a pad field, or spaces if n is too small for one.
func appendPad(dst []byte, n int) []byte {
	if n < padOverhead {
		for range n {
			dst = append(dst, ' ')
		}
		return dst
	}
	dst = append(dst, padName...)
	for left := n - padOverhead; left > 0; left -= len(padding) {
		dst = append(dst, padding[:min(left, len(padding))]...)
	}
	return append(dst, '"')
}

const padding = "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"

// Decode parses and validates a body. Its errors wrap ErrBadJSON, ErrMissingField or
// ErrUnknownSchema. The schema version is checked first, since a later version may have other
// fields. On error the order holds what could be parsed, for the failure metadata; it is zero for
// ErrBadJSON.
//
// The strings of the order may alias body, so the caller must not modify body afterwards. Copying
// them cost 2 % of the CPU time.
func Decode(body []byte) (o Order, err error) {
	if !o.scan(body) {
		if o, err = unmarshal(body); err != nil {
			return Order{}, fmt.Errorf("%w: %w", ErrBadJSON, err)
		}
	}
	if o.SchemaVersion == 0 {
		return o, fmt.Errorf("%w: schema_version", ErrMissingField)
	}
	if o.SchemaVersion != SchemaVersion && o.SchemaVersion != SchemaVersionV2 {
		return o, fmt.Errorf("%w: %d, this build reads %d and %d", ErrUnknownSchema, o.SchemaVersion, SchemaVersion, SchemaVersionV2)
	}
	if field := o.missing(); field != "" {
		return o, fmt.Errorf("%w: %s", ErrMissingField, field)
	}
	return o, nil
}

// unmarshal is a separate function because json.Unmarshal makes o escape to the heap. Inside
// Decode, that would cost the fast path an allocation too.
func unmarshal(body []byte) (o Order, err error) {
	err = json.Unmarshal(body, &o)
	return o, err
}

func (o *Order) missing() string {
	switch {
	case o.ID == "":
		return "id"
	case o.Type == "":
		return "type"
	case o.OccurredAt.IsZero():
		return "occurred_at"
	case o.Aggregate.ID == "":
		return "aggregate.id"
	case o.Data.SKU == "":
		return "data.sku"
	case o.Data.Count <= 0:
		return "data.count"
	default:
		return ""
	}
}

// AppendSKU appends the name of the i-th SKU (stock keeping unit, a product), counted from 0, with
// at least six digits. It formats the name each time, because a lookup table would cost two cache
// misses per message.
func AppendSKU(dst []byte, i int) []byte {
	dst = append(dst, "SKU-"...)
	for threshold := 100_000; threshold > max(i, 1); threshold /= 10 {
		dst = append(dst, '0')
	}
	return strconv.AppendInt(dst, int64(i), 10)
}

// SKU returns what AppendSKU appends.
func SKU(i int) string {
	var buf [16]byte
	return string(AppendSKU(buf[:0], i))
}
