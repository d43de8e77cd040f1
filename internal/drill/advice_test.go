package drill

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/trial"
)

// advice matches a text that tells the user to write a key, and captures the rest of its clause.
var (
	advice     = regexp.MustCompile(`(?:^"|[;,:] | or | and )(?:set|raise|lower|allow|list|add|put|let|declare|correct|check) ([^;]*)`)
	profileKey = regexp.MustCompile(`\b[a-z]+(?:\[\])?(?:\.[a-z_]+)+`)
)

// advisedKeys returns the profile keys that the code advises in the run of a user's service, each with a file.
func advisedKeys(t *testing.T) map[string]string {
	t.Helper()
	keys := map[string]string{}
	visit := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "bottleneck") { // no drill shows a bottleneck
			return err
		}
		ast.Inspect(must.Get(parser.ParseFile(token.NewFileSet(), path, nil, 0))(t), func(n ast.Node) bool {
			if text, ok := n.(*ast.BasicLit); ok {
				for _, key := range profileKey.FindAllString(strings.Join(advice.FindAllString(text.Value, -1), " "), -1) {
					keys[key] = path
				}
			}
			return true
		})
		return nil
	}
	for _, dir := range []string{".", "../validate", "../observe", "../fault", "../sut/userservice", "../sut/process", "../traffic/requests"} {
		must.Do(t, filepath.WalkDir(dir, visit))
	}
	maps.DeleteFunc(keys, func(key, _ string) bool {
		return !slices.ContainsFunc(profile.Fields(), func(f profile.Field) bool { return f.Path == key })
	})
	return keys
}

// valueOf returns the JSON form of a key of a profile.
func valueOf(t *testing.T, p *profile.Profile, key string) string {
	t.Helper()
	var value any
	must.Do(t, json.Unmarshal(must.Get(json.Marshal(p))(t), &value))
	for name := range strings.SplitSeq(key, ".") {
		section, _ := value.(map[string]any)
		value = section[name]
	}
	return string(must.Get(json.Marshal(value))(t))
}

// A key that a fix advises must work in the profile, not only after --set. So the drills must inherit it, or pass it on.
func TestSuite_keepsEveryAdvisedKey(t *testing.T) {
	t.Parallel()
	passedOn := map[string][]string{
		"expect.without_effect": {"expect.without_effect=7"}, "load.rate": {"load.rate=7"}, "expect.lost": {"expect.lost=7"},
		"expect.confirmed_shortage": {"expect.confirmed_shortage=7", "request.url=http://localhost/{{id}}", "message={}", "publish={}", "load.rate=7"},
	}
	// No drill of a service shows the findings that advise these. TestSuite_poisonUsesProfileKinds has load.bad.
	notShown := []string{"faults[].for", "faults[].times", "load.duration", "load.shed_after", "load.bad", "workers.handler_timeout",
		"workers.rate_limit", "workers.batch.on_failure", "workers.heartbeat"}
	keys := advisedKeys(t)
	for _, key := range []string{"service.pending_timeout", "request.refusal", "expect.confirmed_shortage"} {
		if keys[key] == "" {
			t.Errorf("the search has missed %s", key)
		}
	}
	for key, path := range keys {
		isInherited := slices.ContainsFunc(inherited, func(section string) bool { return key == section || strings.HasPrefix(key, section+".") })
		if changes := passedOn[key]; changes != nil {
			if p, _ := newSuite(t, changes...).derive(t, trial.SteadyLoad); valueOf(t, p, key) != "7" {
				t.Errorf("%s advises %s, which a drill changes from 7 to %s", path, key, valueOf(t, p, key))
			}
		} else if !isInherited && !slices.Contains(notShown, key) {
			t.Errorf("%s advises %s, which a drill removes", path, key)
		}
	}
}
