package profile

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"spillway/internal/upgrade/retired"
)

// decoder decodes a YAML tree into a struct. It applies defaults, records the position of each key,
// and collects all problems instead of stopping at the first.
type decoder struct {
	root      position // start of the document, for problems that have no closer position
	tree      *node    // includes the command-line overrides
	problems  Problems
	warnings  []string
	positions map[string]position // position of each explicitly set value, by path such as "faults.0.for"
	invalid   map[string]bool     // paths that already have a problem; rules skip them
}

func newDecoder(tree *node) *decoder {
	return &decoder{root: tree.at, tree: tree, positions: map[string]position{}, invalid: map[string]bool{}}
}

// fail reports a problem with a value and marks its path as invalid.
func (d *decoder) fail(at position, path, format string, args ...any) {
	d.invalid[path] = true
	d.problems = append(d.problems, at.problem(path, fmt.Sprintf(format, args...)))
}

// offerFix adds a fix to the problem that was reported last. An empty fix is ignored.
func (d *decoder) offerFix(sets ...Set) {
	if last := &d.problems[len(d.problems)-1]; len(sets) > 0 {
		last.Fixes = append(last.Fixes, sets)
	}
}

// value decodes one node into v.
func (d *decoder) value(n *node, v reflect.Value, path string) {
	switch {
	case isOptional(v.Type()) && n.kind == null:
	case isOptional(v.Type()):
		v.Set(reflect.New(v.Type().Elem()))
		d.value(n, v.Elem(), path)
	case v.Kind() == reflect.Struct:
		d.section(n, v, path)
	case v.Kind() == reflect.Slice:
		d.list(n, v, path)
	case v.Kind() == reflect.Map:
		d.namedValues(n, v, path)
	default:
		d.scalar(n, v, path)
	}
}

// section decodes a mapping into a struct. A null node counts as an empty mapping, so all keys get
// their defaults.
func (d *decoder) section(n *node, v reflect.Value, path string) {
	if n.kind != mapping && n.kind != null {
		d.fail(n.at, path, "is %s; want a mapping with the keys %s", n.kind, strings.Join(yamlKeys(v.Type()), ", "))
		return
	}
	values := d.members(n, v.Type(), path)
	for i := range keyCount(v.Type()) {
		name := yamlKey(v.Type().Field(i))
		if value, ok := values[name]; ok {
			d.positions[join(path, name)] = value.at
			d.value(value, v.Field(i), join(path, name))
			continue
		}
		d.applyDefault(n.at, v.Field(i), join(path, name))
	}
}

// members returns the values of a mapping by key, and reports unknown and duplicate keys.
func (d *decoder) members(n *node, t reflect.Type, path string) map[string]*node {
	n.renameRetiredKeys(path)
	values := make(map[string]*node, len(n.entries))
	for _, e := range n.entries {
		keyPath := join(path, e.key)
		if keyPath == retired.FaultOrder {
			continue
		}
		if _, known := fieldIndex(t, e.key); !known {
			d.fail(e.at, keyPath, "%s", unknownKeyMessage(path, e.key, yamlKeys(t)))
			continue
		}
		if _, duplicate := values[e.key]; duplicate {
			d.fail(e.at, keyPath, "duplicate key; the first is at line %d", n.find(e.key).at.line)
			continue
		}
		values[e.key] = e.value
	}
	return values
}

// applyDefault sets an omitted key to its default, or reports that it is required.
func (d *decoder) applyDefault(parent position, v reflect.Value, path string) {
	f := tableRow(path)
	switch {
	case v.Kind() == reflect.Struct:
		d.section(&node{at: parent}, v, path)
	case f.Required:
		d.fail(parent, path, "is required: %s", f.Doc)
	case v.Kind() == reflect.Slice:
		d.list(f.defaultList(d.root), v, path)
	case f.Default != "":
		d.scalar(&node{kind: scalar, at: parent, text: f.Default}, v, path)
	}
}

var listExamples = map[string]string{"thresholds": " such as [p99<1s]", "plan.slo": " such as [p99<1s]", "plan.set": " such as [workers.count=3]"}

// list decodes a sequence into a slice.
func (d *decoder) list(n *node, v reflect.Value, path string) {
	if n.kind == null {
		n.kind = sequence
	}
	if n.kind != sequence {
		d.fail(n.at, path, "is %s; want a list%s", n.kind, listExamples[strings.Replace(tablePath(path), ".scenarios[]", "", 1)])
		return
	}
	if limit := maxItemsAt(path); len(n.items) > limit {
		d.fail(n.at, path, "has %d items; at most %d are allowed", len(n.items), limit)
		return
	}
	out := reflect.MakeSlice(v.Type(), len(n.items), len(n.items))
	for i, item := range n.items {
		itemPath := fmt.Sprintf("%s.%d", path, i)
		d.positions[itemPath] = item.at
		d.value(item, out.Index(i), itemPath)
	}
	if out.Len() > 0 {
		v.Set(out)
	}
}

// namedValues decodes a mapping with arbitrary keys, whose values are strings or commands.
func (d *decoder) namedValues(n *node, v reflect.Value, path string) {
	if n.kind == null {
		return
	}
	if n.kind != mapping {
		d.fail(n.at, path, "is %s; want a mapping of names to strings", n.kind)
		return
	}
	if len(n.entries) > maxItems {
		d.fail(n.at, path, "has %d entries; at most %d are allowed", len(n.entries), maxItems)
		return
	}
	out := reflect.MakeMap(v.Type())
	for _, e := range n.entries {
		keyPath := join(path, e.key)
		d.positions[keyPath] = e.value.at
		switch key := reflect.ValueOf(e.key); {
		case out.MapIndex(key).IsValid():
			d.fail(e.at, keyPath, "duplicate key; the first is at line %d", n.find(e.key).at.line)
		case e.key == "" || len(e.key) > maxText:
			d.fail(e.at, keyPath, "is not a valid name: it is empty or too long")
		case v.Type().Elem().Kind() == reflect.Slice:
			out.SetMapIndex(key, reflect.ValueOf(d.command(e.value, keyPath)))
		default:
			out.SetMapIndex(key, reflect.ValueOf(d.word(e.value, keyPath)))
		}
	}
	if out.Len() > 0 {
		v.Set(out)
	}
}

func (d *decoder) word(n *node, path string) string {
	if n.kind != scalar || len(n.text) > maxText {
		d.fail(n.at, path, "is %s; want a string of at most %d bytes", n.kind, maxText)
	}
	return n.text
}

func (d *decoder) command(n *node, path string) (words []string) {
	if len(n.items) == 0 || len(n.items) > maxItems {
		d.fail(n.at, path, "want a list of a program and up to %d arguments, such as [python, relay.py]", maxItems-1)
		return nil
	}
	for i, item := range n.items {
		words = append(words, d.word(item, join(path, strconv.Itoa(i))))
	}
	return words
}
