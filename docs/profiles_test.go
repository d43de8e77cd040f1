package docs_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/goccy/go-yaml"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

// bases complete the parts of profiles that the manual shows.
var bases = []string{
	`{name: workers, load: {rate: 10, duration: 10m}}`,
	`{name: consumer, load: {rate: 10, duration: 10m}, message: {exchange: e, body: m.json}, service: {command: [s], queue: q, env: {DB: "{{postgres}}"}}}`,
	`{name: producer, load: {rate: 10, duration: 10m}, request: {url: "http://127.0.0.1:{{port}}/", body: m.json},
  service: {command: [s], also: {relay: [r]}, queue: q, env: {DB: "{{postgres}}"}}}`,
}

func TestProfiles_ofTheExamplesSurviveSaving(t *testing.T) {
	t.Parallel()
	for _, path := range must.Get(filepath.Glob("../examples/*/*.yaml"))(t) {
		checkSaved(t, path, must.Get(profile.Parse(profile.Source{Name: path, Data: must.Get(os.ReadFile(path))(t)}, nil))(t))
	}
}

func TestProfiles_ofTheManualSurviveSaving(t *testing.T) {
	t.Parallel()
	saved := 0
	for _, page := range slices.Concat(must.Get(filepath.Glob("guides/*.md"))(t), must.Get(filepath.Glob("reference/*.md"))(t)) {
		for _, block := range indentedBlock.FindAllSubmatch(must.Get(os.ReadFile(page))(t), -1) {
			if sets := setsOf(t, block[1]); sets != nil {
				checkSaved(t, page, completed(t, page, sets))
				saved++
			}
		}
	}
	if saved < 15 {
		t.Errorf("only %d profiles were found", saved)
	}
}

// setsOf returns the settings of a code block, or nil unless it is a part of a profile.
func setsOf(t *testing.T, block []byte) (sets []profile.Set) {
	t.Helper()
	var sections map[string]any
	if yaml.Unmarshal(block, &sections) != nil {
		return nil
	}
	for name, value := range sections {
		if _, found := profile.FieldAt(name); !found {
			return nil
		}
		keys, isSection := value.(map[string]any)
		if !isSection {
			sets = append(sets, setOf(t, name, value))
		}
		for key, value := range keys {
			sets = append(sets, setOf(t, name+"."+key, value))
		}
	}
	return sets
}

func setOf(t *testing.T, path string, value any) profile.Set {
	t.Helper()
	text, isText := value.(string)
	if !isText {
		text = string(must.Get(json.Marshal(value))(t))
	}
	return profile.Set{Path: path, Value: text}
}

// completed returns the first of the bases that is valid with some settings.
func completed(t *testing.T, page string, sets []profile.Set) *profile.Profile {
	t.Helper()
	var problems []error
	for _, base := range bases {
		p, err := profile.Parse(profile.Source{Data: []byte(base)}, sets)
		if err == nil {
			return p
		}
		problems = append(problems, err)
	}
	t.Errorf("%s: %+v fits no profile: %v", page, sets, problems)
	return nil
}

func checkSaved(t *testing.T, where string, p *profile.Profile) {
	t.Helper()
	if p == nil {
		return
	}
	loaded, err := profile.Parse(profile.Source{Data: profile.Marshal(p)}, nil)
	if err != nil {
		t.Errorf("%s: the saved profile is invalid: %v", where, err)
	} else if !bytes.Equal(profile.MarshalWithSecrets(loaded), profile.MarshalWithSecrets(p)) {
		t.Errorf("%s: saving has changed the profile, and masked %v", where, loaded.MaskedKeys())
	}
}
