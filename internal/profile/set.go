package profile

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"spillway/internal/upgrade/retired"
)

// Set is one command-line override of a key, as given with --set. It takes precedence over the file
// and over earlier overrides.
type Set struct {
	Path   string // dotted, such as "faults.0.for" or "load.classes.reset.share"; the index after the last item appends
	Value  string // YAML, with lists in brackets; strings are taken literally
	Unset  bool   // removes the key instead, so that it has its default; Value is ignored
	Append bool   // adds Value to the list at Path instead
	Origin string // how error messages name the override, such as "--rate abc"; default `--set path=value`
}

// ParseSet reads "path=value". The value may hold further equal signs, and may be empty.
func ParseSet(text string) (Set, error) {
	path, value, ok := strings.Cut(text, "=")
	if !ok || path == "" {
		return Set{}, fmt.Errorf("--set %s: want path=value, such as load.rate=500", quoteShort(text))
	}
	return Set{Path: retired.Key(path), Value: value}, nil
}

func (s Set) label() string {
	if s.Origin != "" {
		return s.Origin
	}
	return "--set " + s.Path + "=" + RedactedValue(s.Path, s.Value)
}

// apply writes an override into the tree before decoding, so that it is validated like any other
// value.
func (d *decoder) apply(root *node, s Set) {
	a := setter{d: d, set: s, at: position{file: s.label()}}
	if !utf8.ValidString(s.Path) || !utf8.ValidString(s.Value) {
		d.fail(a.at, "", "is not valid UTF-8")
		return
	}
	if s.Path == retired.FaultOrder {
		if child := a.child(root, s.Path, ""); child != nil {
			a.replace(child, reflect.TypeFor[string](), s.Path)
		}
		return
	}
	a.applyBelow(root, reflect.TypeFor[Profile](), strings.Split(retired.Key(s.Path), "."), "")
}

// setter applies one override to the tree.
type setter struct {
	d   *decoder
	set Set
	at  position
}

// applyBelow applies the override below n, which is located at path and decodes to type t. rest
// holds the elements of the override's path that follow path.
func (s *setter) applyBelow(n *node, t reflect.Type, rest []string, path string) {
	if len(rest) == 0 && s.set.Append && t.Kind() == reflect.Slice {
		rest = []string{strconv.Itoa(len(n.items))}
	}
	if len(rest) == 0 {
		s.replace(n, t, path)
		return
	}
	if isOptional(t) {
		t = t.Elem()
	}
	switch t.Kind() {
	case reflect.Struct:
		s.applyToSection(n, t, rest, path)
	case reflect.Slice:
		s.applyToList(n, t, rest, path)
	case reflect.Map:
		name := strings.Join(rest, ".")
		if child := s.child(n, name, path); child != nil {
			s.replace(child, t.Elem(), join(path, name))
		}
	default:
		s.d.fail(s.at, path, "is a single value and has no subkeys")
	}
}

func (s *setter) applyToSection(n *node, t reflect.Type, rest []string, path string) {
	name := rest[0]
	i, known := fieldIndex(t, name)
	if !known {
		s.rejectKey(path, name, yamlKeys(t))
		return
	}
	n.renameRetiredKeys(path)
	if s.set.Unset && len(rest) == 1 {
		n.entries = slices.DeleteFunc(n.entries, func(e entry) bool { return e.key == name })
		return
	}
	if child := s.child(n, name, path); child != nil {
		s.applyBelow(child, t.Field(i).Type, rest[1:], join(path, name))
	}
}

// rejectKey reports the unknown key name in the section at path. A match for the override's whole
// path is a better suggestion than one for name alone.
func (s *setter) rejectKey(path, name string, sectionKeys []string) {
	if near := suggestPath(s.set.Path); near != "" {
		s.d.fail(s.at, s.set.Path, "unknown key; did you mean %q?", near)
		return
	}
	s.d.fail(s.at, join(path, name), "%s", unknownKeyMessage(path, name, sectionKeys))
}

func (s *setter) applyToList(n *node, t reflect.Type, rest []string, path string) {
	if n.kind == null {
		n.items = tableRow(path).defaultList(s.at).items // start from the default, so that its items can be set by index
		n.kind = sequence
		n.at = s.at
	}
	if n.kind != sequence {
		s.d.fail(s.at, path, "is %s; want a list", n.kind)
		return
	}

	i, err := n.indexOfItem(path, rest[0])
	if err != nil {
		s.d.fail(s.at, join(path, rest[0]), "%v", err)
		return
	}
	if i == len(n.items) {
		n.items = append(n.items, &node{at: s.at})
	}
	s.applyBelow(n.items[i], t.Elem(), rest[1:], join(path, strconv.Itoa(i)))
}

// child returns the value under key, creating it if necessary. It returns nil if n is not a
// mapping.
func (s *setter) child(n *node, key, path string) *node {
	if n.kind == null {
		n.kind = mapping
		n.at = s.at
	}
	if n.kind != mapping {
		s.d.fail(s.at, path, "is %s in the file and has no subkeys", n.kind)
		return nil
	}
	if e := n.find(key); e != nil {
		return e.value
	}
	n.entries = append(n.entries, entry{key: key, at: s.at, value: &node{at: s.at}})
	return n.entries[len(n.entries)-1].value
}

// replace replaces n with the override's value.
func (s *setter) replace(n *node, t reflect.Type, path string) {
	if t.Kind() == reflect.String {
		*n = node{kind: scalar, at: s.at, text: s.set.Value}
		return
	}
	value, problems := parseSource(Source{Name: s.at.file, Data: []byte(s.set.Value)})
	if len(problems) > 0 {
		s.d.fail(s.at, path, "%s", problems[0].Message)
		return
	}
	value.setPosition(s.at)
	*n = *value
}

// setPosition sets the position of every node in the tree.
func (n *node) setPosition(at position) {
	n.at = at
	for i := range n.entries {
		n.entries[i].at = at
		n.entries[i].value.setPosition(at)
	}
	for _, item := range n.items {
		item.setPosition(at)
	}
}
