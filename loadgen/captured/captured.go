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
	"spillway/internal/intake"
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
)

// Errors of a whole file.
var (
	ErrNone    = errors.New("has no message")
	ErrTooMany = fmt.Errorf("has more than %d messages", MaxMessages)
)

// Errors of a line.
var (
	errNoUTF8   = errors.New("is no UTF-8")
	errNothing  = errors.New("is what RabbitMQ answers for an empty queue, and no message")
	errLongBody = fmt.Errorf("has a body of more than %d MiB", MaxBody>>20)
)

// IsFile reports whether a file has such messages, by the end of its name.
func IsFile(name string) bool {
	end := strings.ToLower(filepath.Ext(name))
	return end == ".jsonl" || end == ".ndjson"
}

// Read reads a whole file. The bodies may share its memory. An error about a line is an *intake.PlaceError.
func Read(file []byte) ([]Message, error) {
	text, err := intake.Bytes(file)
	if err != nil {
		return nil, err
	}
	if all := recordsOf(text); all != nil { // also over several lines, as some tools write it
		return add(nil, 1, all)
	}
	all := make([]Message, 0, min(MaxMessages, bytes.Count(text, []byte("\n"))+1)) // one after the other they would take five times as much
	for number := 1; len(text) > 0; number++ {
		line, rest, _ := bytes.Cut(text, []byte("\n"))
		text = rest
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		if all, err = readLine(all, number, line); err != nil {
			return nil, err
		}
	}
	if len(all) == 0 {
		return nil, ErrNone
	}
	return all, nil
}

// readLine adds the messages of a line.
func readLine(all []Message, number int, line []byte) ([]Message, error) {
	document := slices.Clip(bytes.TrimSpace(line))
	switch {
	case !utf8.Valid(line):
		return nil, &intake.PlaceError{Line: number, Err: errNoUTF8}
	case !json.Valid(line):
		return nil, noJSON(number, line)
	case string(document) == "[]":
		return nil, &intake.PlaceError{Line: number, Err: errNothing}
	}
	if records := recordsOf(line); records != nil {
		return add(all, number, records)
	}
	return addOne(all, number, Message{Body: document})
}

// noJSON says where a line stops being JSON.
func noJSON(number int, line []byte) error {
	err := json.Unmarshal(line, new(json.RawMessage))
	place := &intake.PlaceError{Line: number, Err: fmt.Errorf("a line has to be a whole document of JSON: %w", err)}
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		place.Column = int(syntax.Offset)
	}
	return place
}

// add adds messages that RabbitMQ has written into a line.
func add(all []Message, number int, records []record) ([]Message, error) {
	for i := range records {
		m, err := records[i].message()
		if err != nil {
			return nil, &intake.PlaceError{Line: number, Err: fmt.Errorf("message %d there: %w", i+1, err)}
		}
		if all, err = addOne(all, number, m); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func addOne(all []Message, number int, m Message) ([]Message, error) {
	if len(m.Body) > MaxBody {
		return nil, &intake.PlaceError{Line: number, Err: errLongBody}
	}
	if len(all) == MaxMessages {
		return nil, ErrTooMany
	}
	m.Line = number
	return append(all, m), nil
}
