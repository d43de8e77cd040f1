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
	errNoText         = errors.New("there is no JSON string that could have a NUL character")
	errNoNumber       = errors.New("the field is not a number")
)

// Spoil corrupts a user's message body as b specifies, in place if possible. It returns an error if
// the body cannot be made invalid in that way.
func (b *Bad) Spoil(body []byte) ([]byte, error) { return b.spoil(body, 0) }

// spoil is Spoil for a message with a turn; see Templates.turnOf.
func (b *Bad) spoil(body []byte, turn int64) ([]byte, error) {
	switch {
	case b.spoilsTextsInTurn():
		return spoilText(body, turn)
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
		return appendNUL(body, field.End-1), nil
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

// spoilsTextsInTurn reports whether each message of this kind has the NUL character in another text.
func (b *Bad) spoilsTextsInTurn() bool { return b.Kind == NULCharacter && b.Field == nil }

// appendNUL inserts an escaped NUL character before the closing quote of a string.
func appendNUL(body []byte, end int) []byte { return slices.Insert(body, end, []byte(`\u0000`)...) }

// spoilText appends a NUL character to the text whose turn it is.
func spoilText(body []byte, turn int64) ([]byte, error) {
	texts := envelope.PlainTexts(body)
	if len(texts) == 0 {
		return body, errNoText
	}
	return appendNUL(body, texts[turn%int64(len(texts))].End), nil
}

// turnBlock is the number of messages within which turnOf counts, which bounds its cost.
const turnBlock = 1024

// turnOf numbers the messages of one type that are invalid in one way, so that the first n of them spoil n different
// texts. In a long run, each block of messages starts one text later.
func (t *Templates) turnOf(seq int64, bad *Bad) int64 {
	_, version := t.aggregate(seq)
	turn := seq / turnBlock
	for earlier := seq - seq%turnBlock; earlier < seq; earlier++ {
		if _, other := t.aggregate(earlier); t.textsOf(other) == t.textsOf(version) && t.draw(earlier).bad == bad {
			turn++
		}
	}
	return turn
}

// spoilOrTruncate returns body, corrupted as b specifies. A body that cannot be made invalid in that way is
// truncated instead.
func (b *Bad) spoilOrTruncate(body []byte, turn int64) []byte {
	if b.Kind == "" {
		return body
	}
	broken, err := b.spoil(body, turn)
	if err != nil {
		broken, _ = truncate(body)
	}
	return broken
}
