package traffic

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/input/textfile"
	"spillway/loadgen/publish"
	"spillway/loadgen/template"
)

// sample is one rendered message, which is checked before a run starts.
type sample struct {
	body                  []byte
	contentType, encoding string // in lower case; the type without its parameters
}

// sampleOf renders the first message.
func sampleOf(t *publish.Templates) sample {
	first := &t.Bodies[0]
	m := testMessage()
	s := sample{body: first.Text.Append(nil, m)}
	if first.Of != nil {
		s.contentType = first.Of.ContentType
		s.encoding = first.Of.Own.ContentEncoding
	}
	for _, p := range t.Properties {
		switch {
		case p.Text == nil: // the template's error is reported elsewhere
		case p.Name == "content_type":
			s.contentType = p.Text.Text(m)
		case p.Name == "content_encoding":
			s.encoding = p.Text.Text(m)
		}
	}
	s.contentType, _, _ = strings.Cut(strings.ToLower(s.contentType), ";")
	s.contentType = strings.TrimSpace(s.contentType)
	s.encoding = strings.ToLower(s.encoding)
	return s
}

// isJSON reports whether the body is declared to be one uncompressed JSON document. Charsets count
// as uncompressed, because Spring AMQP and Celery put the charset into content_encoding.
func (s *sample) isJSON() bool {
	return (strings.HasSuffix(s.contentType, "/json") || strings.HasSuffix(s.contentType, "+json")) &&
		slices.Contains([]string{"", "identity", "utf-8", "utf8", "us-ascii"}, s.encoding)
}

const notJSONHint = "if the body is not JSON, set message.properties.content_type to its type"

var errEmptyBody = errors.New("is empty; write the body of a message into it, or set message.properties.content_type to application/octet-stream for an empty body")

// checkTemplate checks the message of a template. Without a content type, the file extension
// decides whether it is JSON.
func (s *sample) checkTemplate(file string) error {
	if s.contentType == "" && strings.EqualFold(filepath.Ext(file), ".json") {
		s.contentType = "application/json"
	}
	needsContent := s.contentType == "" || template.FormatOf(s.contentType, "") != template.Plain
	if needsContent && len(bytes.TrimSpace(s.body)) == 0 {
		return errEmptyBody
	}
	if line, err := s.syntaxError(); err != nil {
		return &textfile.PositionError{Line: line, Err: err}
	}
	return nil
}

// checkCaptured checks the first captured message. line is its line in the file.
func (s *sample) checkCaptured(line int) error {
	if _, err := s.syntaxError(); err != nil {
		return &textfile.PositionError{Line: line, Err: fmt.Errorf("payload: %w", err)}
	}
	return nil
}

// syntaxError returns the syntax error, and its line, of a body that should be JSON.
func (s *sample) syntaxError() (line int, err error) {
	if !s.isJSON() {
		return 0, nil
	}
	syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(s.body, new(json.RawMessage)))
	if !ok {
		return 0, nil
	}
	offset := max(0, min(int(syntax.Offset), len(bytes.TrimRight(s.body, " \t\r\n")))-1) // index of the offending byte, or of the last byte
	before := s.body[:offset]
	rest := s.body[offset:]
	remedy := "correct it"
	trimmed := bytes.TrimRight(before, " \t\r\n")
	switch {
	case bytes.HasPrefix(rest, []byte("#")), bytes.HasPrefix(rest, []byte("//")), bytes.HasPrefix(rest, []byte("/*")):
		remedy = "remove the comment, or write it as {{/* comment */}}"
	case bytes.HasSuffix(trimmed, []byte(",")) && bytes.IndexAny(rest, "}]") == 0:
		remedy = "remove the comma before it"
		before = trimmed
	case json.Valid(before) && bytes.IndexAny(rest, "{[") == 0:
		remedy = "keep one document, or put each on one line of a file named *.jsonl"
	}
	const around = 20 // bytes to show on each side
	near := s.body[max(0, offset-around):min(len(s.body), offset+around)]
	return 1 + bytes.Count(before, []byte("\n")), fmt.Errorf("invalid JSON near %q: %w; %s; %s", near, syntax, remedy, notJSONHint)
}
