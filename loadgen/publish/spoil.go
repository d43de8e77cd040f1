package publish

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/envelope"
)

var (
	errNoCut     = errors.New("a cut breaks only JSON and XML")
	errNoField   = errors.New("there is no field")
	errNoVersion = errors.New("there is neither a number nor a text in the field")
	errNoNumber  = errors.New("there is no number in the field")
)

// Spoil breaks a body of the user's, in place where it can. It gives an error for one that cannot be bad in this way.
func (b *Bad) Spoil(body []byte) ([]byte, error) {
	switch {
	case b.Kind == BadJSON:
		return cut(body)
	case b.Kind == EmptyID && b.Field == nil: // it stands beside the body
		return body, nil
	}
	field, there := envelope.FindField(body, b.Field)
	switch {
	case !there:
		return body, fmt.Errorf("%w /%s", errNoField, strings.Join(b.Field, "/"))
	case b.Kind == UnknownSchema:
		return unknownVersion(body, field)
	case b.Kind == OutOfRange:
		return outOfRange(body, field)
	default:
		return without(body, field), nil
	}
}

// cut leaves the first half, as if the rest was never written.
func cut(body []byte) ([]byte, error) {
	text := bytes.TrimSpace(body)
	if len(text) < 2 || !strings.ContainsRune(`{["<`, rune(text[0])) {
		return body, errNoCut
	}
	return text[:len(text)/2], nil
}

// without takes a field out of its object or array, with one of the commas around it.
func without(body []byte, f envelope.Field) []byte {
	end := f.End
	if body[f.Begin] != ',' { // it is the first
		if rest := bytes.TrimLeft(body[end:], " \t\r\n"); rest[0] == ',' {
			end = len(body) - len(rest) + 1
		}
	}
	return slices.Delete(body, f.Begin, end)
}

// farVersion goes before the first digit of a version, which nobody knows then: 2 becomes 992, and v1.0 becomes v991.0.
const farVersion = "99"

func unknownVersion(body []byte, f envelope.Field) ([]byte, error) {
	value := body[f.Value:f.End]
	digit, isText := bytes.IndexAny(value, "0123456789"), value[0] == '"'
	switch {
	case !isText && (digit < 0 || strings.ContainsRune("{[", rune(value[0]))):
		return body, errNoVersion
	case digit < 0:
		digit = len(value) - 1
	}
	return slices.Insert(body, f.Value+digit, []byte(farVersion)...), nil
}

// farNumber is more than anybody orders, and fits into every type that a number may have: above 2^31 a service could refuse it for that.
const farNumber = "2000000000"

// outOfRange puts that number in place of another, which may stand in quotation marks.
func outOfRange(body []byte, f envelope.Field) ([]byte, error) {
	begin, end := f.Value, f.End
	if body[begin] == '"' {
		begin, end = begin+1, end-1
	}
	number := body[begin:end]
	if len(number) == 0 || !strings.ContainsRune("-0123456789", rune(number[0])) || !json.Valid(number) {
		return body, errNoNumber
	}
	return slices.Replace(body, begin, end, []byte(farNumber)...), nil
}

// in returns a body as its message is to have it. One that cannot be bad in this way is cut.
func (b *Bad) in(body []byte) []byte {
	if b.Kind == "" {
		return body
	}
	broken, err := b.Spoil(body)
	if err != nil {
		broken, _ = cut(body)
	}
	return broken
}
