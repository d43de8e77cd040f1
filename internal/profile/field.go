package profile

import (
	"reflect"
	"slices"
	"strings"
	"time"
)

// Field describes one profile key. The key table in fields.go has one Field per key and is the only
// source of a key's existence, default, range, choices and documentation. Rules that involve
// several keys are in rules.go.
type Field struct {
	Path     string // dotted; "[]" marks the items of a list: "faults[].from"
	Doc      string // meaning and special values, shown to users
	Unit     string // such as "messages/s"; "" for durations and unitless values
	Default  string // in YAML syntax; "" if the key is required or stays empty
	Required bool
	Range    Range    // for numbers, and for durations in seconds
	Choices  []string // allowed values of an enumeration
	Pattern  string   // regular expression that the entire string must match
	AtMost   string   // path of a key that is the upper bound; see fitBounds
	AtLeast  string   // path of a key that is the lower bound; the default is raised to it
}

// quantity returns what the number of this key measures. t is its type.
func (f *Field) quantity(t reflect.Type) Quantity {
	isRelative := strings.HasSuffix(f.Path, ".share") || strings.HasSuffix(f.Path, ".weight")
	switch {
	case f.Unit == "bytes":
		return Bytes
	case strings.HasSuffix(f.Unit, "/s"):
		return Rate
	case t.Kind() != reflect.Float64:
		return Count
	case f.Range.High <= 1 || f.Path == "retry.tokens.ratio" || strings.HasSuffix(f.Path, ".day[]"):
		return Fraction
	case isRelative:
		return Share
	default:
		return Unitless
	}
}

// Range is the allowed range of a number. Both ends are inclusive unless Above is set.
type Range struct {
	Low, High float64
	Above     bool // Low is exclusive
}

// Bounds that several fields share.
const (
	// maxSeconds limits every duration to 30 days, so that no sum of durations in a profile
	// overflows and a tier's TTL stays below the broker's limit of 2^32-1 ms.
	maxSeconds = 30 * 24 * 3600
	// maxCount limits the counts under the key expect. One spillway instance has only 2^40 sequence
	// numbers for its messages.
	maxCount = 1 << 40
	maxItems = 100 // per list or map; more in a hand-written file is a mistake
	maxText  = 4096
)

// maxItemsAt returns the maximum length of the list at path. service.retry may be longer than other
// lists because `spillway init` generates it.
func maxItemsAt(path string) int {
	switch path {
	case "service.retry":
		return 1000
	case classesKey, queuesKey:
		return maxClasses
	case scenariosKey:
		return maxScenarios
	default:
		return maxItems
	}
}

// from returns the range from low to high, both inclusive.
func from(low, high float64) Range { return Range{Low: low, High: high} }

// above returns the range from low, exclusive, to high, inclusive.
func above(low, high float64) Range { return Range{Low: low, High: high, Above: true} }

// contains reports whether x is in the range. It is false for NaN.
func (r Range) contains(x float64) bool {
	if r.Above && x <= r.Low {
		return false
	}
	return x >= r.Low && x <= r.High
}

// Fields returns a copy of the key table, in the field order of Profile.
func Fields() []Field { return append([]Field(nil), keyTable...) }

// FieldAt returns the row of the key table that has this Field.Path, without copying the table.
func FieldAt(path string) (f Field, found bool) {
	if row := rowsByPath[path]; row != nil {
		return *row, true
	}
	return Field{}, false
}

// tableRow returns the key table's row for a path such as "faults.0.from", or nil.
func tableRow(path string) *Field { return rowsByPath[tablePath(path)] }

// rowsByPath indexes the key table, which is consulted for every key of every profile.
var rowsByPath = indexKeyTable()

func indexKeyTable() map[string]*Field {
	byPath := make(map[string]*Field, len(keyTable))
	for i := range keyTable {
		byPath[keyTable[i].Path] = &keyTable[i]
	}
	return byPath
}

// defaultList returns the default of a list key as a tree located at the given position.
func (f *Field) defaultList(at position) *node {
	list := &node{}
	if f.Default != "" {
		list, _ = parseTree("", []byte(f.Default)) // cannot fail: a test parses every default
	}
	list.setPosition(at)
	return list
}

// tablePath converts a path with list indexes or names of items to the path of its row in the key table: "tiers.0"
// becomes "tiers[]".
func tablePath(path string) string {
	mayNameItem := strings.HasPrefix(path, classesKey+".") || strings.HasPrefix(path, queuesKey+".")
	if !mayNameItem && !strings.ContainsAny(path, "0123456789") {
		return path
	}
	parts := strings.Split(path, ".")
	out := parts[0]
	for _, part := range parts[1:] {
		if isIndex(part) || itemNouns[out] != "" {
			out += "[]"
		} else {
			out += "." + part
		}
	}
	return out
}

func isIndex(part string) bool {
	return part != "" && strings.Trim(part, "0123456789") == ""
}

// join extends a dotted path.
func join(path, part string) string {
	if path == "" {
		return part
	}
	return path + "." + part
}

var durationType = reflect.TypeFor[time.Duration]()

// isOptional reports whether a key may be null. The other pointers are counts that may be "any".
func isOptional(t reflect.Type) bool {
	return t.Kind() == reflect.Pointer && t.Elem() != reflect.TypeFor[int64]()
}

func yamlKey(f reflect.StructField) string { return f.Tag.Get("yaml") }

// keyCount returns the number of keys of a struct type. The last fields are no keys if they have the tag "-".
func keyCount(t reflect.Type) int {
	n := t.NumField()
	for yamlKey(t.Field(n-1)) == "-" {
		n--
	}
	return n
}

// yamlKeys returns the YAML keys of a struct type, in order.
func yamlKeys(t reflect.Type) []string {
	out := make([]string, keyCount(t))
	for i := range out {
		out[i] = yamlKey(t.Field(i))
	}
	return out
}

// fieldIndex returns the index of the struct field with the given YAML key.
func fieldIndex(t reflect.Type, name string) (int, bool) {
	for i := range keyCount(t) {
		if yamlKey(t.Field(i)) == name {
			return i, true
		}
	}
	return 0, false
}

// sortedKeys returns the keys of a map with string keys.
func sortedKeys(m reflect.Value) []reflect.Value {
	return slices.SortedFunc(m.Seq(), func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
}
