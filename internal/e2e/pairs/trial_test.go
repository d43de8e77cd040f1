//go:build all

package pairs

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/sys/fspath"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

const (
	outDir = "out"
	// hangTimeout ends a command that hangs. On a busy machine, a plan may make 14 runs.
	hangTimeout = 20 * time.Minute
)

// A trial is one profile in one command. Its directory has all that is needed to repeat it.
type trial struct {
	*bench
	command command
	profile set
	dir     string
	temp    string // $TMPDIR, which holds the machine's lock: with one each, trials run side by side
}

// exited is what a process of spillway leaves.
type exited struct {
	args           []string
	code           int
	stdout, stderr string
}

func (e exited) String() string {
	return fmt.Sprintf("spillway %s: exit %d\n%s%s", strings.Join(e.args, " "), e.code, e.stderr, e.stdout)
}

func (tr *trial) hasService() bool { return tr.profile.has(named(userService)) }

// run fails the test unless the command answers, or refuses before any load. It returns the exit code.
func (tr *trial) run(t *testing.T) int {
	t.Helper()
	end := tr.attempt(t)
	if end.code == result.ExitEnvironment { // a busy machine can keep a server from responding
		t.Logf("repeating %s", end)
		end = tr.attempt(t)
	}
	t.Log(end)
	checkText(t, "the output", end.stdout+end.stderr)

	runs := tr.findRuns(t)
	hasAnswer := fspath.Exists(tr.path(outDir, report.FileAnswer)) || fspath.Exists(tr.path(outDir, result.FileResult))
	switch {
	case end.code == result.ExitUsage && len(runs) > 0:
		t.Error("it refused after a load")
	case end.code == result.ExitUsage && smallestProfile(pair{with: named(userService)}).has(tr.profile):
		t.Error("it refused a profile without further features, so the flags of this test are wrong")
	case end.code == result.ExitUsage: // a refusal
	case !slices.Contains([]int{result.ExitPass, result.ExitMissed, result.ExitInvalid}, end.code):
		t.Errorf("exit %d is no answer for sound consumers", end.code)
	case len(runs) == 0:
		t.Error("it neither made a run nor refused")
	case hasAnswer:
		tr.checkAnswer(t)
		tr.checkRuns(t, runs)
	case end.code == result.ExitInvalid && hasInvalidRun(t, runs):
		tr.checkRuns(t, runs)
	default:
		t.Error("it gave no answer, although its runs are valid")
	}
	return end.code
}

// attempt runs the command in a new directory.
func (tr *trial) attempt(t *testing.T) exited {
	t.Helper()
	must.Do(t, os.RemoveAll(tr.dir))
	must.Do(t, os.MkdirAll(tr.dir, 0o755))
	writeProfile(t, tr.dir, tr.profile)

	args := slices.Concat([]string{tr.command.name}, tr.command.prepare(t, tr), []string{"-o", outDir})
	for _, flag := range slices.Sorted(maps.Keys(tr.command.files)) {
		args = append(args, flag+"="+tr.command.files[flag])
	}
	return tr.spillway(t, args...)
}

func (tr *trial) spillway(t *testing.T, args ...string) exited {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), hangTimeout)
	defer cancel()

	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, tr.executable, args...)
	cmd.Dir = tr.dir
	cmd.Env = append(slices.Clip(tr.env), "TMPDIR="+tr.temp)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = time.Minute
	if err := cmd.Run(); cmd.ProcessState == nil || ctx.Err() != nil {
		t.Fatalf("spillway %s did not start, or hangs: %v\n%s%s", strings.Join(args, " "), err, &stderr, &stdout)
	}
	return exited{args: args, code: cmd.ProcessState.ExitCode(), stdout: stdout.String(), stderr: stderr.String()}
}

func (tr *trial) path(names ...string) string { return filepath.Join(tr.dir, filepath.Join(names...)) }

// findRuns returns the directories of the runs that have begun their load.
func (tr *trial) findRuns(t *testing.T) (runs []string) {
	t.Helper()
	if !fspath.Exists(tr.path(outDir)) {
		return nil
	}

	must.Do(t, filepath.WalkDir(tr.path(outDir), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Name() == result.FileSeries {
			runs = append(runs, filepath.Dir(path))
		}
		return err
	}))
	return runs
}

// hasInvalidRun reports whether a run gives a reason for INVALID. On a busy machine, a service may
// be killed because it is slow to stop, which counts as a crash.
func hasInvalidRun(t *testing.T, runs []string) bool {
	t.Helper()
	return slices.ContainsFunc(runs, func(dir string) bool {
		res := must.Get(upgrade.ReadResult(dir))(t)
		return !res.Measured() || res.Crashed()
	})
}
