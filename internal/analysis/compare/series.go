package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"spillway/internal/analysis/series"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/wholefile"
	"spillway/internal/upgrade"
)

// Names of the sides, which are also their directory names.
const (
	A = "a"
	B = "b"
)

// ErrOtherProfile is returned when a directory holds runs of a different profile.
var ErrOtherProfile = errors.New("holds runs of another profile; use another directory, or remove this one")

// Series runs two variants in pairs and stores the results. It can be killed and resumed, since
// runs that have a result are not repeated. Its directory is therefore tied to the two profiles,
// which are written there before the first run.
type Series struct {
	Dir      string            // holds a/01, b/01, b/02 and so on
	Profiles map[string][]byte // profile of each side, as the runs will write it
	Pairs    int
	// Budget limits the total time, as in Loop.
	Budget time.Duration
	// CanStop reports whether to stop early, as in Loop.
	CanStop func(a, b Side) bool
	// Progress is called before each run with the number of finished runs and the estimated
	// remaining time. It may be nil.
	Progress func(step Step, done int, left time.Duration)
	// Expected is the estimated duration of a run, used until one has been timed.
	Expected time.Duration
	// Counts tells the code that provides Run that a gate will judge the service's work per message, such as its SQL
	// statements; see gate.Gate.Counts. The series itself does not read it.
	Counts bool
	// Run performs one run in dir and returns its result.
	Run func(ctx context.Context, step Step, dir string) (*result.Result, error)
}

// Step is one run of a series.
type Step struct {
	Side string
	Pair int    // 1-based
	Seed uint64 // the seed that a gate gives both runs of the pair, or 0
}

// Order returns the sequence of runs for a number of pairs: A B, B A, A B and so on, so that drift
// in the machine's speed affects both sides equally.
func Order(pairs int) []Step {
	var out []Step
	for i := 1; i <= pairs; i++ {
		if i%2 == 1 {
			out = append(out, Step{Side: A, Pair: i}, Step{Side: B, Pair: i})
		} else {
			out = append(out, Step{Side: B, Pair: i}, Step{Side: A, Pair: i})
		}
	}
	return out
}

// SideDir returns the directory of one side's runs.
func (s *Series) SideDir(side string) string { return filepath.Join(s.Dir, side) }

// Go performs the runs that have no result yet. It returns the first error of a run,
// ErrOtherProfile, or a file system error.
func (s *Series) Go(ctx context.Context) error {
	loop, err := s.Loop()
	if err == nil {
		_, _, err = loop.Go(ctx)
	}
	return err
}

// Loop claims the directories (see ClaimDir) and returns a loop that reads each run from there, or
// performs it. It returns ErrOtherProfile or a file system error.
func (s *Series) Loop() (Loop, error) {
	for _, side := range []string{A, B} {
		if err := ClaimDir(s.SideDir(side), s.Profiles[side]); err != nil {
			return Loop{}, err
		}
	}
	loopStart := time.Now()
	done := 0
	// Overheads averages how much longer runs take than their load. With a load of 0, that is their whole duration.
	const noLoad = 0
	var took series.Overheads
	run := func(ctx context.Context, step Step) (*result.Result, error) {
		defer func() { done++ }()
		dir := filepath.Join(s.SideDir(step.Side), fmt.Sprintf("%02d", step.Pair))
		return ReadOrRun(ctx, dir, noObjective, func(ctx context.Context, dir string) (*result.Result, error) {
			s.reportProgress(step, done, took.Mean(s.Expected), time.Since(loopStart))
			start := time.Now()
			r, err := s.Run(ctx, step, dir)
			took.Add(noLoad, time.Since(start))
			return r, err
		})
	}
	return Loop{Pairs: s.Pairs, Budget: s.Budget, CanStop: s.CanStop, Run: run}, nil
}

// reportProgress calls Progress for the step that is starting. perRun is the expected duration of a
// run.
func (s *Series) reportProgress(step Step, done int, perRun, elapsed time.Duration) {
	if s.Progress == nil {
		return
	}
	left := perRun * time.Duration(2*s.Pairs-done)
	if s.Budget > 0 {
		left = min(left, max(perRun, s.Budget-elapsed)) // the run that is starting will finish, even beyond the budget
	}
	s.Progress(step, done, left)
}

