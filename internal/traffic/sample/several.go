package sample

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"spillway/internal/profile"
)

// This file drafts the templates of message.versions. Their samples need not be about the same order.

// ReadAll is Read for the messages that one order gets, in sequence. Its errors name their file.
func ReadAll(paths []string, service Service) ([]Draft, error) {
	drafts, err := draftAll(paths, service)
	for i := range drafts {
		if info, err := os.Stat(paths[i]); err == nil && info.Mode().IsRegular() {
			drafts[i].Withheld = 0o077 &^ info.Mode().Perm()
		}
	}
	return drafts, err
}

func draftAll(paths []string, service Service) ([]Draft, error) {
	var drafts []Draft
	for _, path := range paths {
		d, err := Read(path, service)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", profile.Printable(path), err)
		}
		drafts = append(drafts, d)
	}
	isTemplate := func(d Draft) bool { return d.Sample == "" }
	switch i := slices.IndexFunc(drafts, isTemplate); {
	case len(drafts) == 1, !slices.ContainsFunc(drafts, func(d Draft) bool { return !isTemplate(d) }):
		return drafts, nil
	case i >= 0:
		return nil, fmt.Errorf("%s: %w", profile.Printable(paths[i]), errMixed)
	}
	var all samples
	for _, d := range drafts {
		all = append(all, newVersionSample(d.Sample))
	}
	return all.propose(service), nil
}

var errMixed = errors.New("it has placeholders, unlike other samples, so they could not get the same key; give only real messages, or only templates")

// versionSample is one sample, with the values that are replaced so far.
type versionSample struct {
	text       string
	fields     []field
	candidates []field        // those that may identify something, the outermost first
	values     map[int]string // see render
	draft      Draft
}

func newVersionSample(text string) *versionSample {
	d := &versionSample{text: text, fields: fieldsOf(text), values: map[int]string{}, draft: Draft{Sample: text}}
	d.candidates = identifiersOf(d.fields)
	return d
}

// samples are the messages of one order.
type samples []*versionSample

func (s samples) propose(service Service) (drafts []Draft) {
	key, hasKey := s.orderKey(service.Subject)
	if hasKey {
		s.share(key, service)
	}
	for _, d := range s {
		d.replaceID(service)
	}
	for _, d := range s[1:] {
		if f, found := s.newEntity(d); found {
			s.replaceEntity(d, f, service)
		}
	}
	for _, d := range s {
		if !hasKey {
			d.draft.Notes = append(d.draft.Notes, "no key is in all samples; write {{order}} into the field that says which order the message is about")
		}
		d.draft.Body = render(d.text, d.fields, d.values)
		d.draft.Notes = append(d.draft.Notes, describeKept(d.fields, d.values)...)
		drafts = append(drafts, d.draft)
	}
	return drafts
}

// orderKey returns the field of the first sample that says which order all of them are about.
func (s samples) orderKey(subject string) (_ field, found bool) {
	subject = strings.ToLower(notAlnum.ReplaceAllString(subject, ""))
	isEqualInAll := func(f field) bool {
		return !slices.ContainsFunc(s, func(d *versionSample) bool { other, _ := d.counterpart(f); return other.value != f.value })
	}
	for _, isKey := range []func(f field) bool{
		func(f field) bool { return len(f.entity()) > 2 && strings.Contains(subject, f.entity()) },
		func(f field) bool { return f.entity() == "order" },
		func(f field) bool { return f.entity() == "" && isEqualInAll(f) },
		func(f field) bool { return f.entity() == "" && len(f.path) > 1 }, // the id of a payload
		func(f field) bool { return f.entity() != "" },
		func(field) bool { return true },
	} {
		for _, f := range s[0].candidates {
			if !messageIDName.MatchString(f.name()) && s.countWith(f) == len(s) && isKey(f) {
				return f, true
			}
		}
	}
	return field{}, false
}

func (s samples) countWith(f field) (n int) {
	for _, d := range s {
		if _, found := d.counterpart(f); found {
			n++
		}
	}
	return n
}

// counterpart returns the field that identifies the same as one of another sample, and is not replaced yet.
func (d *versionSample) counterpart(f field) (_ field, found bool) {
	for _, isSame := range []func(other field) bool{
		func(other field) bool { return other.pointer() == f.pointer() && other.value == f.value },
		func(other field) bool { return f.entity() != "" && other.entity() == f.entity() },
		// The first message may say id, and the later ones order_id.
		func(other field) bool { return f.isRepeatOf(other) || (f.entity() == "" && other.value == f.value) },
		func(other field) bool { return other.pointer() == f.pointer() },
	} {
		for _, other := range d.candidates {
			if d.values[other.start] == "" && isSame(other) {
				return other, true
			}
		}
	}
	return field{}, false
}

// share gives a field and its counterparts a value that is the same in all messages of an order.
func (s samples) share(f field, service Service) {
	value := f.unique([]field{{path: f.path, value: f.value, start: -1}}) // as if repeated: each {{uuid}} is drawn anew
	switch {
	case service.Running && f.isInteger():
		value = runKey
	case service.Running && !f.isToken():
		value = strings.Replace(value, "{{seq", "{{run}}-{{seq", 1)
	}
	value = strings.ReplaceAll(value, "{{seq", "{{order")
	for _, d := range s {
		if other, found := d.counterpart(f); found && (other.quoted || f.isInteger()) {
			replace(d.values, d.fields, other, value)
			d.draft.Notes = append(d.draft.Notes, profile.Printable(other.pointer())+" is now "+value+", which the messages of an order share"+describeRepeats(d.fields, other))
		}
	}
}

// replaceID replaces the id of the message, if it has one.
func (d *versionSample) replaceID(service Service) {
	rest := slices.DeleteFunc(slices.Clone(d.candidates), func(f field) bool { return d.values[f.start] != "" })
	id, _ := chooseFields(rest, "")
	switch {
	case id < 0:
	case rest[id].isUUID():
		d.draft.IDPlace = "body:" + rest[id].pointer()
		d.replaceOwn(rest[id], "{{id}}")
	default:
		d.replaceOwn(rest[id], rest[id].uniqueFor(d.fields, service))
	}
}

func (d *versionSample) replaceOwn(f field, value string) {
	replace(d.values, d.fields, f, value)
	d.draft.Notes = append(d.draft.Notes, describeProposal(f, value)+describeRepeats(d.fields, f))
}

// newEntity returns the key of something that a later message brings about, such as a payment. A number, or a text
// without digits, is more likely to refer to an existing row.
func (s samples) newEntity(d *versionSample) (_ field, found bool) {
	for _, f := range d.candidates {
		_, isKnown := s[0].counterpart(f)
		isTextWithDigits := f.quoted && strings.ContainsAny(f.value, digits)
		if d.values[f.start] == "" && !isKnown && isTextWithDigits {
			return f, true
		}
	}
	return field{}, false
}

func (s samples) replaceEntity(d *versionSample, f field, service Service) {
	if s.countWith(f) > 1 {
		s.share(f, service)
	} else {
		d.replaceOwn(f, f.uniqueFor(d.fields, service))
	}
}

// SharedIDPlace returns the value of message.id, or "" unless all drafts have their id in the same place.
func SharedIDPlace(drafts []Draft) string {
	if slices.ContainsFunc(drafts, func(d Draft) bool { return d.IDPlace != drafts[0].IDPlace }) {
		return ""
	}
	return drafts[0].IDPlace
}
