package envelope

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"time"
	"unsafe"
)

// scan is a fast path for the bodies that this build writes. It reports false for anything else
// (another field order, an escape, a non-ASCII byte, a fraction, invalid JSON), and the caller
// falls back to encoding/json. When it succeeds, its result equals that of encoding/json; a fuzz
// test compares the two.
func (o *Order) scan(body []byte) (ok bool) {
	s := scanner{rest: unsafe.String(unsafe.SliceData(body), len(body))}
	o.ID = s.expect(`{"id":"`).text()
	o.Type = s.expect(`,"type":"`).text()
	o.SchemaVersion = int(s.expect(`,"schema_version":`).number())
	o.OccurredAt = s.expect(`,"occurred_at":"`).timestamp()
	o.Producer = s.expect(`,"producer":"`).text()
	o.CorrelationID = s.expect(`,"correlation_id":"`).text()
	o.CausationID = s.expect(`,"causation_id":"`).text()
	o.Aggregate.Type = s.expect(`,"aggregate":{"type":"`).text()
	o.Aggregate.ID = s.expect(`,"id":"`).text()
	o.Aggregate.Version = s.expect(`,"version":`).number()
	o.Data.SKU = s.expect(`},"data":{"sku":"`).text()
	o.Data.Count = int(s.expect(`,"count":`).number())
	if strings.HasPrefix(s.rest, priorityName) {
		o.Data.Priority = int(s.expect(priorityName).number())
	}
	s.expect("}")
	if strings.HasPrefix(s.rest, padName) {
		s.expect(padName).pad()
	}
	return strings.TrimLeft(s.rest, " ") == "}"
}

// scanner consumes expected tokens from a string. After a mismatch rest is empty and all values are
// invalid.
type scanner struct{ rest string }

func (s *scanner) fail() { s.rest = "" }

// expect consumes the expected text, and returns s for chaining. It is inlined, so a constant is
// compared without a call.
func (s *scanner) expect(expected string) *scanner {
	if len(s.rest) >= len(expected) && s.rest[:len(expected)] == expected {
		s.rest = s.rest[len(expected):]
	} else {
		s.fail()
	}
	return s
}

// text reads the rest of a string that needs no escapes.
func (s *scanner) text() string {
	text := s.rest[:plainPrefix(s.rest)]
	s.rest = s.rest[len(text):]
	s.expect(`"`)
	return text
}

// pad consumes the rest of the padding, which is the last string in a body.
func (s *scanner) pad() {
	end := strings.LastIndexByte(s.rest, '"')
	if end < 0 || strings.Count(s.rest[:end], "x") != end {
		s.fail()
		return
	}
	s.rest = s.rest[end+1:]
}

// maxDigits is the most digits that always fit into 63 bits.
const maxDigits = 18

// number reads an unsigned integer without leading zeros. The caller checks what follows it.
func (s *scanner) number() (n int64) {
	digits := 0
	for digits < len(s.rest) && s.rest[digits] >= '0' && s.rest[digits] <= '9' {
		n = n*10 + int64(s.rest[digits]-'0')
		if digits++; digits > maxDigits {
			break
		}
	}

	hasLeadingZero := digits > 1 && s.rest[0] == '0'
	if digits == 0 || digits > maxDigits || hasLeadingZero {
		s.fail()
		return 0
	}
	s.rest = s.rest[digits:]
	return n
}

// timestamp reads the rest of a string that holds an RFC 3339 time in UTC.
func (s *scanner) timestamp() (t time.Time) {
	if text := s.text(); !strings.HasSuffix(text, "Z") || t.UnmarshalText([]byte(text)) != nil {
		s.fail()
	}
	return t
}

// Field is the position of a field in a JSON document, as byte offsets.
type Field struct {
	Begin int // start of its name or array element, or of the preceding comma
	Value int // start of its value
	End   int // end of its value
}

// FindField locates the field at path, as in IDPlace.Body. text must be valid JSON. Among duplicate
// names the last wins, as in IDPlace.Find, which is faster if the position is not needed.
func FindField(text []byte, path []string) (f Field, ok bool) {
	f.End = len(text)
	for _, name := range path {
		inner, ok := fieldIn(text[f.Value:f.End], name)
		if !ok {
			return Field{}, false
		}
		f = Field{Begin: f.Value + inner.Begin, Value: f.Value + inner.Value, End: f.Value + inner.End}
	}
	return f, len(path) > 0
}

// fieldIn finds a field of an object, or an element of an array.
func fieldIn(parent []byte, name string) (f Field, ok bool) {
	d := json.NewDecoder(bytes.NewReader(parent))
	first, err := d.Token()
	if err != nil || (first != json.Delim('{') && first != json.Delim('[')) {
		return f, false
	}
	for i := 0; d.More(); i++ {
		begin := int(d.InputOffset())
		var key json.Token
		if first == json.Delim('[') {
			key = strconv.Itoa(i)
		} else if key, err = d.Token(); err != nil {
			return Field{}, false
		}
		var value json.RawMessage
		if err := d.Decode(&value); err != nil {
			return Field{}, false
		}
		if end := int(d.InputOffset()); key == name {
			f = Field{Begin: begin, Value: end - len(value), End: end}
			ok = true
		}
	}
	return f, ok
}
