package publish

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/envelope"
)

var (
	errCannotTruncate = errors.New("only JSON and XML can be made invalid by truncation")
	errNoField        = errors.New("there is no field")
	errNoVersion      = errors.New("the field is neither a number nor a string")
	errNoText         = errors.New("there is no JSON string that could have a NUL character")
	errNoNumber       = errors.New("the field is not a number")
)

// Spoil corrupts a user's message body as b specifies, in place if possible. It returns an error if
// the body cannot be made invalid in that way.
func (b *Bad) Spoil(body []byte) ([]byte, error) { return b.spoil(body, 0) }

// spoil is Spoil for the message with a sequence number.
func (b *Bad) spoil(body []byte, seq int64) ([]byte, error) {
	switch {
	case b.Kind == NULCharacter && b.Field == nil:
		return appendNUL(body, plainTexts(body), seq)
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
	case b.Kind == NULCharacter && body[field.Value] != '"':
		return body, errNoText
	case b.Kind == NULCharacter:
		return appendNUL(body, []int{field.End - 1}, 0)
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
	digit := bytes.IndexAny(value, "0123456789")
	isText := value[0] == '"'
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
	begin := f.Value
	end := f.End
	if body[begin] == '"' {
		begin++
		end--
	}
	number := body[begin:end]
	if len(number) == 0 || !strings.ContainsRune("-0123456789", rune(number[0])) || !json.Valid(number) {
		return body, errNoNumber
	}
	return slices.Replace(body, begin, end, []byte(outOfRangeNumber)...), nil
}

// appendNUL inserts an escaped NUL character at one of the ends of some strings. They take turns.
func appendNUL(body []byte, ends []int, seq int64) ([]byte, error) {
	if len(ends) == 0 {
		return body, errNoText
	}
	return slices.Insert(body, ends[seq%int64(len(ends))], []byte(`\u0000`)...), nil
}

var (
	jsonString = regexp.MustCompile(`("(?:[^"\\]|\\.)*")\s*:?`)
	// parsedText matches the start of a UUID or a time, and a number. A service would fail to parse those,
	// and never send them to its database.
	parsedText = regexp.MustCompile(`^"([[:xdigit:]]{8}-[[:xdigit:]]{4}-|\d{4}-\d\d-\d\d|[\d.-]+")`)
)

// plainTexts returns the offsets of the closing quotes of the free texts in a JSON document.
func plainTexts(body []byte) (ends []int) {
	if !json.Valid(body) {
		return nil
	}
	for _, match := range jsonString.FindAllSubmatchIndex(body, -1) {
		if isName := body[match[1]-1] == ':'; !isName && !parsedText.Match(body[match[2]:match[3]]) {
			ends = append(ends, match[3]-1)
		}
	}
	return ends
}

// spoilOrTruncate returns body, corrupted as b specifies. A body that cannot be made invalid in that way is
// truncated instead.
func (b *Bad) spoilOrTruncate(body []byte, seq int64) []byte {
	if b.Kind == "" {
		return body
	}
	broken, err := b.spoil(body, seq)
	if err != nil {
		broken, _ = truncate(body)
	}
	return broken
}
