package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"spillway/internal/envelope"
	"spillway/internal/input/textfile"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/loadgen/template"
)

// sample is a user's message as a template, in which an id and a key differ between messages.
type sample struct {
	body    string
	idPlace string   // value of message.id; "" if the body has no id
	notes   []string // what was replaced and what was not, for the user to check
}

// maxSample, in bytes, is far above any message that a person would edit.
const maxSample = 1 << 20

var errNotOneJSON = errors.New("want one JSON message; for another format, or a .jsonl file of captured messages, omit --message and name the file in the profile")

// readSample reads a JSON message. subject is the name of its queue or its URL, which hints at its key.
func readSample(path, subject string) (s sample, err error) {
	text, err := textfile.ReadFile(path, maxSample)
	if err == nil {
		text, err = textfile.Bytes(text)
	}
	if err != nil {
		return s, err
	}
	text = bytes.TrimRight(text, " \t\n")
	switch invalid, isInvalid := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage))); {
	case !utf8.Valid(text):
		return s, errors.New("it is not valid UTF-8; save it as UTF-8")
	case template.FirstValue(text) != "":
		return sample{body: string(text), notes: []string{"it has placeholders, and was copied unchanged"}}, nil
	case isInvalid:
		return s, fmt.Errorf("line %d: %w; %w", 1+bytes.Count(text[:max(0, invalid.Offset-1)], []byte("\n")), invalid, errNotOneJSON)
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return propose(string(text), identifiers(decoder, text, nil), subject), nil
}

// identifier is a field of a sample whose name and value look like an id or a key.
type identifier struct {
	path  []string
	start int    // offset of the value in the sample
	value string // without quotes
	keep  bool   // it is never replaced, but a table may want it unique, like an e-mail address
}

var (
	identifierName  = regexp.MustCompile(`(^|[_.-])(?i:id|uuid|guid|ref|reference|number)$|[a-z0-9](I[dD]|U(uid|UID)|Guid|Ref|Reference|Number)$`)
	identifierValue = regexp.MustCompile(`^\w[\w-]{0,99}$`)
	uniqueName      = regexp.MustCompile(`(?i)(e_?mail|user_?name|slug)$`)
	messageIDName   = regexp.MustCompile(`(?i)^((message|msg|event|request)[_-]?(id|uuid)|idempotency[_-]?key)$`)
)

// identifiers returns those of the next value of a valid document, which is at path.
func identifiers(d *json.Decoder, text []byte, path []string) (found []identifier) {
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
			found = append(found, identifiers(d, text, append(slices.Clip(path), fmt.Sprint(name)))...)
		}
		_, _ = d.Token()
		return found
	}
	raw := strings.TrimLeft(string(text[before:d.InputOffset()]), ":, \t\n")
	f, quoted := identifier{path: path, start: int(d.InputOffset()) - len(raw), value: strings.TrimSuffix(raw, ".0")}, strings.HasPrefix(raw, `"`)
	if quoted {
		f.start, f.value = f.start+1, raw[1:len(raw)-1]
	}
	if len(path) > 0 && (identifierName.MatchString(f.name()) || messageIDName.MatchString(f.name())) && identifierValue.MatchString(f.value) && (quoted || f.isInteger()) {
		return []identifier{f}
	}
	if f.keep = quoted && len(path) > 0 && uniqueName.MatchString(f.name()); f.keep {
		return []identifier{f}
	}
	return nil
}

func (f identifier) name() string { return f.path[len(f.path)-1] }

func (f identifier) isInteger() bool { return strings.Trim(f.value, "0123456789") == "" }

func (f identifier) isUUID() bool {
	_, ok := envelope.ParseUUID(strings.ToLower(f.value))
	return ok
}

// pointer returns the field's JSON Pointer (RFC 6901).
func (f identifier) pointer() (text string) {
	for _, name := range f.path {
		text += "/" + strings.NewReplacer("~", "~0", "/", "~1").Replace(name)
	}
	return text
}

// entity returns what the field identifies, in lower case: "order" for order_id and for order/id. It
// is "" for the id of the whole message or its payload.
func (f identifier) entity() string {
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
	if name = strings.ToLower(invalidNameChars.ReplaceAllString(name, "")); slices.Contains([]string{"data", "payload", "body", "detail"}, name) {
		return ""
	}
	return name
}

