package envelope

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/fnv"
	"strconv"
	"strings"
	"time"
	"uuid"
)

// Identity identifies one message by run, instance and sequence number. It is the key on which the
// ledgers of several generators are merged.
type Identity struct {
	Run      string // the run's id; its hash goes into the message id
	Instance int    // generator instance, 0 to MaxInstance
	Seq      int64  // from 0, without gaps within an instance, at most MaxSeq
}

// Limits of an Identity, set by the widths of its fields in the message id.
const (
	MaxInstance = 1<<12 - 1
	MaxSeq      = 1<<40 - 1
)

// ErrBadID is returned for text that is not a message id.
var ErrBadID = errors.New("not a message id")

// MessageID returns the id of a message: a UUID version 7 (RFC 9562, section 5.7) whose random bits
// hold the identity, so that the id is the same on every publish and can be parsed back:
//
//	48 bits unix milliseconds of scheduled
//	 4 bits version 7
//	12 bits instance
//	 2 bits variant
//	22 bits hash of the run id
//	40 bits sequence
//
// The time comes first, so inserts into an index on the id go to its right edge.
func (i Identity) MessageID(scheduled time.Time) string { return i.UUID(scheduled).String() }

// UUID is MessageID in bytes.
func (i Identity) UUID(scheduled time.Time) (id UUID) {
	binary.BigEndian.PutUint64(id[:8], uint64(scheduled.UnixMilli())<<16|0x7<<12|uint64(i.Instance)&MaxInstance)
	binary.BigEndian.PutUint64(id[8:], 0b10<<62|uint64(runHash(i.Run))<<40|uint64(i.Seq)&MaxSeq)
	return id
}

// ParseMessageID reads the instance and sequence number from an id that MessageID returned. It
// returns ErrBadID for anything that is not a version 7 UUID in canonical form.
func ParseMessageID(text string) (instance int, seq int64, err error) {
	id, ok := ParseUUID(text)
	if !ok || id[6]>>4 != 7 || id[8]>>6 != 0b10 {
		return 0, 0, ErrBadID
	}
	return int(binary.BigEndian.Uint16(id[6:]) & MaxInstance), int64(binary.BigEndian.Uint64(id[8:]) & MaxSeq), nil
}

// Sequence returns a message's sequence number in the run, or NoSeq if it does not belong to the
// run. It reads the headers, or the id if the message was republished without them.
func Sequence(run string, h *Headers, id string) int64 {
	if h.Run == run {
		return h.Seq
	}
	_, seq, err := ParseMessageID(id)
	if err != nil || h.Run != "" {
		return NoSeq
	}
	const half = 19 // where the id's second half starts in its text; that half depends only on run and sequence
	if expected := (Identity{Run: run, Seq: seq}).MessageID(time.Time{}); expected[half:] != id[half:] {
		return NoSeq
	}
	return seq
}

func runHash(run string) uint32 {
	h := fnv.New32a()
	_, _ = h.Write([]byte(run))
	return h.Sum32() & (1<<22 - 1)
}

// UUID is an id as 16 bytes. Code that uses this form avoids formatting and parsing the text.
type UUID [16]byte

// ParseUUID parses an id in canonical lowercase form. It reports false for any other text.
func ParseUUID(s string) (id UUID, ok bool) {
	parsed, err := uuid.Parse(s)
	text := UUID(parsed).text() // compared with s, because Parse accepts other forms too
	return UUID(parsed), err == nil && string(text[:]) == s
}

// Derived returns the id of an event caused by this message, which is the same on every attempt: a
// UUID version 8 (RFC 9562, section 5.8) over the message id and the event type. It does not
// allocate.
func (id UUID) Derived(eventType string) (derived UUID) {
	text := id.text()
	h := fnv.New128a()
	_, _ = h.Write(text[:])
	_, _ = h.Write([]byte{0})
	_, _ = h.Write([]byte(eventType))
	h.Sum(derived[:0])
	derived[6], derived[8] = derived[6]&0x0f|0x80, derived[8]&0x3f|0x80
	return derived
}

