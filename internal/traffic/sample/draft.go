package sample

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"spillway/internal/input/textfile"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/loadgen/template"
)

// Draft is a user's message as a template, in which an id and a key differ between messages.
type Draft struct {
	Sample  string // the message itself; "" if it was a template already
	Body    string
	IDPlace string   // value of message.id; "" if the body has no id
	Notes   []string // what was replaced and what was not, for the user to check
	// Withheld has the permissions that the sample's file denies to group and others. Its copies deny them too.
	Withheld fs.FileMode
}

// FileOf returns the name under which the sample of a template is kept: message.sample.json for message.json.
func FileOf(body string) string {
	extension := filepath.Ext(body)
	return strings.TrimSuffix(body, extension) + ".sample" + extension
}

// maxSample, in bytes, is far above any message that a person would edit.
const maxSample = 1 << 20

var errNotOneJSON = errors.New("want one JSON message; for another format, or a .jsonl file of captured messages, omit --message and name the file in the profile")

// Service is what is known of the service that gets the messages.
type Service struct {
	Subject string // the name of its queue or its URL, which hints at the key
	Running bool   // it keeps the rows of earlier runs
}

// Read drafts a template from a JSON message.
func Read(path string, service Service) (Draft, error) {
	text, err := readText(path)
	if err != nil {
		return Draft{}, err
	}
	if template.FirstValue(text) != "" {
		return Draft{Body: string(text), Notes: []string{"it has placeholders, and was copied unchanged"}}, nil
	}
	if err := checkJSON(text); err != nil {
		return Draft{}, fmt.Errorf("%w; %w", err, errNotOneJSON)
	}
	return propose(string(text), service), nil
}

func readText(path string) ([]byte, error) {
	text, err := textfile.ReadText(path, maxSample)
	if err == nil && !utf8.Valid(text) {
		err = errors.New("it is not valid UTF-8; save it as UTF-8")
	}
	return bytes.TrimRight(text, " \t\n"), err
}

func checkJSON(text []byte) error {
	if invalid, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage))); ok {
		return fmt.Errorf("line %d: %w", 1+bytes.Count(text[:max(0, invalid.Offset-1)], []byte("\n")), invalid)
	}
	return nil
}

const runKey = "{{run}}{{seq}}"

// propose makes a template of a sample, and keeps all its other text.
func propose(text string, service Service) Draft {
	fields := fieldsOf(text)
	candidates := identifiersOf(fields)
	id, key := chooseFields(candidates, service.Subject)
	d := Draft{Sample: text}
	values := map[int]string{}
	for _, i := range []int{id, key} {
		if i < 0 || values[candidates[i].start] != "" {
			continue
		}
		f := candidates[i]
		value := f.uniqueFor(fields, service)
		if i == id && f.isUUID() {
			value = "{{id}}"
			d.IDPlace = "body:" + f.pointer()
		}
		replace(values, fields, f, value)
		d.Notes = append(d.Notes, describeProposal(f, value)+describeRepeats(fields, f))
	}
	d.Body = render(text, fields, values)
	d.Notes = append(d.Notes, describeKept(fields, values)...)
	return d
}

// identifiersOf returns the fields that look like an id or a key, the outermost first.
func identifiersOf(fields []field) []field {
	found := slices.DeleteFunc(slices.Clone(fields), func(f field) bool { return !f.mayIdentify() })
	slices.SortStableFunc(found, func(a, b field) int { return len(a.path) - len(b.path) })
	return found
}

// uniqueFor is unique, with a number that differs between runs if the service keeps their rows.
func (f field) uniqueFor(fields []field, service Service) string {
	if service.Running && f.isInteger() {
		return runKey
	}
	return f.unique(fields)
}

// replace sets the template of a field, and of those that repeat it.
func replace(values map[int]string, fields []field, f field, value string) {
	for _, other := range fields {
		if f.isRepeatOf(other) {
			values[other.start] = value
		}
	}
}

// mayIdentify reports whether the field looks like an id or a key.
func (f field) mayIdentify() bool { return (f.isWord() && f.isNamedLikeID()) || f.isToken() }

// chooseFields returns the indexes of the message's id and of its key, or -1. Other identifiers, such as that of
// a customer, must stay as they are, since they may refer to existing rows.
func chooseFields(fields []field, subject string) (id, key int) {
	subject = strings.ToLower(notAlnum.ReplaceAllString(subject, ""))
	id = slices.IndexFunc(fields, func(f field) bool { return messageIDName.MatchString(f.name()) })
	if id < 0 {
		id = slices.IndexFunc(fields, func(f field) bool { return len(f.path) == 1 && f.entity() == "" })
	}
	for _, isKey := range []func(f field) bool{
		func(f field) bool { return len(f.entity()) > 2 && strings.Contains(subject, f.entity()) },
		func(f field) bool { return f.entity() == "" },
		func(f field) bool { return f.entity() == "order" },
		// The rest are last resorts, of which a number is most likely to refer to a row.
		func(f field) bool { return id < 0 && !f.isNamedLikeID() },
		func(f field) bool { return id < 0 && !f.isInteger() },
		func(field) bool { return id < 0 },
	} {
		for i, f := range fields {
			if i != id && !messageIDName.MatchString(f.name()) && isKey(f) {
				return id, i
			}
		}
	}
	return id, -1
}

func describeProposal(f field, value string) string {
	text := profile.Printable(f.pointer()) + " is now " + value
	switch value {
	case "{{id}}":
		return text + ", the id of the message"
	case runKey:
		return text + ", a key that differs between runs, and needs a bigint column"
	default:
		return text + ", a key by which rows are traced to their message"
	}
}

// describeRepeats names the other fields that replace has changed with f, or returns "".
func describeRepeats(fields []field, f field) string {
	var pointers []string
	for _, other := range fields {
		if other.start != f.start && f.isRepeatOf(other) {
			pointers = append(pointers, other.pointer())
		}
	}
	if len(pointers) == 0 {
		return ""
	}
	return "; so is " + listFields(pointers)
}

// uniqueName matches the fields that are never replaced, although a table may want them unique.
var uniqueName = regexp.MustCompile(`(?i)(e_?mail|user_?name|slug)$`)

func describeKept(fields []field, replaced map[int]string) []string {
	if len(replaced) == 0 {
		return []string{"no field looks like an id, so all messages are equal; put {{id}} or a key such as order-{{seq}} into a field that the service stores"}
	}
	var pointers []string
	for _, f := range fields {
		if replaced[f.start] != "" {
			continue
		}
		if f.mayIdentify() || (f.quoted && uniqueName.MatchString(f.name())) {
			pointers = append(pointers, f.pointer())
		}
	}
	if len(pointers) == 0 {
		return nil
	}
	return []string{"the same in every message: " + listFields(pointers) + "; add {{seq}} to any that must be unique"}
}

// listFields joins the first texts, each of which is about a field.
func listFields(texts []string) string {
	const maxListed = 8
	text := profile.Printable(strings.Join(texts[:min(len(texts), maxListed)], ", "))
	if len(texts) > maxListed {
		text += " and " + result.Plural(len(texts)-maxListed, "other field")
	}
	return text
}