// ClaimDir reserves dir for the runs of one profile by writing the profile's text there, unless it is
// already there. If a different profile is there, the error wraps ErrOtherProfile.
func ClaimDir(dir string, text []byte) error {
	file := filepath.Join(dir, result.FileProfile)
	existing, err := os.ReadFile(file)
	switch {
	case err == nil && !profile.Equivalent(existing, text):
		return fmt.Errorf("%s %w", dir, ErrOtherProfile)
	case err == nil:
		return nil
	case !errors.Is(err, fs.ErrNotExist):
		return exit.Environment(err)
	}
	if err := cmp.Or(os.MkdirAll(dir, 0o755), wholefile.Write(file, text)); err != nil {
		return exit.Environment(err)
	}
	return nil
}

// Maximum attempts at a run that turns out invalid. Most causes persist, but CPU steal gets more
// attempts, because noisy neighbours on the host come and go within minutes.
const (
	maxAttempts         = 2
	maxAttemptsCPUSteal = 6
)

func shouldGiveUp(attempts int, r *result.Result) bool {
	if r.InvalidOnlyByCPUSteal() {
		return attempts >= maxAttemptsCPUSteal
	}
	return attempts >= maxAttempts
}

// noObjective makes ReadOrRun reuse only the runs that had their full load.
const noObjective = ""

// ReadOrRun returns the stored result in dir if it is valid. Otherwise it performs the run, and
// repeats it while it is invalid, up to the limits above. A run that broke a guarantee is never
// repeated, even if it is also invalid.
//
// objective is the goal that the caller will judge the run by. A load may be ended early once it is certain to miss
// that goal. Such a shortened run says nothing about any other goal, so it is reused only for the same objective.
func ReadOrRun(ctx context.Context, dir, objective string, run func(ctx context.Context, dir string) (*result.Result, error)) (r *result.Result, err error) {
	if r, err := upgrade.ReadResult(dir); err == nil {
		fitsObjective := r.Run.Shortened == nil || r.Run.Shortened.Objective == objective
		isReusable := r.Measured() && fitsObjective
		if isReusable || r.BrokeGuarantee() {
			return r, nil
		}
	}
	for attempt := 1; ; attempt++ {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if r, err = run(ctx, dir); err != nil {
			return r, err
		}
		if r.Measured() || r.BrokeGuarantee() || shouldGiveUp(attempt, r) {
			return r, nil
		}
	}
}

// ShortenedNotes says how many of the runs were ended early, if any were.
func ShortenedNotes(runs []*result.Result) []string {
	if n := len(slices.DeleteFunc(slices.Clone(runs), func(r *result.Result) bool { return r.Run.Shortened == nil })); n > 0 {
		return []string{result.RunsText(n) + " ended early under a clear overload; --stop-early=false prevents that."}
	}
	return nil
}

// ErrNoRuns is returned by Load for a directory without results.
var ErrNoRuns = errors.New("holds no result of a run")

// Side holds the runs of one variant in chronological order.
type Side struct {
	Name string
	Runs []*result.Result
}

// Load reads a result.json, a run directory, or a directory of run directories. Those are read in
// name order, since run ids sort by time. It returns ErrNoRuns, or an error from the file system or
// upgrade.ReadResult.
func Load(path string) (Side, error) {
	side := Side{Name: path}
	info, err := os.Stat(path)
	if err != nil {
		return side, err
	}
	if !info.IsDir() || fspath.Exists(filepath.Join(path, result.FileResult)) {
		r, err := upgrade.ReadResult(path)
		side.Runs = []*result.Result{r}
		return side, err
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return side, err
	}
	for _, e := range entries {
		file := filepath.Join(path, e.Name(), result.FileResult)
		if !fspath.Exists(file) { // not a run, or an aborted one
			continue
		}
		r, err := upgrade.ReadResult(file)
		if err != nil {
			return side, err
		}
		side.Runs = append(side.Runs, r)
	}
	if len(side.Runs) == 0 {
		return side, fmt.Errorf("%s %w; specify the directory of a run, or of several runs", path, ErrNoRuns)
	}
	return side, nil
}