// String returns the canonical form.
func (id UUID) String() string { return uuid.UUID(id).String() }

// Append appends the canonical form.
func (id UUID) Append(dst []byte) []byte {
	dst, _ = uuid.UUID(id).AppendText(dst) // never fails
	return dst
}

func (id UUID) text() (out [36]byte) {
	id.Append(out[:0])
	return out
}

// IDPlace is the location of a message's id. The zero value is the property message_id.
type IDPlace struct {
	Correlation bool     // in the property correlation_id
	Header      string   // in the header with this name
	Body        []string // in a JSON body: the field names and array indexes of the path, outermost first
}

// ErrBadIDPlace is returned for an invalid id location.
var ErrBadIDPlace = errors.New("want message_id, correlation_id, header:NAME or body:/path/to/field")

// maxHeaderName is the maximum length of a header name in bytes: AMQP 0-9-1 encodes it as a short
// string.
const maxHeaderName = 255

// pointerUnescaper decodes the escapes of JSON Pointer (RFC 6901).
var pointerUnescaper = strings.NewReplacer("~1", "/", "~0", "~")

// ParseIDPlace parses an id location in profile syntax; "" is message_id. A path into the body is a
// JSON Pointer.
func ParseIDPlace(text string) (IDPlace, error) {
	form, rest, _ := strings.Cut(text, ":")
	switch {
	case text == "" || text == "message_id":
		return IDPlace{}, nil
	case text == "correlation_id":
		return IDPlace{Correlation: true}, nil
	case form == "header" && rest != "" && len(rest) <= maxHeaderName:
		return IDPlace{Header: rest}, nil
	case form == "body" && len(rest) > 1 && rest[0] == '/':
		names := strings.Split(rest[1:], "/")
		for i, name := range names {
			names[i] = pointerUnescaper.Replace(name)
		}
		return IDPlace{Body: names}, nil
	default:
		return IDPlace{}, ErrBadIDPlace
	}
}

// Find returns the id of a message, or "" if there is none at the location. header returns the
// value of a header, or "" if it is absent.
func (p *IDPlace) Find(messageID, correlationID string, header func(name string) string, body []byte) string {
	switch {
	case p.Correlation:
		return correlationID
	case p.Header != "":
		return header(p.Header)
	case p.Body != nil:
		return fieldOf(body, p.Body)
	default:
		return messageID
	}
}

// fieldOf returns the string at path in a JSON document, or "" if there is none.
func fieldOf(body []byte, path []string) (text string) {
	for _, name := range path {
		body = childOf(body, name)
	}
	_ = json.Unmarshal(body, &text) // only a string is an id
	return text
}

// childOf returns a field of an object or an element of an array; nil for none.
func childOf(parent []byte, name string) []byte {
	if index, ok := parseNumber(name); ok {
		var elements []json.RawMessage
		if json.Unmarshal(parent, &elements) == nil && index < int64(len(elements)) {
			return elements[index]
		}
	}
	var fields map[string]json.RawMessage
	if json.Unmarshal(parent, &fields) != nil {
		return nil
	}
	return fields[name]
}

// parseNumber reads a decimal number without a sign or leading zeros.
func parseNumber(text string) (n int64, ok bool) {
	startsWithDigit := text != "" && '0' <= text[0] && text[0] <= '9'
	hasLeadingZero := len(text) > 1 && text[0] == '0'
	if !startsWithDigit || hasLeadingZero {
		return 0, false
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil
}

// Version4Mark is the third group of every UUID from AsVersion4. It tells those from most others.
const Version4Mark = "-4595-"

// AsVersion4 returns a derived UUID in the form of a random one, for a service that rejects newer versions.
func (id UUID) AsVersion4() UUID {
	id[6], id[7] = 0x45, 0x95
	return id
}
