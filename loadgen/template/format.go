package template

import (
	"encoding/json"
	"encoding/xml"
	"strings"
)

// Format is the syntax of the text around the values, which determines how they are escaped.
type Format uint8

const (
	// Plain inserts values unchanged.
	Plain Format = iota
	// JSON inserts values into a string, or as a standalone number or string.
	JSON
	// XML inserts values as character data or into an attribute.
	XML
)

// FormatOf detects a body's format from its content type or, without one, from its first character.
func FormatOf(contentType, body string) Format {
	body = strings.TrimSpace(body)
	switch {
	case strings.Contains(contentType, "json"):
		return JSON
	case strings.Contains(contentType, "xml"):
		return XML
	case contentType != "":
		return Plain
	case strings.HasPrefix(body, "{") || strings.HasPrefix(body, "["):
		return JSON
	case strings.HasPrefix(body, "<"):
		return XML
	default:
		return Plain
	}
}

// escape escapes s for use inside a string.
func (f Format) escape(s string) string {
	var out strings.Builder
	switch f {
	case JSON:
		encoder := json.NewEncoder(&out)
		encoder.SetEscapeHTML(false)
		_ = encoder.Encode(s) // encoding a string cannot fail
		return strings.TrimSuffix(out.String(), "\n")[1 : out.Len()-2]
	case XML:
		_ = xml.EscapeText(&out, []byte(s)) // writing to a Builder cannot fail
		return out.String()
	default:
		return s
	}
}

// jsonState tracks whether the current position of a JSON text is inside a string.
type jsonState struct {
	inString bool
	escaped  bool // the previous character was a backslash
}

func (s *jsonState) advance(text string) {
	for i := range len(text) {
		switch {
		case s.escaped:
			s.escaped = false
		case s.inString && text[i] == '\\':
			s.escaped = true
		case text[i] == '"':
			s.inString = !s.inString
		}
	}
}
