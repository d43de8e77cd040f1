package result

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"spillway/internal/profile"
)

var (
	// ErrNoPath is returned for a path that is not in the result schema.
	ErrNoPath = errors.New("is not a path into result.json")
	// ErrNoNumber is returned for a path to a value that is not a number.
	ErrNoNumber = errors.New("is not a number in result.json")
	// ErrNoOutcome is returned for a path that is not a storm outcome, the only non-numeric
	// measure.
	ErrNoOutcome = errors.New("is not the outcome of a storm in result.json; want retry_storm.outcome or faults.0.storm.outcome")
)

// Lookup returns the number at a dotted path. List items are addressed by index from 0, map entries
// by key. ok is false if the value is null or the item is absent. The error wraps ErrNoPath or
// ErrNoNumber for a path that can never hold a number.
func (r *Result) Lookup(path string) (value float64, ok bool, err error) {
	if err := CheckPath(path); err != nil {
		return 0, false, err
	}
	v := valueAt(r, path)
	if !v.IsValid() || !r.Known(path) {
		return 0, false, nil
	}
	return number(v)
}

// Known reports whether the count at a path was measured. It is for integer fields, which cannot be
// nil.
func (r *Result) Known(path string) bool { return !slices.Contains(r.NotMeasured, path) }

// Outcome returns the storm outcome at a dotted path, or "" if there was no such storm. The error
// wraps ErrNoOutcome for any other path.
func (r *Result) Outcome(path string) (string, error) {
	if owner, isOutcome := strings.CutSuffix(path, ".outcome"); !isOutcome || typeAt(owner) != reflect.TypeFor[Storm]() {
		return "", fmt.Errorf("%q %w", path, ErrNoOutcome)
	}
	if v := valueAt(r, path); v.IsValid() {
		return v.String(), nil
	}
	return "", nil
}

// valueAt returns the value at a valid path, or the zero Value if r has none there.
func valueAt(r *Result, path string) reflect.Value {
	v := reflect.ValueOf(r).Elem()
	for part := range strings.SplitSeq(path, ".") {
		v = step(v, part)
		if !v.IsValid() {
			return v
		}
	}
	return v
}

// step descends by one path element. It returns the zero Value if the element is absent.
func step(v reflect.Value, part string) reflect.Value {
	if v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	switch v.Kind() {
	case reflect.Struct:
		for _, k := range keysOf(v.Type()) {
			if k.name == part {
				return v.Field(k.index)
			}
		}
	case reflect.Map:
		return v.MapIndex(reflect.ValueOf(part).Convert(v.Type().Key()))
	case reflect.Slice:
		if i, err := strconv.Atoi(part); err == nil && i >= 0 && i < v.Len() {
			return v.Index(i)
		}
	}
	return reflect.Value{}
}

func number(v reflect.Value) (value float64, ok bool, err error) {
	if v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	switch {
	case !v.IsValid():
		return 0, false, nil
	case v.CanInt():
		return float64(v.Int()), true, nil
	case v.CanUint():
		return float64(v.Uint()), true, nil
	case math.IsNaN(v.Float()):
		return 0, false, nil
	default:
		return v.Float(), true, nil
	}
}

// CheckPath checks that a path names a number in the result schema. The error wraps ErrNoNumber or
// ErrNoPath, and suggests a path if it can.
func CheckPath(path string) error {
	switch t := typeAt(path); {
	case t == nil && typeAt(totalOf(path)) != nil:
		return fmt.Errorf("%q %w: it is measured only for the whole run, as %q", profile.ShortPath(path), ErrNoPath, profile.ShortPath(totalOf(path)))
	case t == nil:
		return withSuggestion(path, ErrNoPath, suggestPath(path))
	case !isNumber(t):
		return withSuggestion(path, ErrNoNumber, suggestBelow(path))
	default:
		return nil
	}
}

// totalOf returns a path without its class or queue.
func totalOf(path string) string {
	_, path = SplitClass(path)
	_, path = SplitQueue(path)
	return path
}

// typeAt returns the dereferenced type at a path, or nil if the path is unknown.
func typeAt(path string) reflect.Type {
	t := reflect.TypeFor[Result]()
	for part := range strings.SplitSeq(path, ".") {
		t = stepType(t, part)
		if t == nil {
			return nil
		}
	}
	return deref(t)
}

// stepType descends by one path element. It returns nil if the element is unknown.
func stepType(t reflect.Type, part string) reflect.Type {
	t = deref(t)
	switch {
	case part == "" || isOpaque(t):
		return nil
	case t.Kind() == reflect.Struct:
		for _, k := range keysOf(t) {
			if k.name == part {
				return k.typ
			}
		}
	case t.Kind() == reflect.Map:
		return t.Elem()
	case t.Kind() == reflect.Slice:
		if _, err := strconv.ParseUint(part, 10, 31); err == nil {
			return t.Elem()
		}
	}
	return nil
}

// isOpaque reports whether paths cannot descend into a composite type. That includes the profile,
// which holds settings, not measures.
func isOpaque(t reflect.Type) bool {
	return t == reflect.TypeFor[time.Time]() || t == reflect.TypeFor[json.RawMessage]()
}

func deref(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

func isNumber(t reflect.Type) bool {
	switch deref(t).Kind() {
	case reflect.Int, reflect.Int64, reflect.Uint64, reflect.Float64:
		return true
	default:
		return false
	}
}

// Paths lists the paths of result.json in file order, with "*" for map keys and list indexes.
func Paths() []string { return PathsOf(reflect.TypeFor[Result]()) }

// PathsOf is like Paths for the type of another JSON document. Such a document within itself is one path.
func PathsOf(document reflect.Type) []string { return pathsOf(document, document, "") }

func pathsOf(document, t reflect.Type, path string) []string {
	t = deref(t)
	switch {
	case isOpaque(t), t == document && path != "":
		return []string{path}
	case t.Kind() == reflect.Struct:
		var out []string
		for _, k := range keysOf(t) {
			out = append(out, pathsOf(document, k.typ, Joined(".", path, k.name))...)
		}
		for f := range t.Fields() {
			if isInlined := f.Anonymous && f.Tag.Get("json") == ""; isInlined {
				out = append(out, pathsOf(document, f.Type, path)...)
			}
		}
		return out
	case t.Kind() == reflect.Map || t.Kind() == reflect.Slice:
		return pathsOf(document, t.Elem(), path+".*")
	default:
		return []string{path}
	}
}

// key is a struct field that is encoded in JSON.
type key struct {
	name  string
	index int
	typ   reflect.Type
}

// knownKeys caches the keys by type, so that struct tags are parsed once.
var knownKeys sync.Map

// keysOf returns the keys of a struct in file order. The caller must not modify the slice.
func keysOf(t reflect.Type) []key {
	known, _ := knownKeys.Load(t)
	keys, found := known.([]key)
	if found {
		return keys
	}
	for i := range t.NumField() {
		f := t.Field(i)
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
			keys = append(keys, key{name, i, f.Type})
		}
	}
	knownKeys.Store(t, keys)
	return keys
}
