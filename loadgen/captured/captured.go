// Package captured reads messages that somebody took from a broker, so that they can be sent again.
//
// The file has a document of JSON in each line: the body of a message, or a message as RabbitMQ writes it down, with all that stood beside the body
// (record.go). Bodies of both kinds, and empty lines, can stand in one file.
package captured

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"spillway/internal/broker"
	"spillway/internal/input/textfile"
)

// Message is one of them.
type Message struct {
	Line int // in the file, from 1
	Body []byte
	Head *Head // nil where the file has only the body
}

// Head is what stood beside the body of a message.
type Head struct {
	RoutingKey                       string
	ContentType, CorrelationID, Type string
	Own                              broker.Own // to be read only
}

// Bounds of a file, whose messages are kept in memory.
const (
	MaxMessages = 100_000
	MaxBody     = 1 << 20 // bytes; as long as other bodies of a run can be
	// maxHeaderValues bounds the headers of all messages, with the values in their lists and tables: each takes many times its text in memory.
	maxHeaderValues = 30 * MaxMessages
)

// Errors of a whole file.
var (
	ErrNone    = errors.New("has no message; write one JSON document a line, or capture from a queue that has messages")
	ErrTooMany = fmt.Errorf("has more than %d messages", MaxMessages)
)

// Errors of a line.
var (
	errNoUTF8       = errors.New("is no UTF-8")
	errNothing      = errors.New("is what RabbitMQ answers for an empty queue, and no message")
	errComment      = errors.New("is a comment, which JSON does not have; remove the line")
	errHeaderValues = fmt.Errorf("brings the file to more than %d header values; capture fewer messages", maxHeaderValues)
	errLongBody     = fmt.Errorf("has a body of more than %d MiB", MaxBody>>20)
)

// IsFile reports whether a file has such messages, by the end of its name.
func IsFile(name string) bool {
	end := strings.ToLower(filepath.Ext(name))
	return end == ".jsonl" || end == ".ndjson"
}

// Read reads a whole file. The bodies may share its memory. An error about a line is an *textfile.PlaceError.
func Read(file []byte) ([]Message, error) {
	text, err := textfile.Bytes(file)
	if err != nil {
		return nil, err
	}
	r := reader{all: make([]Message, 0, min(MaxMessages, bytes.Count(text, []byte("\n"))+1))} // one after the other they would take five times as much
	if found, err := r.response(1, text); err != nil {                                        // also over several lines, as some tools write it
		return nil, err
	} else if found {
		return r.all, nil
	}
	number := 0
	for line := range bytes.Lines(text) {
		if number++; len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		if err := r.line(number, bytes.TrimSuffix(line, []byte("\n"))); err != nil {
			return nil, err
		}
	}
	if len(r.all) == 0 {
		return nil, ErrNone
	}
	return r.all, nil
}

// reader collects the messages of a file.
type reader struct {
	all    []Message
	values int // in the headers so far, see maxHeaderValues
}

// line adds the messages of a line.
func (r *reader) line(number int, line []byte) error {
	document := slices.Clip(bytes.TrimSpace(line))
	switch {
	case !utf8.Valid(line):
		return placed(number, errNoUTF8)
	case document[0] == '#' || bytes.HasPrefix(document, []byte("//")):
		return placed(number, errComment)
	case !json.Valid(line):
		return noJSON(number, line)
	case string(document) == "[]":
		return placed(number, errNothing)
	}
	if found, err := r.response(number, line); found {
		return err
	}
	return placed(number, r.add(Message{Line: number, Body: document}))
}

// response adds the messages of a text that RabbitMQ has written, and reports false for any other.
func (r *reader) response(number int, text []byte) (found bool, err error) {
	if err := errorResponse(text); err != nil {
		return true, placed(number, err)
	}
	found, err = eachRecord(text, func(one *record) error {
		m, err := one.message()
		if m.Line = number; err != nil {
			return err
		}
		return r.add(m)
	})
	return found, placed(number, err)
}

// placed returns an error with its line, unless it is about the whole file.
func placed(number int, err error) error {
	if err == nil || errors.Is(err, ErrTooMany) {
		return err
	}
	return &textfile.PlaceError{Line: number, Err: err}
}

// noJSON says where a line stops being JSON.
func noJSON(number int, line []byte) error {
	err := json.Unmarshal(line, new(json.RawMessage))
	place := &textfile.PlaceError{Line: number, Err: fmt.Errorf("a line has to be a whole document of JSON: %w", err)}
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		place.Column = int(syntax.Offset)
	}
	return place
}

func (r *reader) add(m Message) error {
	if m.Head != nil {
		for _, h := range m.Head.Own.Headers {
			r.values += 1 + nested(h.Data)
		}
	}
	switch {
	case len(m.Body) > MaxBody:
		return errLongBody
	case len(r.all) == MaxMessages:
		return ErrTooMany
	case r.values > maxHeaderValues:
		return errHeaderValues
	}
	r.all = append(r.all, m)
	return nil
}
