package gate_test

import (
	"errors"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/sys/owned"
	"spillway/internal/testutil/must"
)

// acceptRuns uses the reason as the text of the profile.
func acceptRuns(dir owned.Dir, reason string, runs []*result.Result) error {
	return gate.Accept(dir, gate.Content{Profile: []byte(reason), Runs: runs}, gate.Acceptance{Reason: reason})
}

func filesIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	must.Do(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[name] = string(must.Get(os.ReadFile(filepath.Join(dir, name)))(t))
		}
		return err
	}))
	return files
}

func TestAccept_refusesRunsWithoutPercentiles(t *testing.T) {
	t.Parallel()
	runs := gatetest.StormRuns(5, gatetest.MildStorm, 0, 1)
	result.OmitPercentiles(runs[2], math.MaxInt64)
	if err := gate.CheckAccept(t.TempDir(), runs, gate.Acceptance{Reason: "new"}); !errors.Is(err, gate.ErrInvalidBaseline) {
		t.Errorf("error %v, want %v", err, gate.ErrInvalidBaseline)
	}
}

func TestAccept_changesNothingIfAWriteFails(t *testing.T) {
	t.Parallel()
	dir := owned.Dir{Path: t.TempDir()}
	must.Do(t, acceptRuns(dir, "first", resulttest.Runs(4, 40, 1)))
	before := filesIn(t, dir.Path)

	runs := resulttest.Runs(3, 80, 2)
	runs[2].Phases = []result.Phase{{EndSeconds: math.NaN()}}
	if err := acceptRuns(dir, "second", runs); err == nil || !strings.Contains(err.Error(), "03/result.json") {
		t.Fatalf("got %v, want the error of the last run's file", err)
	}

	if after := filesIn(t, dir.Path); !maps.Equal(after, before) {
		t.Errorf("the baseline has changed: %v", slices.Sorted(maps.Keys(after)))
	}
}

func TestOpen_completesKilledAccept(t *testing.T) {
	t.Parallel()
	parts := []string{"runs", result.FileProfile, gate.FileBaseline}
	for moved := range len(parts) + 1 {
		dir := t.TempDir()
		accepted := filepath.Join(dir, gate.DirAccepted)
		must.Do(t, acceptRuns(owned.Dir{Path: dir}, "first", resulttest.Runs(4, 40, 1)))
		must.Do(t, acceptRuns(owned.Dir{Path: accepted}, "second", resulttest.Runs(2, 80, 2)))
		for _, name := range parts[:moved] {
			must.Do(t, errors.Join(os.RemoveAll(filepath.Join(dir, name)), os.Rename(filepath.Join(accepted, name), filepath.Join(dir, name))))
		}

		b := must.Get(gate.Open(dir))(t)
		runs := must.Get(b.Runs())(t).Runs
		if profile := filesIn(t, dir)[result.FileProfile]; b.Accepted.Reason != "second" || profile != "second" || len(runs) != 2 {
			t.Errorf("killed after %d parts: acceptance %q, profile %q and %d runs, want the second baseline", moved, b.Accepted.Reason, profile, len(runs))
		}
	}
}

func TestAccept_destroysNoFileOfTheUser(t *testing.T) {
	t.Parallel()
	var backup owned.Backup
	dir := owned.Dir{Path: t.TempDir(), OnBackup: func(b owned.Backup) { backup = b }}
	profile := filepath.Join(dir.Path, result.FileProfile)
	must.Do(t, os.WriteFile(profile, []byte("mine"), 0o600))
	if err := acceptRuns(dir, "first", nil); !errors.Is(err, gate.ErrNotBaselineDir) || len(filesIn(t, dir.Path)) != 1 {
		t.Fatalf("beside the user's profile: %v, want a refusal", err)
	}

	must.Do(t, errors.Join(os.Remove(profile), acceptRuns(dir, "first", resulttest.Runs(2, 40, 1))))
	must.Do(t, os.WriteFile(profile, []byte("edited"), 0o600))
	must.Do(t, os.WriteFile(filepath.Join(dir.Path, "runs", "notes.txt"), []byte("notes"), 0o600))
	must.Do(t, acceptRuns(dir, "second", nil))

	want := map[string]string{"profile.yaml.bak": "edited", "runs/notes.txt.bak": "notes"}
	if got := filesIn(t, backup.Dir); !maps.Equal(got, want) {
		t.Errorf("the backup has %v, want %v", got, want)
	}
}
