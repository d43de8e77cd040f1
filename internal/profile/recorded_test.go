package profile

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// TestARecordedProfileHasTheDefaultsOfLaterKeys removes keys, to simulate a profile written by a
// version that predates them.
func TestARecordedProfileHasTheDefaultsOfLaterKeys(t *testing.T) {
	t.Parallel()
	p, err := Parse(Source{Data: []byte(`
name: old
load: {rate: 1000000, duration: 10s}
workers: {prefetch: 4}
topology: {tiers: [1s, 3s]}
expect: {queued: any}
faults: [{kind: workers.fail, from: 1s, for: 2s, fail: {transient: 0.5}}]
`)}, nil)
	must.Do(t, err)
	text := must.Get(json.Marshal(p))(t)
	want, unknown := RecordedSettings(text)
	if len(unknown) > 0 {
		t.Errorf("this build does not know %v", unknown)
	}
	var old map[string]any
	if err := json.Unmarshal(text, &old); err != nil || !reflect.DeepEqual(old, want) {
		t.Errorf("a whole profile is %v, want it as it stands (%v)", want, err)
	}
	delete(old, "network")
	delete(old["workers"].(map[string]any), "concurrency") // whose default is lowered to the prefetch
	delete(old["faults"].([]any)[0].(map[string]any), "times")
	delete(old["inbox"].(map[string]any), "events")
	text, err = json.Marshal(old)
	must.Do(t, err)
	if got, _ := RecordedSettings(text); !reflect.DeepEqual(got, want) {
		t.Errorf("without the keys of later versions it is\n%v, want\n%v", got, want)
	}
}

func TestARecordedProfileKeepsFurtherKeysApart(t *testing.T) {
	t.Parallel()
	text := `{"name": "new", "load": {"rate": 5.0, "colour": "red"}, "faults": [{"kind": "workers.fail", "depth": 3}], "later": {"a": 1}}`
	settings, unknown := RecordedSettings([]byte(text))
	if want := map[string]any{"load.colour": "red", "faults.0.depth": 3.0, "later": map[string]any{"a": 1.0}}; !reflect.DeepEqual(unknown, want) {
		t.Errorf("unknown are %v, want %v", unknown, want)
	}
	if load := settings["load"].(map[string]any); load["rate"] != 5.0 || load["colour"] != nil || load["arrivals"] != "constant" {
		t.Errorf("load is %v", load)
	}
	if settings, _ := RecordedSettings([]byte("[]")); len(settings) > 0 {
		t.Errorf("a list has the settings %v", settings)
	}
}

func TestSame(t *testing.T) {
	t.Parallel()
	const text = "name: a\nload: {rate: 5, duration: 10s}\n"
	for name, c := range map[string]struct {
		other string
		same  bool
	}{
		"a default written out": {text + "workers: {count: 2}\n", true},
		"Windows line ends":     {strings.ReplaceAll(text, "\n", "\r\n"), true},
		"another description":   {text + "description: reworded\nadapted: [reworded]\n", true},
		"another rate":          {strings.ReplaceAll(text, "5", "6"), false},
		"what cannot be parsed": {"name: [", false},
	} {
		if got := Equivalent([]byte(text), []byte(c.other)); got != c.same {
			t.Errorf("%s: the same is %v, want %v", name, got, c.same)
		}
	}
}
