package sample

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/envelope"
	"spillway/internal/profile"
)

// Kept has the samples beside the templates of a profile, one for each type of message, with the fields in which
// they differ.
type Kept struct {
	documents []document
	fields    []keptField
	changed   map[fieldID]string // the templates' values that differ from the samples'
	secrets   map[fieldID]string // the same for those from the environment, which stay out of files
	unmatched []string           // pointers of the fields that only one side has
}

// document is one sample.
type document struct {
	templatePath  string
	template      string
	text          string
	before, after string // the template's text around the sample: the envelope of a framework
}

// keptField is a field of one of the samples.
type keptField struct {
	field
	document int
}

// fieldID identifies a keptField.
type fieldID struct{ document, start int }

func (f keptField) id() fieldID { return fieldID{f.document, f.start} }

// repeats reports whether two fields have the same key, in one sample or in two.
func (f keptField) repeats(other keptField) bool { return f.isRepeatOf(other.field) }

// Open reads the samples that are kept beside some templates. It returns nil unless each has one.
func Open(templatePaths []string) (*Kept, error) {
	k := &Kept{changed: map[fieldID]string{}, secrets: map[fieldID]string{}}
	for _, path := range templatePaths {
		text, err := readText(FileOf(path))
		if errors.Is(err, fs.ErrNotExist) {
			return nil, nil //nolint:nilnil // a sample is optional
		}
		if err == nil {
			err = checkJSON(text)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", profile.Printable(FileOf(path)), err)
		}
		body, err := readText(path)
		if err == nil {
			err = checkJSON([]byte(masked(string(body))))
		}
		if err != nil {
			return nil, fmt.Errorf("%s cannot be compared with its sample: %w", profile.Printable(path), err)
		}
		k.add(document{templatePath: path, template: string(body), text: string(text)}, string(body))
	}
	return k, nil
}

var placeholder = regexp.MustCompile(`(?s)\{\{.*?\}\}`)

// masked returns a template as JSON of the same length. Digits are valid inside and outside a string.
func masked(body string) string {
	return placeholder.ReplaceAllStringFunc(body, func(text string) string {
		if strings.HasSuffix(text, "*/}}") {
			return strings.Repeat(" ", len(text))
		}
		return strings.Repeat("1", len(text))
	})
}

// add adds a sample, and finds its differences from its template.
func (k *Kept) add(d document, body string) {
	_, hasPayload := envelope.FindField([]byte(d.text), []string{"data"})
	if payload, ok := envelope.FindField([]byte(masked(body)), []string{"data"}); ok && !hasPayload { // as in NestJS
		d.before = body[:payload.Value]
		d.after = body[payload.End:]
		body = body[payload.Value:payload.End]
	}
	values := map[string]string{}
	for _, f := range fieldsOf(masked(body)) {
		values[f.pointer()] = body[f.start:][:len(f.value)]
	}
	for _, plain := range fieldsOf(d.text) {
		f := keptField{plain, len(k.documents)}
		switch value, found := values[f.pointer()]; {
		case !found:
			k.unmatched = append(k.unmatched, f.pointer())
		case strings.Contains(value, "{{env "):
			k.secrets[f.id()] = value
		case value != literal(f.value):
			k.changed[f.id()] = value
		}
		delete(values, f.pointer())
		k.fields = append(k.fields, f)
	}
	k.unmatched = append(k.unmatched, slices.Sorted(maps.Keys(values))...)
	k.documents = append(k.documents, d)
}

// Files names the samples.
func (k *Kept) Files() string {
	var names []string
	for _, d := range k.documents {
		names = append(names, FileOf(d.templatePath))
	}
	return profile.Printable(strings.Join(names, ", "))
}

// templatesWith names the templates that have some fields, or all if there are none.
func (k *Kept) templatesWith(fields []keptField) string {
	var names []string
	for i, d := range k.documents {
		if len(fields) == 0 || slices.ContainsFunc(fields, func(f keptField) bool { return f.document == i }) {
			names = append(names, d.templatePath)
		}
	}
	return profile.Printable(strings.Join(names, ", "))
}

// Unchanged returns templates that render the samples.
func (k *Kept) Unchanged() []string { return k.bodies(nil) }

// Templates returns the texts of the templates.
func (k *Kept) Templates() (bodies []string) {
	for _, d := range k.documents {
		bodies = append(bodies, d.template)
	}
	return bodies
}

// bodies returns a template of each sample, with those of some fields.
func (k *Kept) bodies(values map[fieldID]string) (bodies []string) {
	for i, d := range k.documents {
		own := map[int]string{}
		for _, source := range []map[fieldID]string{k.secrets, values} {
			for id, value := range source {
				if id.document == i {
					own[id.start] = value
				}
			}
		}
		bodies = append(bodies, d.before+render(d.text, fieldsOf(d.text), own)+d.after+"\n")
	}
	return bodies
}

// changedFields returns the fields that the templates change, without those that repeat an earlier one.
func (k *Kept) changedFields() (changed []keptField) {
	for _, f := range k.fields {
		if _, differs := k.changed[f.id()]; differs && !slices.ContainsFunc(changed, f.repeats) {
			changed = append(changed, f)
		}
	}
	return changed
}

// isShared reports whether several samples have a key, which is then that of their order.
func (k *Kept) isShared(f keptField) bool {
	return slices.ContainsFunc(k.fields, func(other keptField) bool { return other.document != f.document && f.repeats(other) })
}

// varied returns the template with which a field differs between messages, or between orders if it is shared.
func (k *Kept) varied(f keptField) string {
	if k.isShared(f) {
		return strings.Replace(f.sequenced(), "{{seq", "{{order", 1)
	}
	return f.unique(fieldsOf(k.documents[f.document].text))
}