// unique returns a template for values of the same form that differ between messages, and by which
// a row can be traced to its message.
func (f identifier) unique() string {
	prefix := strings.TrimRight(f.value, "0123456789")
	switch {
	case f.isUUID():
		return "{{uuid 4}}"
	case strings.Trim(prefix, "0123456789_-") == "":
		return "{{run}}{{seq}}"
	case strings.HasSuffix(prefix, "-") || strings.HasSuffix(prefix, "_") || !strings.ContainsAny(prefix, "0123456789"):
		return prefix + "{{seq}}"
	default:
		return f.value + "-{{seq}}"
	}
}

// chooseFields returns the indexes of the message's id and of its key, or -1. Other identifiers, such as that of
// a customer, must stay as they are, since they may refer to existing rows.
func chooseFields(fields []identifier, subject string) (id, key int) {
	subject = strings.ToLower(invalidNameChars.ReplaceAllString(subject, ""))
	id = slices.IndexFunc(fields, func(f identifier) bool { return messageIDName.MatchString(f.name()) })
	if id < 0 {
		id = slices.IndexFunc(fields, func(f identifier) bool { return len(f.path) == 1 && f.entity() == "" })
	}
	for _, isKey := range []func(entity string) bool{
		func(entity string) bool { return len(entity) > 2 && strings.Contains(subject, entity) },
		func(entity string) bool { return entity == "" },
		func(entity string) bool { return entity == "order" },
		func(string) bool { return id < 0 },
	} {
		for i, f := range fields {
			if i != id && !messageIDName.MatchString(f.name()) && isKey(f.entity()) {
				return id, i
			}
		}
	}
	return id, -1
}

// propose makes a template of a sample, and keeps all its other text.
func propose(text string, fields []identifier, subject string) (s sample) {
	slices.SortStableFunc(fields, func(a, b identifier) int { return len(a.path) - len(b.path) })
	candidates := slices.DeleteFunc(slices.Clone(fields), func(f identifier) bool { return f.keep })
	id, key := chooseFields(candidates, subject)
	templates := map[[2]string]string{} // by entity and value, so that a key that is repeated stays equal
	for _, i := range []int{id, key} {
		if i < 0 {
			continue
		}
		f, value := candidates[i], candidates[i].unique()
		if i == id && f.isUUID() {
			value, s.idPlace = "{{id}}", "body:"+f.pointer()
		}
		if templates[[2]string{f.entity(), f.value}] == "" {
			templates[[2]string{f.entity(), f.value}], s.notes = value, append(s.notes, describeProposal(f, value))
		}
	}
	var kept []string
	var body strings.Builder
	literal, done := strings.NewReplacer("{{", `{{"{{"}}`), 0
	slices.SortFunc(fields, func(a, b identifier) int { return a.start - b.start })
	for _, f := range fields {
		value, replaced := templates[[2]string{f.entity(), f.value}]
		if !replaced {
			kept = append(kept, f.pointer())
			continue
		}
		body.WriteString(literal.Replace(text[done:f.start]) + value)
		done = f.start + len(f.value)
	}
	s.body, s.notes = body.String()+literal.Replace(text[done:]), append(s.notes, describeKept(kept, len(templates) == 0)...)
	return s
}

func describeProposal(f identifier, value string) string {
	text := profile.Printable(f.pointer()) + " is now " + value
	switch value {
	case "{{id}}":
		return text + ", the id of the message"
	case "{{run}}{{seq}}":
		return text + ", a key that needs a bigint column"
	default:
		return text + ", a key by which rows are traced to their message"
	}
}

func describeKept(pointers []string, nothingReplaced bool) []string {
	const maxListed = 8
	if nothingReplaced {
		return []string{"no field looks like an id, so all messages are equal; put {{id}} or a key such as order-{{seq}} into a field that the service stores"}
	}
	if len(pointers) == 0 {
		return nil
	}
	text := profile.Printable(strings.Join(pointers[:min(len(pointers), maxListed)], ", "))
	if len(pointers) > maxListed {
		text += " and " + result.Plural(len(pointers)-maxListed, "other field")
	}
	return []string{"the same in every message: " + text + "; add {{seq}} to any that must be unique"}
}
