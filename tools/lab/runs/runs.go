// Package runs executes spillway and caches the results. Each run has its own directory and is
// performed once, so an interrupted measurement resumes.
package runs

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/upgrade"
	"spillway/profiles"
)

// Program is the path of the spillway binary.
const Program = "bin/spillway"

const (
	// Tries is how often a run is attempted while its measurement is invalid, as when another
	// program took the CPU.
	Tries = 4
	// stopGrace is how long an interrupted run may take to end its faults and clean up.
	stopGrace = time.Minute
)

var errNoRun = errors.New("no run with a valid measurement")

// Profile loads a built-in profile or a file, with path=value overrides.
func Profile(name string, changes ...string) (*profile.Profile, error) {
	source, err := profiles.Resolve(name)
	if err != nil {
		return nil, err
	}
	sets := make([]profile.Set, len(changes))
	for i, text := range changes {
		if sets[i], err = profile.ParseSet(text); err != nil {
			return nil, err
		}
	}
	return profile.Parse(source, sets)
}

// Make returns the result of a profile. It runs the profile unless the directory has a valid run of
// it.
func Make(ctx context.Context, dir string, p *profile.Profile) (*result.Result, error) {
	if r := cached(dir, p); r != nil {
		return r, nil
	}
	var output []byte
	var err error
	for range Tries {
		fmt.Fprintf(os.Stderr, "measuring %s\n", dir)
		output, err = Command(ctx, dir, p).CombinedOutput()
		if r := cached(dir, p); r != nil {
			return r, nil
		}
		if ctx.Err() != nil || !isInvalid(dir) {
			break
		}
	}
	return nil, fmt.Errorf("%s: %w\n%s", dir, errors.Join(errNoRun, err), output)
}

// Command returns the command that runs a profile.
func Command(ctx context.Context, dir string, p *profile.Profile, flags ...string) *exec.Cmd {
	cmd := Interruptible(ctx, Program, append([]string{"run", "-", "-o", dir, "--quiet"}, flags...)...)
	cmd.Stdin = bytes.NewReader(profile.Marshal(p))
	return cmd
}

// Interruptible returns a command that has time to clean up if ctx ends. Its process group is interrupted, as by
// Ctrl-C, since go test does not pass a signal on to its test binary.
func Interruptible(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = stopGrace
	return cmd
}

// isInvalid reports whether a run ended with an invalid measurement.
func isInvalid(dir string) bool {
	r, err := upgrade.ReadResult(dir)
	return err == nil && r.Verdict == result.Invalid
}

// cached returns the result in a directory if it is a valid run of this profile, or nil.
func cached(dir string, p *profile.Profile) *result.Result {
	r, err := upgrade.ReadResult(dir)
	if err != nil || !r.Measured() {
		return nil
	}
	written, err := os.ReadFile(filepath.Join(dir, result.FileProfile))
	if err != nil || !profile.Equivalent(written, profile.Marshal(p)) {
		return nil
	}
	return r
}

// Load reads what Save wrote. It returns nil if the file does not exist.
func Load[T any](path string) (*T, error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	saved := new(T)
	if err := json.Unmarshal(data, saved); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return saved, nil
}

// Save writes a value to a file as JSON, and creates the directory if necessary.
func Save(path string, value any) error {
	data, err := json.MarshalIndent(value, "", " ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, append(data, '\n'), 0o644)
}
