// Package captured reads messages that were captured from a broker, so that they can be replayed.
//
// The file has one JSON document per line: either a message body, or a RabbitMQ record that
// includes the properties and headers (see record.go). One file may mix both kinds and contain
// empty lines.
//
// A new capture format goes into record.go.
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

// Message is one captured message.
type Message struct {
	Line int // 1-based line number in the file
	Body []byte
	Head *Head // nil if the file has only the body
}

// Head holds a message's routing key, properties and headers.
type Head struct {
	RoutingKey                       string
	ContentType, CorrelationID, Type string
	Own                              broker.Own // the message's remaining properties and its headers, which spillway passes on; read-only
}

// Limits on a file, whose messages are kept in memory.
const (
	MaxMessages = 100_000
	MaxBody     = 1 << 20 // bytes; the same limit as for generated bodies
	// maxHeaderValues limits the headers of all messages, including nested values, because each
	// takes many times its text size in memory.
	maxHeaderValues = 30 * MaxMessages
)

// Errors about the file as a whole.
var (
	ErrNone    = errors.New("has no messages; write one JSON document per line, or capture from a queue that has messages")
	ErrTooMany = fmt.Errorf("has more than %d messages", MaxMessages)
)

// Errors about one line.
var (
	errInvalidUTF8   = errors.New("is not valid UTF-8; save the file as UTF-8")
	errEmptyResponse = errors.New("is RabbitMQ's response for an empty queue, not a message")
	errComment       = errors.New("is a comment, which JSON does not allow; remove the line")
	errHeaderValues  = fmt.Errorf("brings the file to more than %d header values; capture fewer messages", maxHeaderValues)
	errLongBody      = fmt.Errorf("has a body of more than %d MiB", MaxBody>>20)
)

// IsFile reports whether name has the extension of a capture file: .jsonl or .ndjson.
func IsFile(name string) bool {
	extension := strings.ToLower(filepath.Ext(name))
	return extension == ".jsonl" || extension == ".ndjson"
}

// Read parses the contents of a capture file. An error about a line is a *textfile.PositionError.
func Read(file []byte) ([]Message, error) {
	text := textfile.Bytes(file)
	if err := textfile.Check(text); err != nil {
		return nil, err
	}

	r := reader{messages: make([]Message, 0, min(MaxMessages, bytes.Count(text, []byte("\n"))+1))} // allocated once: growing the slice by appends would allocate five times as much
	if found, err := r.addRecords(1, text); err != nil {                                           // try the whole file as one response of the management API, which some tools spread over several lines
		return nil, err
	} else if found {
		return r.messages, nil
	}

	number := 0
	for line := range bytes.Lines(text) {
		number++
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		if err := r.addLine(number, bytes.TrimSuffix(line, []byte("\n"))); err != nil {
			return nil, err
		}
	}

	if len(r.messages) == 0 {
		return nil, ErrNone
	}
	return r.messages, nil
}

// reader collects the messages of a file.
type reader struct {
	messages     []Message
	headerValues int // number of header values so far; see maxHeaderValues
}

// addLine adds the messages of a line.
func (r *reader) addLine(number int, line []byte) error {
	document := slices.Clip(bytes.TrimSpace(line))
	switch {
	case !utf8.Valid(line):
		return atLine(number, errInvalidUTF8)
	case document[0] == '#' || bytes.HasPrefix(document, []byte("//")):
		return atLine(number, errComment)
	case !json.Valid(line):
		return syntaxError(number, line)
	case string(document) == "[]":
		return atLine(number, errEmptyResponse)
	}

	if found, err := r.addRecords(number, line); found {
		return err
	}
	return atLine(number, r.add(Message{Line: number, Body: document}))
}

// addRecords adds the messages in a response of RabbitMQ's management API, or in a record of its
// tracing plugin. It returns false for any other text.
func (r *reader) addRecords(number int, text []byte) (found bool, err error) {
	if err := errorResponse(text); err != nil {
		return true, atLine(number, err)
	}

	found, err = eachRecord(text, func(rec *record) error {
		m, err := rec.message()
		m.Line = number
		if err != nil {
			return err
		}
		return r.add(m)
	})
	return found, atLine(number, err)
}

// atLine adds the line number to err, unless err is about the file as a whole.
func atLine(number int, err error) error {
	if err == nil || errors.Is(err, ErrTooMany) {
		return err
	}
	return &textfile.PositionError{Line: number, Err: err}
}

// syntaxError returns the position at which a line stops being valid JSON.
func syntaxError(number int, line []byte) error {
	err := json.Unmarshal(line, new(json.RawMessage))
	positionErr := &textfile.PositionError{Line: number, Err: fmt.Errorf("each line must be a complete JSON document: %w", err)}
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		positionErr.Column = int(syntax.Offset)
	}
	return positionErr
}

func (r *reader) add(m Message) error {
	if m.Head != nil {
		for _, h := range m.Head.Own.Headers {
			r.headerValues += 1 + countNested(h.Data)
		}
	}

	switch {
	case len(m.Body) > MaxBody:
		return errLongBody
	case len(r.messages) == MaxMessages:
		return ErrTooMany
	case r.headerValues > maxHeaderValues:
		return errHeaderValues
	}

	r.messages = append(r.messages, m)
	return nil
}
