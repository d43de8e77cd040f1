package compare

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// recorder is a fake runner: it writes results and records their order.
type recorder struct {
	made     []string
	verdicts map[string][]result.Verdict // by directory, one per attempt; a pass once they are used up
	failAt   int
}

var errKilled = errors.New("killed")

func (r *recorder) run(_ context.Context, step Step, dir string) (*result.Result, error) {
	if r.failAt > 0 && len(r.made) == r.failAt {
		return nil, errKilled
	}
	name := filepath.Join(step.Side, filepath.Base(dir))
	r.made = append(r.made, name)
	res := &result.Result{Verdict: result.Pass}
	if left := r.verdicts[name]; len(left) > 0 {
		res.Verdict, r.verdicts[name] = left[0], left[1:]
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	return res, result.Write(dir, res)
}

func testSeries(t *testing.T, r *recorder) *Series {
	t.Helper()
	return &Series{Dir: t.TempDir(), Pairs: 3, Run: r.run, Profiles: map[string][]byte{A: []byte("name: a"), B: []byte("name: b")}}
}

func TestAKilledSeriesGoesOnWhereItWas(t *testing.T) {
	t.Parallel()
	r := &recorder{failAt: 3}
	s := testSeries(t, r)
	if err := s.Go(t.Context()); !errors.Is(err, errKilled) {
		t.Fatalf("got %v", err)
	}
	r.failAt = 0
	must.Do(t, s.Go(t.Context()))
	if got, want := strings.Join(r.made, " "), "a/01 b/01 b/02 a/02 a/03 b/03"; got != want {
		t.Errorf("%s, want %s, each once", got, want)
	}
	s.Profiles[B] = []byte("name: c")
	if err := s.Go(t.Context()); !errors.Is(err, ErrOtherProfile) {
		t.Errorf("another profile in the same folder: %v", err)
	}
}

// TestAFolderStaysThatOfItsProfileAfterAnUpdate uses the profile as a later version writes it, with
// an additional key at its default.
func TestAFolderStaysThatOfItsProfileAfterAnUpdate(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const text = "name: a\nload: {rate: 5, duration: 10s}\n"
	for _, c := range []struct {
		text string
		want error
	}{{text, nil}, {text + "workers: {count: 2}\n", nil}, {text + "workers: {count: 3}\n", ErrOtherProfile}} {
		if err := ClaimDir(dir, []byte(c.text)); !errors.Is(err, c.want) {
			t.Errorf("%q: %v, want %v", c.text, err, c.want)
		}
	}
}

func TestAnInvalidRunIsMadeAgainOnce(t *testing.T) {
	t.Parallel()
	r := &recorder{verdicts: map[string][]result.Verdict{"b/01": {result.Invalid}, "a/02": {result.Invalid, result.Invalid}}}
	must.Do(t, testSeries(t, r).Go(t.Context()))
	if got, want := strings.Join(r.made, " "), "a/01 b/01 b/01 b/02 a/02 a/02 a/03 b/03"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestARunWhoseProcessorsNeighboursTookIsMadeMoreOften(t *testing.T) {
	t.Parallel()
	stolen := result.Finding{Severity: result.Error, Code: "stolen-cpu"}
	for name, row := range map[string]struct {
		findings []result.Finding
		tries    int
	}{
		"neighbours alone":              {[]result.Finding{stolen, {Severity: result.Warning, Code: "interrupted"}}, 6},
		"neighbours and something else": {[]result.Finding{stolen, {Severity: result.Error, Code: "own-cpu"}}, 2},
		"no reason is known":            {nil, 2},
	} {
		made := 0
		_, err := ReadOrRun(t.Context(), t.TempDir(), "", func(context.Context, string) (*result.Result, error) {
			made++
			return &result.Result{Verdict: result.Invalid, Findings: row.findings}, nil
		})
		if err != nil || made != row.tries {
			t.Errorf("%s: made %d times (%v), want %d", name, made, err, row.tries)
		}
	}
}

func TestNoPairIsBegunThatWouldNotEndInTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &recorder{}
		s := testSeries(t, r)
		s.Budget = 5 * time.Minute
		s.Run = func(ctx context.Context, step Step, dir string) (*result.Result, error) {
			time.Sleep(time.Minute)
			return r.run(ctx, step, dir)
		}
		if err := s.Go(t.Context()); err != nil || !slices.Equal(r.made, []string{"a/01", "b/01", "b/02", "a/02"}) {
			t.Errorf("%v, %v; want the two pairs that are over within 5 minutes", r.made, err)
		}
	})
}

func TestASeriesEndsWhenThereIsNothingMoreToSee(t *testing.T) {
	t.Parallel()
	r := &recorder{}
	s := testSeries(t, r)
	s.CanStop = func(a, b Side) bool { return len(a.Runs) == 2 && len(b.Runs) == 2 }
	if err := s.Go(t.Context()); err != nil || len(r.made) != 4 {
		t.Errorf("%v, %v", r.made, err)
	}
}

func TestSeries_progressCountsStoredRunsAndTimesNewOnes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &recorder{failAt: 3}
		s := testSeries(t, r)
		_ = s.Go(t.Context()) // leaves three runs
		r.failAt, s.Expected = 0, time.Second
		s.Run = func(ctx context.Context, step Step, dir string) (*result.Result, error) {
			time.Sleep(time.Minute)
			return r.run(ctx, step, dir)
		}
		var got []time.Duration
		s.Progress = func(_ Step, done int, left time.Duration) { got = append(got, time.Duration(done), left) }
		must.Do(t, s.Go(t.Context()))
		if want := []time.Duration{3, 3 * time.Second, 4, 2 * time.Minute, 5, time.Minute}; !slices.Equal(got, want) {
			t.Errorf("done and left are %v, want %v", got, want)
		}
	})
}

func TestReadOrRun_reusesAShortenedRunOnlyForItsObjective(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	stored := &result.Result{Schema: result.Schema, Verdict: result.Pass, Run: result.Run{ID: "stored", Shortened: &result.Shortened{Objective: "a"}}}
	must.Do(t, result.Write(dir, stored))
	for objective, want := range map[string]string{"a": "stored", "b": "new", "": "new"} {
		r := must.Get(ReadOrRun(t.Context(), dir, objective, func(context.Context, string) (*result.Result, error) {
			return &result.Result{Verdict: result.Pass, Run: result.Run{ID: "new"}}, nil
		}))(t)
		if r.Run.ID != want {
			t.Errorf("for %q: the %s run, want the %s one", objective, r.Run.ID, want)
		}
	}
}
