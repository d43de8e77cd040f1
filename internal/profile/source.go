package profile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Source is the text of a profile and the name that problems are reported under.
type Source struct {
	Name string
	Data []byte
}

// Check is an additional validation rule supplied by another package, such as whether threshold
// paths exist in results. It reports each problem with the path of its key.
type Check func(p *Profile, report func(path, message string))

// Parse decodes source, applies the overrides and defaults, and validates the profile, which the
// caller must not modify. The error has type Problems and lists every problem found; a rule is
// skipped if a key that it reads is invalid.
func Parse(source Source, sets []Set, checks ...Check) (*Profile, error) {
	root, problems := parseSource(source)
	if len(problems) > 0 {
		problems.sort()
		return nil, problems
	}
	d := newDecoder(root)
	for _, s := range sets {
		d.apply(root, s)
	}
	p := new(Profile)
	d.value(root, reflect.ValueOf(p).Elem(), "")
	d.adjustDefaults(p)
	p.Service.Dir = resolveDir(p.Service.Dir, source)
	p.Name = cmp.Or(p.Name, nameOfFile(source.Name))
	p.Origin = originOf(source)
	p.indexAxes()
	d.expandThresholds(p.Thresholds, "thresholds", p)
	d.warnOfSplitRateLimit(p)
	p.Warnings = d.warnings
	d.completePlan(p.Plan, source)
	d.validate(p, checks)
	if len(d.problems) > 0 {
		d.problems.sort()
		return nil, d.problems
	}

	d.orderFaults(p)
	return p, nil
}

// resolveDir replaces {{profile_dir}} at the start of service.dir. The result is again a path from the
// working directory, so the copy of a profile in a run's directory names the same place.
func resolveDir(dir string, source Source) string {
	if rest, ok := strings.CutPrefix(dir, "{{profile_dir}}"); ok {
		return filepath.Join(filepath.Dir(source.Name), rest)
	}
	return dir
}

// parseSource checks the size and encoding of a source and parses it.
func parseSource(source Source) (*node, Problems) {
	problem := Problem{File: source.Name, Line: 1, Column: 1}
	if len(source.Data) > maxBytes {
		problem.Message = fmt.Sprintf("is longer than the limit of %d bytes for a profile", maxBytes)
		return nil, Problems{problem}
	}
	if !utf8.Valid(source.Data) {
		bad := 0 // offset of the first invalid byte
		for r, size := utf8.DecodeRune(source.Data); r != utf8.RuneError || size > 1; r, size = utf8.DecodeRune(source.Data[bad:]) {
			bad += size
		}
		problem.Line = 1 + bytes.Count(source.Data[:bad], []byte("\n"))
		problem.Column = bad - bytes.LastIndexByte(source.Data[:bad], '\n')
		problem.Message = "is not valid UTF-8; save the file as UTF-8"
		return nil, Problems{problem}
	}
	return parseTree(source.Name, source.Data)
}

// ExplicitKeys returns the paths of the keys that source sets explicitly, with list indexes
// replaced by brackets: "tiers.0" becomes "tiers[]".
func ExplicitKeys(source Source) (paths []string) {
	root, _ := parseSource(source)
	if root == nil {
		return nil
	}
	d := newDecoder(root)
	d.value(root, reflect.ValueOf(new(Profile)).Elem(), "")
	for path := range d.positions {
		paths = append(paths, tablePath(path))
	}
	return paths
}

// RecordedSettings returns the settings of the JSON profile in a result from any release. Keys that the
// release lacked get their defaults, so that a key that was added later does not count as a
// difference between two results. Keys that this build does not know are returned separately by
// path, since their defaults are unknown. Both maps are nil if document is not a JSON object.
func RecordedSettings(document []byte) (settings, unknown map[string]any) {
	var written map[string]any
	if json.Unmarshal(document, &written) != nil {
		return nil, nil
	}
	var complete map[string]any
	p := Recorded(document)
	if text, err := json.Marshal(p); err != nil || json.Unmarshal(text, &complete) != nil {
		return nil, nil
	}
	unknown = map[string]any{}
	settings, _ = overlay(complete, written, "", unknown).(map[string]any)
	if service, ok := settings["service"].(map[string]any); ok && !p.Service.Configured() {
		service["discards_invalid"] = nil // see adjustDefaults
	}
	return settings, unknown
}

// Recorded returns the JSON profile in a result from any release, with defaults for the keys that it
// lacks. It is not validated, since another release may have other limits and keys.
func Recorded(document []byte) *Profile {
	var written map[string]any
	_ = json.Unmarshal(document, &written) // anything but an object has no keys
	d := newDecoder(treeOf(written))
	p := new(Profile)
	d.value(d.tree, reflect.ValueOf(p).Elem(), "")
	d.adjustDefaults(p)
	d.orderFaults(p)
	return p
}

// treeOf converts decoded JSON to a node tree.
func treeOf(value any) *node {
	switch value := value.(type) {
	case nil:
		return &node{}
	case map[string]any:
		n := &node{kind: mapping}
		for key, child := range value {
			n.entries = append(n.entries, entry{key: key, value: treeOf(child)})
		}
		return n
	case []any:
		n := &node{kind: sequence}
		for _, item := range value {
			n.items = append(n.items, treeOf(item))
		}
		return n
	case float64:
		return &node{kind: scalar, text: strconv.FormatFloat(value, 'f', -1, 64)}
	case string:
		return &node{kind: scalar, text: value}
	default:
		return &node{kind: scalar, text: fmt.Sprint(value)}
	}
}

// overlay merges written, a profile as a result recorded it, into complete, which has every key of
// this build. Keys that complete lacks are added to unknown.
func overlay(complete, written any, path string, unknown map[string]any) any {
	if written == nil {
		return complete
	}
	switch container := complete.(type) {
	case map[string]any:
		given, ok := written.(map[string]any)
		if !ok {
			return complete
		}
		for key, value := range given {
			if _, known := container[key]; known {
				container[key] = overlay(container[key], value, join(path, key), unknown)
			} else {
				unknown[join(path, key)] = value
			}
		}
		return container
	case []any:
		given, ok := written.([]any)
		if !ok || len(given) != len(container) {
			return written
		}
		for i := range container {
			container[i] = overlay(container[i], given[i], join(path, strconv.Itoa(i)), unknown)
		}
		return container
	default:
		return written
	}
}

// Equivalent reports whether two documents describe the same profile, ignoring formatting, explicit
// defaults, the section plan, and the free-text fields Description and Adapted, which can differ between
// builds. Masked values are compared by their tags, so one that an earlier release has masked equals no known value.
func Equivalent(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	first, errA := Parse(Source{Data: a}, nil)
	second, errB := Parse(Source{Data: b}, nil)
	if errA != nil || errB != nil {
		return false
	}

	second.Origin = first.Origin
	second.Description = first.Description
	second.Adapted = first.Adapted
	second.Plan = first.Plan
	return bytes.Equal(Marshal(first), Marshal(second))
}
