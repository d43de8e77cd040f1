package pairs

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/goccy/go-yaml"

	"spillway/internal/loader"
	"spillway/internal/testutil/must"
)

const profileFile = "spillway.yaml"

// serviceFiles are those that the profile of a service names.
var serviceFiles = []string{
	"../matrix/testdata/message.json", "../matrix/testdata/schema.sql",
	"testdata/definitions.json", "testdata/slow.sql", "testdata/start.sh",
}

type object = map[string]any

// profileOf merges the parts of some features.
func profileOf(t *testing.T, s set) object {
	t.Helper()
	profile := object{}
	for _, f := range append([]feature{plain}, s.features()...) {
		forConsumer := f.workers
		if s.has(named(userService)) {
			forConsumer = f.service
		}

		for _, text := range []string{f.keys, forConsumer} {
			var part object
			must.Do(t, yaml.Unmarshal([]byte(text), &part))
			merge(profile, part)
		}
	}
	return profile
}

// merge adds part to base, which it may change, and returns the result.
func merge(base, part any) any {
	switch part := part.(type) {
	case object:
		if base, ok := base.(object); ok {
			for key, value := range part {
				base[key] = merge(base[key], value)
			}
			return base
		}
	case []any:
		if base, ok := base.([]any); ok {
			common := min(len(base), len(part))
			for i := range common {
				base[i] = merge(base[i], part[i])
			}
			return append(base, part[common:]...)
		}
	}
	return part
}

// writeProfile writes a profile and its files into dir.
func writeProfile(t *testing.T, dir string, s set) {
	t.Helper()
	must.Do(t, os.WriteFile(filepath.Join(dir, profileFile), must.Get(yaml.Marshal(profileOf(t, s)))(t), 0o644))
	for _, file := range serviceFiles {
		must.Do(t, os.WriteFile(filepath.Join(dir, filepath.Base(file)), must.Get(os.ReadFile(file))(t), 0o644))
	}
}

// setFlags returns the keys below a path as --set flags.
func setFlags(t *testing.T, path string, keys object) (flags []string) {
	t.Helper()
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		switch value := keys[key].(type) {
		case object:
			flags = append(flags, setFlags(t, path+key+".", value)...)
		case string:
			flags = append(flags, "--set", path+key+"="+value)
		default:
			flags = append(flags, "--set", path+key+"="+string(must.Get(json.Marshal(value))(t)))
		}
	}
	return flags
}

// validate returns what `spillway profile validate` has against a profile.
func validate(t *testing.T, s set) error {
	t.Helper()
	dir := t.TempDir()
	writeProfile(t, dir, s)
	_, err := loader.Read(filepath.Join(dir, profileFile), nil)
	return err
}

// splitByValidity returns the pairs whose smallest profile is valid, and the others.
func splitByValidity(t *testing.T) (valid, invalid []pair) {
	t.Helper()
	for _, p := range allPairs() {
		if validate(t, smallestProfile(p)) == nil {
			valid = append(valid, p)
		} else {
			invalid = append(invalid, p)
		}
	}
	return valid, invalid
}
