package loader_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
)

func TestLoad_readsMaskedValuesFromOwnProfile(t *testing.T) {
	t.Parallel()
	const text = `load: {rate: 1, duration: 1s}
effect: {kind: http, url: "http://localhost/Zq81a"}
sweep: {vary: [{key: effect.url, values: ["http://localhost/Zq81b", "http://localhost/Zq81c"]}]}
`
	own := filepath.Join(t.TempDir(), "own.yaml")
	saved := filepath.Join(t.TempDir(), result.FileProfile)
	l := &loader.Loader{Files: traffic.Files{}, Notify: func(string) {}}
	load := func(file string, sets ...string) (*profile.Profile, error) {
		return l.Load(file, nil, loader.Overrides{Sets: sets})
	}
	suggested := func(url string) string { return "effect.url=" + profile.RedactedValue("effect.url", url) }
	must.Do(t, os.WriteFile(own, []byte(text), 0o600))
	must.Do(t, os.WriteFile(saved, profile.Marshal(must.Get(load(own))(t)), 0o600))

	if got := must.Get(load(saved))(t).Effect.URL; got != "http://localhost/Zq81a" {
		t.Errorf("the saved profile runs with %s", got)
	}
	if got := must.Get(load(own, suggested("http://localhost/Zq81c")))(t).Effect.URL; got != "http://localhost/Zq81c" {
		t.Errorf("the setting that a sweep recommends runs with %s", got)
	}
	if _, err := load(own, suggested("http://localhost/Typed81")); exit.Code(err) != result.ExitUsage {
		t.Errorf("a masked value that no profile has: %v, want a usage error", err)
	}

	must.Do(t, os.WriteFile(own, []byte(strings.Replace(text, "Zq81a", "Zq81d", 1)), 0o600))
	if got := must.Get(load(saved))(t).MaskedKeys(); !slices.Equal(got, []string{"effect.url"}) {
		t.Errorf("after an edit of the value, the masked keys are %q", got)
	}
}
