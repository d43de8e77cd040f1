package envelope

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"time"
	"unsafe"
)

// scan reads the bodies that this build writes, at a fraction of what encoding/json takes. It is a shortcut and no second
// opinion: ok is false for whatever looks otherwise (another order of fields, an escape, a byte outside ASCII, a number with
// a fraction, bad JSON), and then encoding/json decides. What it does read, it reads as that package would; a fuzz test
// compares the two.
func (o *Order) scan(body []byte) (ok bool) {
	s := scanner{rest: unsafe.String(unsafe.SliceData(body), len(body))}
	o.ID = s.after(`{"id":"`).text()
	o.Type = s.after(`,"type":"`).text()
	o.SchemaVersion = int(s.after(`,"schema_version":`).number())
	o.OccurredAt = s.after(`,"occurred_at":"`).instant()
	o.Producer = s.after(`,"producer":"`).text()
	o.CorrelationID = s.after(`,"correlation_id":"`).text()
	o.CausationID = s.after(`,"causation_id":"`).text()
	o.Aggregate.Type = s.after(`,"aggregate":{"type":"`).text()
	o.Aggregate.ID = s.after(`,"id":"`).text()
	o.Aggregate.Version = s.after(`,"version":`).number()
	o.Data.SKU = s.after(`},"data":{"sku":"`).text()
	o.Data.Count = int(s.after(`,"count":`).number())
	if strings.HasPrefix(s.rest, priorityName) {
		o.Data.Priority = int(s.after(priorityName).number())
	}
	s.after("}")
	if strings.HasPrefix(s.rest, padName) {
		s.after(padName).pad()
	}
	return strings.TrimLeft(s.rest, " ") == "}"
}

// scanner takes what it expects off a text. After anything else the rest is empty, and no value counts.
type scanner struct{ rest string }

func (s *scanner) fail() { s.rest = "" }

// after passes over what has to come next. It is inlined, so a constant is compared without a call.
func (s *scanner) after(expected string) *scanner {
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
	s.after(`"`)
	return text
}

// pad passes over the rest of the string that only fills a body, and is its last.
func (s *scanner) pad() {
	end := strings.LastIndexByte(s.rest, '"')
	if end < 0 || strings.Count(s.rest[:end], "x") != end {
		s.fail()
		return
	}
	s.rest = s.rest[end+1:]
}

// maxDigits is how many digits a number may have: as many as always fit into 63 bits.
const maxDigits = 18

// number reads a whole number that does not begin with a zero, unless it is one. What follows it is the business of who reads that.
func (s *scanner) number() (n int64) {
	digits := 0
	for digits < len(s.rest) && s.rest[digits] >= '0' && s.rest[digits] <= '9' {
		n = n*10 + int64(s.rest[digits]-'0')
		if digits++; digits > maxDigits {
			break
		}
	}
	if digits == 0 || digits > maxDigits || s.rest[0] == '0' && digits > 1 {
		s.fail()
		return 0
	}
	s.rest = s.rest[digits:]
	return n
}

func (s *scanner) instant() time.Time {
	t, ok := parseInstant(s.text())
	if !ok {
		s.fail()
	}
	return t
}

// Field is where a field stands in a text of JSON, in bytes.
type Field struct {
	Begin int // of its name or, in an array, its value; or of the comma before that
	Value int // where its value begins
	End   int // of both
}

// FindField finds the field to which names lead, as in IDPlace.Body. The text must be sound. Of fields with the same name it is the last, as for
// IDPlace.Find, which needs no place in the text and takes less time.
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
	if err != nil || first != json.Delim('{') && first != json.Delim('[') {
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
			f, ok = Field{Begin: begin, Value: end - len(value), End: end}, true
		}
	}
	return f, ok
}
