package compare

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Names of the sides, which are also their folders.
const (
	A = "a"
	B = "b"
)

// ErrOther is returned when the folder holds runs of other profiles.
var ErrOther = errors.New("holds runs of another profile; give another folder, or remove it")

// Series is two variants, run in pairs. It can be killed and taken up again: what has a result is not run again. So its folder belongs to
// two profiles, which are written into it before the first run.
type Series struct {
	Dir      string            // of all runs: a/01, b/01, b/02 and so on
	Profiles map[string][]byte // of each side, as the runs will write it
	Pairs    int
	// Budget bounds the time: no pair is begun that would not end within it, going by the longest so far. 0 is no bound.
	Budget time.Duration
	// Settled is asked after each pair whether those so far are enough. nil is no.
	Settled func(a, b Side) bool
	// Progress hears of each run that begins, after so many are done, with the time that all pairs still take. nil is nobody.
	Progress func(step Step, done int, left time.Duration)
	// Expected is how long a run takes, until one has been timed.
	Expected time.Duration
	// Run makes one run into a folder and returns its result.
	Run func(ctx context.Context, step Step, dir string) (*result.Result, error)
}

// Step is one run of a series.
type Step struct {
	Side string
	Pair int // from 1
}

// Order returns the runs of so many pairs in the order in which they are made: A B, B A, A B and so on, so that a machine that becomes slower
// or faster does so for both sides.
func Order(pairs int) []Step {
	var out []Step
	for i := 1; i <= pairs; i++ {
		first, second := A, B
		if i%2 == 0 {
			first, second = B, A
		}
		out = append(out, Step{first, i}, Step{second, i})
	}
	return out
}

// Folder returns where the runs of one side are.
func (s *Series) Folder(side string) string { return filepath.Join(s.Dir, side) }

// Go runs what has not been run yet. It returns the first error of a run, ErrOther, or what the file system says.
func (s *Series) Go(ctx context.Context) error {
	loop, err := s.Loop()
	if err == nil {
		_, _, err = loop.Go(ctx)
	}
	return err
}

// Loop claims the directories, and returns the loop that reads each run from there or makes it. Its errors are ErrOther and those of the
// file system.
func (s *Series) Loop() (Loop, error) {
	for _, side := range []string{A, B} {
		if err := Claim(s.Folder(side), s.Profiles[side]); err != nil {
			return Loop{}, err
		}
	}
	began, done := time.Now(), 0
	spent, made := time.Duration(0), 0 // by runs that were not there
	run := func(ctx context.Context, step Step) (*result.Result, error) {
		defer func() { done++ }()
		dir := filepath.Join(s.Folder(step.Side), fmt.Sprintf("%02d", step.Pair))
		return Once(ctx, dir, func(ctx context.Context, dir string) (*result.Result, error) {
			each := s.Expected
			if made > 0 {
				each = spent / time.Duration(made)
			}
			s.report(step, done, each, time.Since(began))
			defer func(start time.Time) { spent, made = spent+time.Since(start), made+1 }(time.Now())
			return s.Run(ctx, step, dir)
		})
	}
	return Loop{Pairs: s.Pairs, Budget: s.Budget, Settled: s.Settled, Run: run}, nil
}

// report tells of the step that begins, given how long each run takes.
func (s *Series) report(step Step, done int, each, elapsed time.Duration) {
	if s.Progress == nil {
		return
	}
	left := each * time.Duration(2*s.Pairs-done)
	if s.Budget > 0 {
		left = min(left, max(each, s.Budget-elapsed))
	}
	s.Progress(step, done, left)
}

// Claim writes a profile into the folder of its runs, or finds it there. With another there the error wraps ErrOther.
func Claim(dir string, text []byte) error {
	file := filepath.Join(dir, result.FileProfile)
	there, err := os.ReadFile(file)
	switch {
	case err == nil && !profile.Same(there, text):
		return fmt.Errorf("%s %w", dir, ErrOther)
	case err == nil:
		return nil
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644)
}

// How often a run is made whose measurement turns out invalid: what was wrong with the machine mostly still is the next time, while neighbours
// on its host come and go within minutes.
const (
	tries           = 2
	triesNeighbours = 6
)

func enough(made int, r *result.Result) bool {
	return made >= triesNeighbours || made >= tries && !r.OnlyNeighbours()
}

// Once returns the result of the run in a folder, which is made unless it was made before. One that broke a guarantee is never forgotten,
// whatever else was wrong with it.
func Once(ctx context.Context, dir string, run func(ctx context.Context, dir string) (*result.Result, error)) (r *result.Result, err error) {
	if r, err := result.Read(dir); err == nil && (r.Measured() || r.BrokeGuarantee()) {
		return r, nil
	}
	for made := 1; ; made++ {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if r, err = run(ctx, dir); err != nil || r.Measured() || r.BrokeGuarantee() || enough(made, r) {
			return r, err
		}
	}
}

// ErrNoRuns is returned by Load for a folder in which no run has left a result.
var ErrNoRuns = errors.New("holds no result of a run")

// Side is the runs that stand for one variant, in the order in which they were made.
type Side struct {
	Name string
	Runs []*result.Result
}

// Load reads a result.json, a run's folder, or a folder of such folders, which are taken in the order of their names: ids of runs
// sort by time. Its errors are those of the file system and of result.Read, and ErrNoRuns.
func Load(path string) (Side, error) {
	side := Side{Name: path}
	info, err := os.Stat(path)
	if err != nil {
		return side, err
	}
	if !info.IsDir() || exists(filepath.Join(path, result.FileResult)) {
		r, err := result.Read(path)
		side.Runs = []*result.Result{r}
		return side, err
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return side, err
	}
	for _, e := range entries {
		file := filepath.Join(path, e.Name(), result.FileResult)
		if !exists(file) { // another folder, or a run that was cut off
			continue
		}
		r, err := result.Read(file)
		if err != nil {
			return side, err
		}
		side.Runs = append(side.Runs, r)
	}
	if len(side.Runs) == 0 {
		return side, fmt.Errorf("%s %w; want the folder of a run, or of several", path, ErrNoRuns)
	}
	return side, nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
