package doctor

import (
	"path/filepath"
	"testing"
	"time"

	"spillway/internal/experiment"
)

func TestLeftovers_onlyOldRuns(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)
	for name, want := range map[string]bool{
		"20260304t050506-ab12":  true,
		"20260304t050507-ab12":  true,
		"20260304t050508-ab12":  false, // less than a minute old
		"20260304t050600-ab12":  false,
		"20260399t050506-ab12":  false, // no date
		"production":            false,
		"20260304t050506-ab12x": false,
		"":                      false,
	} {
		if got := isOldRun(name, now); got != want {
			t.Errorf("%q: %v, want %v", name, got, want)
		}
	}
	if id := experiment.NewRunID(now); !isOldRun(id, now.Add(time.Hour)) {
		t.Errorf("%q, as runs are named, is not known for one", id)
	}
}

func TestDoctor_checksDiskOfNearestExistingDir(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if got := nearestExistingDir(filepath.Join(dir, "a", "b")); got != dir {
		t.Errorf("got %q, want %q", got, dir)
	}
	if got := nearestExistingDir("not/there"); got != "." {
		t.Errorf("got %q, want the current folder", got)
	}
}
