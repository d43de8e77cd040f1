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
	errCannotTruncate = errors.New("only JSON and XML can be made invalid by truncation")
	errNoField        = errors.New("there is no field")
	errNoVersion      = errors.New("the field is neither a number nor a string")
	errNoNumber       = errors.New("the field is not a number")
)

// Spoil corrupts a user's message body as b specifies, in place if possible. It returns an error if
// the body cannot be made invalid in that way.
func (b *Bad) Spoil(body []byte) ([]byte, error) {
	switch {
	case b.Kind == BadJSON:
		return truncate(body)
	case b.Kind == EmptyID && b.Field == nil: // the id is not in the body
		return body, nil
	}
	field, found := envelope.FindField(body, b.Field)
	switch {
	case !found:
		return body, fmt.Errorf("%w /%s", errNoField, strings.Join(b.Field, "/"))
	case b.Kind == UnknownSchema:
		return unknownVersion(body, field)
	case b.Kind == OutOfRange:
		return outOfRange(body, field)
	default:
		return removeField(body, field), nil
	}
}

// truncate keeps the first half of the body.
func truncate(body []byte) ([]byte, error) {
	text := bytes.TrimSpace(body)
	if len(text) < 2 || !strings.ContainsRune(`{["<`, rune(text[0])) {
		return body, errCannotTruncate
	}
	return text[:len(text)/2], nil
}

// removeField removes a field from its object or array, with one adjacent comma.
func removeField(body []byte, f envelope.Field) []byte {
	end := f.End
	if body[f.Begin] != ',' { // the field is the first element
		if rest := bytes.TrimLeft(body[end:], " \t\r\n"); rest[0] == ',' {
			end = len(body) - len(rest) + 1
		}
	}
	return slices.Delete(body, f.Begin, end)
}

// unknownVersionPrefix is inserted before the first digit of a version to make it unknown: 2 becomes 992, and
// v1.0 becomes v991.0.
const unknownVersionPrefix = "99"

func unknownVersion(body []byte, f envelope.Field) ([]byte, error) {
	value := body[f.Value:f.End]
	digit, isText := bytes.IndexAny(value, "0123456789"), value[0] == '"'
	switch {
	case !isText && (digit < 0 || strings.ContainsRune("{[", rune(value[0]))):
		return body, errNoVersion
	case digit < 0:
		digit = len(value) - 1
	}
	return slices.Insert(body, f.Value+digit, []byte(unknownVersionPrefix)...), nil
}

// outOfRangeNumber is an implausible order quantity that still fits a 32-bit integer, so a service does
// not reject it merely for its type.
const outOfRangeNumber = "2000000000"

// outOfRange replaces a number, which may be quoted, with outOfRangeNumber.
func outOfRange(body []byte, f envelope.Field) ([]byte, error) {
	begin, end := f.Value, f.End
	if body[begin] == '"' {
		begin, end = begin+1, end-1
	}
	number := body[begin:end]
	if len(number) == 0 || !strings.ContainsRune("-0123456789", rune(number[0])) || !json.Valid(number) {
		return body, errNoNumber
	}
	return slices.Replace(body, begin, end, []byte(outOfRangeNumber)...), nil
}

// spoilOrTruncate returns body, corrupted as b specifies. A body that cannot be made invalid in that way is
// truncated instead.
func (b *Bad) spoilOrTruncate(body []byte) []byte {
	if b.Kind == "" {
		return body
	}
	broken, err := b.Spoil(body)
	if err != nil {
		broken, _ = truncate(body)
	}
	return broken
}
