package gate

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/owned"
	"spillway/internal/sys/wholefile"
)

// A baseline changes as a whole. The new one is written to dirStaged, and takes effect when that is renamed to dirAccepted.
// Its parts then move into place, which Open completes if the command was killed.
const (
	dirStaged   = ".spillway-staged"
	dirAccepted = ".spillway-accepted"
)

var (
	// ErrNoReason is returned by Accept if no reason is given.
	ErrNoReason = errors.New("accepting a baseline requires a reason")
	// ErrInvalidBaseline is returned by Accept for runs that cannot serve as a baseline.
	ErrInvalidBaseline = errors.New("cannot serve as a baseline")
	// ErrNotBaselineDir is returned by Accept for a directory with runs or a profile that do not belong to a baseline.
	ErrNotBaselineDir = errors.New("already exists and is not part of a baseline: choose another directory")
)

// Content is what a baseline stores besides its acceptance.
type Content struct {
	Profile []byte
	Runs    []*result.Result // may be empty

	Used     []string // the files that Profile names
	Copied   []string // those that the caller has just copied into the directory
	Unlisted []string // copies that the previous baseline does not list
}

// CheckAccept returns the error with which Accept would refuse, and changes nothing.
func CheckAccept(dir string, runs []*result.Result, acceptance Acceptance) error {
	if acceptance.Reason == "" {
		return ErrNoReason
	}
	for i, r := range runs {
		why := unusableReason(r)
		if slices.ContainsFunc(runs[:i], func(other *result.Result) bool { return other.Run.ID == r.Run.ID }) {
			why = "it is a duplicate"
		}
		if why != "" {
			return fmt.Errorf("run %s %w: %s", r.Run.ID, ErrInvalidBaseline, why)
		}
	}

	if _, err := Open(dir); !errors.Is(err, ErrNoBaseline) {
		return err
	}
	for _, name := range []string{dirRuns, result.FileProfile} {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return fmt.Errorf("%s %w", filepath.Join(dir, name), ErrNotBaselineDir)
		}
	}
	return nil
}

// unusableReason returns why a run cannot be part of a baseline, or "" if it can.
func unusableReason(r *result.Result) string {
	switch {
	case r.BrokeGuarantee():
		return "it broke a guarantee: " + cmp.Or(describe.FirstError(r), "see its exit code")
	case !r.Measured():
		return "it is invalid or was interrupted"
	case r.LacksPercentiles():
		return "it has too few samples for its percentiles"
	default:
		return ""
	}
}

// Accept writes a new baseline to dir, moves the previous acceptance to its history, and deletes the copies that are no longer
// used. It fills in Medians and Runs. It returns ErrNoReason, ErrInvalidBaseline, ErrNotBaselineDir, ErrSchema or a
// file system error.
func Accept(dir owned.Dir, c Content, acceptance Acceptance) error {
	if err := CheckAccept(dir.Path, c.Runs, acceptance); err != nil {
		return err
	}
	if err := os.MkdirAll(dir.Path, 0o755); err != nil {
		return err
	}
	root, release, err := lockBaseline(dir.Path)
	if err != nil {
		return err
	}
	defer release()

	acceptance.Runs = len(c.Runs)
	acceptance.Medians = gatedMedians(c.Runs)
	next, err := successor(dir.Path, acceptance)
	if err != nil {
		return err
	}
	obsolete := next.updateCopies(slices.Concat(c.Copied, c.Unlisted), c.Used)

	defer func() { _ = root.RemoveAll(dirStaged) }() // the next Accept removes it, too
	if err := next.stage(filepath.Join(dir.Path, dirStaged), c); err != nil {
		return err
	}
	replaced := filesBelow(root, append(obsolete, baselineParts()...))
	if err := dir.BackUp(replaced...); err != nil {
		return err
	}
	if err := root.Rename(dirStaged, dirAccepted); err != nil {
		return err
	}
	if err := installAccepted(root); err != nil {
		return err
	}

	removeCopies(root, obsolete)
	dir.Record(append(replaced, filesBelow(root, append(baselineParts(), c.Copied...))...)...)
	return nil
}

// baselineParts returns the entries of the directory that each acceptance replaces.
func baselineParts() []string { return []string{dirRuns, result.FileProfile, fileBaseline} }

// lockBaseline waits for other commands that change a baseline, and completes the change of one that was killed. No name
// that is opened through root leaves the directory, although the list of copies comes from a file.
func lockBaseline(dir string) (root *os.Root, release func(), err error) {
	unlock, err := wholefile.Lock(dir)
	if err != nil {
		return nil, nil, err
	}
	if root, err = os.OpenRoot(dir); err != nil {
		unlock()
		return nil, nil, err
	}

	release = func() {
		_ = root.Close() // it has nothing to flush
		unlock()
	}
	if err := installAccepted(root); err != nil {
		release()
		return nil, nil, err
	}
	return root, release, nil
}

// completeAccept completes an Accept that was killed after it took effect, or waits for one that is doing so.
func completeAccept(dir string) error {
	if !fspath.Exists(filepath.Join(dir, dirAccepted)) {
		return nil
	}
	_, release, err := lockBaseline(dir)
	if err == nil {
		release()
	}
	return err
}

// successor returns the baseline that follows the one in dir, if there is one.
func successor(dir string, acceptance Acceptance) (*Baseline, error) {
	b, err := read(dir)
	if errors.Is(err, ErrNoBaseline) {
		return &Baseline{Schema: Schema, Accepted: acceptance, History: []Acceptance{}}, nil
	}
	if err != nil {
		return nil, err
	}

	b.History = slices.Insert(b.History, 0, b.Accepted)
	b.Accepted = acceptance
	return b, nil
}

// stage writes all parts into an empty directory.
func (b *Baseline) stage(dir string, c Content) error {
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(filepath.Join(dir, dirRuns), 0o755)); err != nil {
		return err
	}
	for i, r := range c.Runs {
		run := filepath.Join(dir, dirRuns, fmt.Sprintf("%02d", i+1))
		if err := os.Mkdir(run, 0o755); err != nil {
			return err
		}
		if err := result.Write(run, r); err != nil {
			return err
		}
	}

	text, err := json.MarshalIndent(b, "", "  ")
	if err != nil {
		return err
	}
	if err := wholefile.Write(filepath.Join(dir, result.FileProfile), c.Profile); err != nil {
		return err
	}
	return wholefile.Write(filepath.Join(dir, fileBaseline), append(text, '\n'))
}

// installAccepted moves the parts that are still in dirAccepted into place. It can be repeated.
func installAccepted(root *os.Root) error {
	for _, name := range baselineParts() {
		from := filepath.Join(dirAccepted, name)
		info, err := root.Lstat(from)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}

		if err == nil && info.IsDir() { // a rename replaces only a file
			err = root.RemoveAll(name)
		}
		if err == nil {
			err = root.Rename(from, name)
		}
		if err != nil {
			return fmt.Errorf("install the accepted baseline in %s: %w", root.Name(), err)
		}
		if info.IsDir() {
			_ = root.Remove(name) // fails unless there are no runs
		}
	}
	return root.RemoveAll(dirAccepted)
}

// filesBelow returns those of the names that are files, and the files in those that are directories.
func filesBelow(root *os.Root, names []string) (files []string) {
	for _, name := range names {
		_ = fs.WalkDir(root.FS(), filepath.ToSlash(filepath.Clean(name)), func(path string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				files = append(files, path)
			}
			return nil // what cannot be listed cannot be deleted either
		})
	}
	return files
}
