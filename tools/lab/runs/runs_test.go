//go:build all

package runs

import (
	"os"
	"path/filepath"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// leave writes the output of a steady run with the given changes to a directory.
func leave(t *testing.T, r *result.Result, changes ...string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, result.FileProfile), profile.Marshal(steady(t, changes...)), 0o600))
	must.Do(t, result.Write(dir, r))
	return dir
}

func steady(t *testing.T, changes ...string) *profile.Profile {
	t.Helper()
	return must.Get(Profile("steady", changes...))(t)
}

func TestARunIsKeptForItsOwnProfileOnly(t *testing.T) {
	t.Parallel()
	dir := leave(t, &result.Result{Verdict: result.Pass, Run: result.Run{Seed: 7}}) // a run writes the drawn seed into its result only
	for name, row := range map[string]struct {
		changes []string
		kept    bool
	}{
		"the same profile": {nil, true},
		"another seed":     {[]string{"seed=8"}, false},
		"another rate":     {[]string{"load.rate=1"}, false},
	} {
		if kept := cached(dir, steady(t, row.changes...)) != nil; kept != row.kept {
			t.Errorf("%s: kept is %v, want %v", name, kept, row.kept)
		}
	}
}

func TestARunThatCannotBeTrustedIsMadeAgain(t *testing.T) {
	t.Parallel()
	dir := leave(t, &result.Result{Verdict: result.Invalid}, "seed=7")
	if cached(dir, steady(t, "seed=7")) != nil || !isInvalid(dir) {
		t.Error("an invalid run counts")
	}
}
