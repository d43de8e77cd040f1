// Package sample makes message templates from a user's own JSON message. Read drafts one from the
// names and forms of its fields, which is a guess. Probe mends a template that does not work,
// from what the service stored of the unchanged sample.
//
// Invariant: a template has all text of its sample, except the values that it replaces.
package sample

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// field is a string, a number, a boolean or a null in a JSON document.
type field struct {
	path   []string
	start  int    // offset of the value in the document
	value  string // as it is written, without quotes; of a number, without a final ".0"
	quoted bool
}

// fieldsOf returns the fields of a valid document, in the order of its text.
func fieldsOf(text string) []field {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	return nextFields(decoder, text, nil)
}

// nextFields returns the fields of the next value, which is at path.
func nextFields(d *json.Decoder, text string, path []string) (found []field) {
	const maxDepth = 8 // deeper fields identify a part of the message at most
	if len(path) > maxDepth {
		_ = d.Decode(new(json.RawMessage)) // the document is valid
		return nil
	}
	before := d.InputOffset()
	token, _ := d.Token()
	if open, ok := token.(json.Delim); ok {
		for i := 0; d.More(); i++ {
			name := any(i)
			if open == '{' {
				name, _ = d.Token()
			}
			found = append(found, nextFields(d, text, append(slices.Clip(path), fmt.Sprint(name)))...)
		}
		_, _ = d.Token()
		return found
	}
	if len(path) == 0 {
		return nil
	}
	raw := strings.TrimLeft(text[before:d.InputOffset()], ":, \t\r\n")
	start := int(d.InputOffset()) - len(raw)
	if strings.HasPrefix(raw, `"`) {
		return []field{{path: path, start: start + 1, value: raw[1 : len(raw)-1], quoted: true}}
	}
	return []field{{path: path, start: start, value: strings.TrimSuffix(raw, ".0")}}
}

func (f field) name() string { return f.path[len(f.path)-1] }

// pointer returns the field's JSON Pointer (RFC 6901).
func (f field) pointer() (text string) {
	for _, name := range f.path {
		text += "/" + strings.NewReplacer("~", "~0", "/", "~1").Replace(name)
	}
	return text
}

var (
	identifierName = regexp.MustCompile(`(^|[_.-])(?i:id|uid|uuid|guid|ref|reference|number)$|[a-z0-9](I[dD]|U(id|ID|uid|UID)|Guid|Ref|Reference|Number)$`)
	messageIDName  = regexp.MustCompile(`(?i)^((message|msg|event|request)[_-]?(id|uuid)|idempotency[_-]?key)$`)
	notAlnum       = regexp.MustCompile(`[^A-Za-z0-9]+`)
)

// isNamedLikeID reports whether the field's name is that of an id or a key.
func (f field) isNamedLikeID() bool {
	return identifierName.MatchString(f.name()) || messageIDName.MatchString(f.name())
}

// entity returns what the field identifies, in lower case: "order" for order_id and for order/id. It
// is "" for the id of the whole message or its payload.
func (f field) entity() string {
	name := f.name()
	at := identifierName.FindStringSubmatchIndex(name)
	switch {
	case at == nil:
	case at[4] >= 0:
		name = name[:at[4]]
	case at[0] > 0 || len(f.path) == 1:
		name = name[:at[0]]
	default:
		name = f.path[len(f.path)-2]
	}
	if name = strings.ToLower(notAlnum.ReplaceAllString(name, "")); slices.Contains([]string{"data", "payload", "body", "detail"}, name) {
		return ""
	}
	return name
}

// isRepeatOf reports whether two fields have the same key, which must stay equal in every message.
func (f field) isRepeatOf(other field) bool {
	const unmistakable = 8 // characters; a shorter value, such as 1, may be equal by chance
	return f.value == other.value && (f.entity() == other.entity() || len(f.value) >= unmistakable)
}

// literal returns a template that renders the text unchanged.
func literal(text string) string { return strings.ReplaceAll(text, "{{", `{{"{{"}}`) }

// render returns the template of a document. values has the templates of some fields, by their start.
func render(text string, fields []field, values map[int]string) string {
	var body strings.Builder
	done := 0
	for _, f := range fields {
		if value, replaced := values[f.start]; replaced {
			body.WriteString(literal(text[done:f.start]) + value)
			done = f.start + len(f.value)
		}
	}
	return body.String() + literal(text[done:])
}
