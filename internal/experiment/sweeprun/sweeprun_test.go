package sweeprun

import (
	"errors"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/sweep"
	"spillway/internal/experiment"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/testutil/must"
	"spillway/profiles"
)

// newSweep returns a sweep of steady over two prefetch counts, with settings for all cells.
func newSweep(t *testing.T, dir string, sets ...string) (*sweep.Series, error) {
	t.Helper()
	s := &sweep.Series{Axes: []profile.Axis{{Key: "workers.prefetch", Values: []string{"8", "32"}}}, Repeat: 1, Pairs: 1, Dir: dir}
	s.Cells = must.Get(sweep.Cells(s.Axes, 0, 1))(t)
	source := must.Get(profiles.Resolve("steady"))(t)
	return s, AddCellProfiles(s, source, loader.Overrides{Sets: sets}, func(o loader.Overrides) (*profile.Profile, error) { return loader.Parse(source, o) })
}

func TestAddCellProfiles(t *testing.T) {
	t.Parallel()
	s := must.Get(newSweep(t, t.TempDir()))(t)
	if len(s.Profiles) != 2 || s.Profiles[0].Workers.Prefetch != 8 || s.Profiles[1].Workers.Prefetch != 32 {
		t.Errorf("profiles %+v, want one with each prefetch", s.Profiles)
	}
	_, err := newSweep(t, t.TempDir(), "workers.concurrency=16")
	if exit.Code(err) != result.ExitUsage || !strings.Contains(err.Error(), "the combination workers.prefetch=8 is invalid") {
		t.Errorf("a concurrency above one prefetch: %v", err)
	}
}

func TestRun_rejectsAnotherProfileBeforeAnyRun(t *testing.T) {
	t.Parallel()
	s := must.Get(newSweep(t, t.TempDir()))(t)
	must.Do(t, compare.ClaimDir(CellDir(s.Dir, 1), profile.Marshal(s.Profiles[0])))
	if _, err := Run(t.Context(), &experiment.Runner{}, s); !errors.Is(err, compare.ErrOtherProfile) { // this runner cannot make a run
		t.Errorf("got %v, want %v", err, compare.ErrOtherProfile)
	}
}
