package drill

import (
	"encoding/json"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/trial"
)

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

// A key that a fix advises must work in the profile, not only after --set. These are not inherited, so the drills pass them on.
func TestSuite_passesOnAdvisedKeys(t *testing.T) {
	t.Parallel()
	for key, changes := range map[string][]string{
		"expect.without_effect": {"expect.without_effect=7"}, "load.rate": {"load.rate=7"}, "expect.lost": {"expect.lost=7"},
		"expect.confirmed_shortage": {"expect.confirmed_shortage=7", "request.url=http://localhost/{{id}}", "message={}", "publish={}", "load.rate=7"},
	} {
		if p, _ := newSuite(t, changes...).derive(t, trial.SteadyLoad); valueOf(t, p, key) != "7" {
			t.Errorf("a drill changes %s from 7 to %s", key, valueOf(t, p, key))
		}
	}
}
