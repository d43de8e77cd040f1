package result

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/profile"
)

var (
	// ErrNoPath is returned for a path that no result has.
	ErrNoPath = errors.New("is not a path into result.json")
	// ErrNoNumber is returned for a path whose end is not a number.
	ErrNoNumber = errors.New("is not a number in result.json")
	// ErrNoOutcome is returned for a path whose end is not the outcome of a storm, the one measure that is a word.
	ErrNoOutcome = errors.New("is not the outcome of a storm in result.json; want retry_storm.outcome or faults.0.storm.outcome")
)

// Lookup returns the number at a dotted path, with ok false when it is null: not measured, or no samples. Items of
// lists go by number from 0, entries of maps by key; one that is not there has no samples. The error wraps ErrNoPath or
// ErrNoNumber for a path that can never have a number.
func (r *Result) Lookup(path string) (value float64, ok bool, err error) {
	if err := CheckPath(path); err != nil {
		return 0, false, err
	}
	v := r.find(path)
	if !v.IsValid() || r.Messages.Settled > 0 && slices.Contains(ofEffects, path) || slices.Contains(r.NotMeasured, path) {
		return 0, false, nil
	}
	return number(v)
}

// ofEffects are numbers that nobody knows of a service whose effects were not checked. They are 0 in its result, since they were never null.
var ofEffects = []string{"messages.applied", "messages.lost", "messages.duplicate_effects", "messages.missing_effects"}

// Outcome returns the outcome of a storm at a dotted path, "" when there was no such storm. The error wraps ErrNoOutcome for any
// other path.
func (r *Result) Outcome(path string) (string, error) {
	if owner, isOutcome := strings.CutSuffix(path, ".outcome"); !isOutcome || typeAt(owner) != reflect.TypeFor[Storm]() {
		return "", fmt.Errorf("%q %w", path, ErrNoOutcome)
	}
	if v := r.find(path); v.IsValid() {
		return v.String(), nil
	}
	return "", nil
}

// find returns the value at a path that results can have, or the zero Value when this one has nothing there.
func (r *Result) find(path string) reflect.Value {
	v := reflect.ValueOf(r).Elem()
	for part := range strings.SplitSeq(path, ".") {
		if v = step(v, part); !v.IsValid() {
			return v
		}
	}
	return v
}

// step goes one part down, or returns the zero Value when there is nothing.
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
		return v.MapIndex(reflect.ValueOf(part))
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
	default:
		return v.Float(), true, nil
	}
}

// CheckPath reports whether results have a number at a path, whatever one run measured. Its errors wrap ErrNoPath, with
// the nearest path that there is, or ErrNoNumber.
func CheckPath(path string) error {
	switch t := typeAt(path); {
	case t == nil:
		return noPath(path)
	case !isNumber(t):
		return fmt.Errorf("%q %w", path, ErrNoNumber)
	default:
		return nil
	}
}

// typeAt returns what results have at a path, behind a pointer or not; nil for nothing.
func typeAt(path string) reflect.Type {
	t := reflect.TypeFor[Result]()
	for part := range strings.SplitSeq(path, ".") {
		if t = stepType(t, part); t == nil {
			return nil
		}
	}
	return target(t)
}

func noPath(path string) error {
	if near := profile.Suggest(path, Paths()); near != "" {
		return fmt.Errorf("%q %w; did you mean %q?", path, ErrNoPath, near)
	}
	return fmt.Errorf("%q %w", path, ErrNoPath)
}

// stepType goes one part down a type, or returns nil.
func stepType(t reflect.Type, part string) reflect.Type {
	t = target(t)
	switch {
	case part == "" || closed(t):
		return nil
	case t.Kind() == reflect.Struct:
		for _, k := range keysOf(t) {
			if k.name == part {
				return k.of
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

// closed reports whether a path ends at a type although Go sees parts in it. The profile is a setting, not a measure.
func closed(t reflect.Type) bool {
	return t == reflect.TypeFor[time.Time]() || t == reflect.TypeFor[json.RawMessage]()
}

func target(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

func isNumber(t reflect.Type) bool {
	switch target(t).Kind() {
	case reflect.Int, reflect.Int64, reflect.Uint64, reflect.Float64:
		return true
	default:
		return false
	}
}

// Paths lists the paths of result.json in the order of the file, with "*" for keys of maps and items of lists.
func Paths() []string { return PathsOf(reflect.TypeFor[Result]()) }

// PathsOf returns the same for the type of another JSON document.
func PathsOf(document reflect.Type) []string { return pathsOf(document, "") }

func pathsOf(t reflect.Type, path string) []string {
	t = target(t)
	switch {
	case closed(t):
		return []string{path}
	case t.Kind() == reflect.Struct:
		var out []string
		for _, k := range keysOf(t) {
			out = append(out, pathsOf(k.of, join(path, k.name))...)
		}
		return out
	case t.Kind() == reflect.Map || t.Kind() == reflect.Slice:
		return pathsOf(t.Elem(), path+".*")
	default:
		return []string{path}
	}
}

func join(path, part string) string {
	if path == "" {
		return part
	}
	return path + "." + part
}
