package profile

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// Change is a key whose value is not its default. Both are in YAML syntax.
type Change struct {
	Path    string // dotted, as for --set: "faults.0.for"
	Value   string
	Default string
}

// notSettings are the top-level keys that only vary or judge a run.
var notSettings = []string{"seed", "thresholds", "expect", "sweep", "plan"}

// Changes returns the settings that are not at their defaults, in the order of the keys. It covers
// numbers, durations, booleans and enumerations. Free text is left out, since it can hold a secret that
// no rule recognises.
func (p *Profile) Changes() []Change {
	return changesBelow("", reflect.ValueOf(p).Elem(), reflect.ValueOf(Recorded([]byte("{}"))).Elem())
}

// ValueText returns the value of a key outside lists, like Change.Value. The key must exist.
func (p *Profile) ValueText(path string) string { return changeText(path, structFieldAt(p, path)) }

// TextAt returns the value of any key as the text of a profile has it, with secrets masked. It is "" for a key that the profile
// lacks or leaves null, and for a section or a list of sections that is not empty.
func (p *Profile) TextAt(path string) string {
	v := reflect.ValueOf(p.Redacted())
	for part := range strings.SplitSeq(p.IndexedPath(path), ".") {
		v = childOf(reflect.Indirect(v), part)
		if !v.IsValid() || (v.Kind() == reflect.Pointer && v.IsNil()) {
			return ""
		}
	}
	return flowTextOf(reflect.Indirect(v))
}

// childOf returns the value of a key or an index, or the zero Value.
func childOf(v reflect.Value, key string) reflect.Value {
	switch v.Kind() {
	case reflect.Struct:
		if i, ok := fieldIndex(v.Type(), key); ok {
			return v.Field(i)
		}
	case reflect.Slice:
		if i, err := strconv.Atoi(key); err == nil && i >= 0 && i < v.Len() {
			return v.Index(i)
		}
	case reflect.Map:
		return v.MapIndex(reflect.ValueOf(key))
	default:
	}
	return reflect.Value{}
}

func flowTextOf(v reflect.Value) string {
	switch v.Kind() {
	case reflect.Struct, reflect.Map:
		return ""
	case reflect.String:
		return v.String()
	case reflect.Slice:
		items := make([]string, v.Len())
		for i := range items {
			if items[i] = flowTextOf(v.Index(i)); items[i] == "" {
				return ""
			}
		}
		return "[" + strings.Join(items, ", ") + "]"
	default:
		return scalarText(v)
	}
}

func changesBelow(path string, v, base reflect.Value) (changes []Change) {
	switch {
	case slices.Contains(notSettings, path):
	case v.Kind() == reflect.Pointer && v.Elem().Kind() == reflect.Struct:
		return changesBelow(path, v.Elem(), defaultsAt(path, v.Type().Elem()))
	case v.Kind() == reflect.Struct:
		for i := range keyCount(v.Type()) {
			key := strings.TrimPrefix(path+"."+yamlKey(v.Type().Field(i)), ".")
			changes = append(changes, changesBelow(key, v.Field(i), base.Field(i))...)
		}
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct:
		for i := range v.Len() {
			item := path + "." + strconv.Itoa(i)
			changes = append(changes, changesBelow(item, v.Index(i), defaultsAt(item, v.Type().Elem()))...)
		}
	default:
		value := changeText(path, v)
		if byDefault := changeText(path, base); value != "" && value != byDefault {
			changes = append(changes, Change{Path: path, Value: value, Default: byDefault})
		}
	}
	return changes
}

// defaultsAt returns the section at path, which has the type t, with its defaults.
func defaultsAt(path string, t reflect.Type) reflect.Value {
	defaults := reflect.New(t)
	setDefaults(defaults.Interface(), path)
	return defaults.Elem()
}

// changeText formats a scalar or a list of scalars. It returns "" for free text.
func changeText(path string, v reflect.Value) string {
	switch v.Kind() {
	case reflect.Map:
		return ""
	case reflect.String:
		if row := tableRow(path); row == nil || !slices.Contains(row.Choices, v.String()) {
			return ""
		}
		return v.String()
	case reflect.Slice:
		items := make([]string, v.Len())
		for i := range items {
			if items[i] = changeText(path+".0", v.Index(i)); items[i] == "" {
				return ""
			}
		}
		return "[" + strings.Join(items, ", ") + "]"
	default:
		return scalarText(v)
	}
}
