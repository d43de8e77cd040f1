package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/journal"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/sys/owned"
	"spillway/internal/sys/wholefile"
	"spillway/internal/upgrade"
)

// unfinishedPrefix is the name prefix of the staging directory, which holds a run's files until
// they replace an earlier result.
const unfinishedPrefix = ".unfinished-"

// outputDir is where a run writes its files.
type outputDir struct {
	createdDir bool      // this run created the directory
	dir        string    // the results directory, or the staging directory inside it
	lock       *DirLock  // nil until makeDir
	owned      owned.Dir // the results directory
}

// isStaged reports whether the run writes into the staging directory, because an earlier result is still there.
func (r *run) isStaged() bool { return r.dir != "" && r.dir != r.opts.Dir }

// makeDir creates the results directory and checks that it is writable. An earlier run's files stay
// until this run has a result (see replaceEarlier). It fails if the run would replace a user's work.
func (r *run) makeDir(ctx context.Context) (err error) {
	if r.lock, err = LockDir(r.opts.Dir); err != nil {
		return err
	}

	r.createdDir = r.lock.created
	r.owned = owned.In(ctx, r.opts.Dir)
	if err := CheckDir(r.opts.Dir); err != nil {
		return err
	}
	if err := checkReplaceable(r.owned, profile.Marshal(r.opts.Profile)); err != nil {
		return sut.Errorf("%w with -o", err) // err ends with the advice to choose another directory
	}

	if isResult(filepath.Join(r.opts.Dir, result.FileResult)) {
		r.dir = filepath.Join(r.opts.Dir, unfinishedPrefix+r.opts.RunID)
		return nil
	}
	if err := r.takeOver(); err != nil {
		return sut.Errorf("%w", err)
	}
	r.dir = r.opts.Dir
	return nil
}

// takeOver backs up what may be a user's work, before the run writes into the results directory itself.
func (r *run) takeOver() error {
	names := runFiles(r.opts.Dir)
	if err := r.owned.BackUp(names...); err != nil {
		return err
	}
	r.owned.Forget(names...) // their checksums, so that the files of a killed run do not seem edited
	return nil
}

// recordFiles notes the run's files, once they are complete, so that a later run can tell whether they were edited.
func (r *run) recordFiles() {
	if r.dir != "" && !r.isStaged() {
		r.owned.Record(runFiles(r.dir)...)
	}
}

// DirLock keeps other commands out of a results directory, until Unlock or the end of this process.
type DirLock struct {
	dir     *os.File
	created bool
}

// LockDir creates a results directory and locks it. The error wraps ErrEnvironment.
func LockDir(dir string) (*DirLock, error) {
	_, missing := os.Stat(dir)
	err := os.MkdirAll(dir, 0o755)
	lock := &DirLock{created: missing != nil}
	if err == nil {
		lock.dir, err = os.Open(dir)
	}

	if err != nil {
		return nil, sut.Errorf("cannot create results directory %s: %w; %s", dir, err, remedy(dir, err))
	}

	// Other errors come from file systems that cannot lock a directory, such as NFS.
	if errors.Is(syscall.Flock(int(lock.dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK) {
		_ = lock.dir.Close() // read-only
		return nil, sut.Errorf("results directory %s is in use by another spillway command; wait for it, or choose another directory with -o", dir)
	}
	return lock, nil
}

// Unlock releases the directory, and removes it if LockDir created it and it is still empty. A nil
// lock does nothing.
func (l *DirLock) Unlock() {
	if l == nil {
		return
	}
	if l.created {
		_ = os.Remove(l.dir.Name()) // fails unless empty
	}
	// Closing is not enough while a new child process still has a copy of the descriptor.
	_ = syscall.Flock(int(l.dir.Fd()), syscall.LOCK_UN)
	_ = l.dir.Close()
}

// CheckDir checks that a run could write its files to dir, so that a caller can fail before it
// starts servers. It creates nothing. The error wraps ErrEnvironment.
func CheckDir(dir string) error {
	if err := wholefile.Check(filepath.Join(existingAncestor(dir), ".write-test")); err != nil {
		cause := cmp.Or(errors.Unwrap(err), err) // without the name of that file
		return sut.Errorf("cannot write to results directory %s: %w; %s", dir, cause, remedy(dir, err))
	}
	return nil
}

// FinishedRunIn describes the finished run that a run in dir would replace, or returns "" if there is none.
func FinishedRunIn(dir string) string {
	if !isResult(filepath.Join(dir, result.FileResult)) {
		return ""
	}
	r, err := upgrade.ReadResult(dir)
	if err != nil {
		return "a run whose result cannot be read"
	}
	return result.Plain(fmt.Sprintf("the run %s (%s, finished %s, %s)",
		r.Run.ID, r.Run.Name, r.Run.FinishedAt.Local().Format("2006-01-02 15:04 MST"), strings.ToUpper(string(r.Verdict))))
}

// existingAncestor returns dir or its nearest ancestor that exists.
func existingAncestor(dir string) string {
	dir = filepath.Clean(dir)
	for _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir); _, err = os.Stat(dir) {
		dir = filepath.Dir(dir)
	}
	return dir
}

// remedy suggests a fix for a results directory that cannot be created or written. SPILLWAY_USER is
// set in the container of docker-compose.yml. No other directory can be chosen there, so the fix is
// to run as the owner of this one.
func remedy(dir string, err error) string {
	if os.Getenv("SPILLWAY_USER") == "" || !errors.Is(err, fs.ErrPermission) {
		return "choose another directory with -o"
	}
	info, err := os.Stat(existingAncestor(dir))
	if err != nil {
		return "set SPILLWAY_USER to the owner of the directory, as user:group"
	}
	owner := info.Sys().(*syscall.Stat_t)
	return fmt.Sprintf("set SPILLWAY_USER=%d:%d, the owner of the directory, and restart the container", owner.Uid, owner.Gid)
}

// replaceEarlier moves this run's files from the staging directory over those of the earlier
// result. It does nothing if there was no earlier result.
func (r *run) replaceEarlier() error {
	if !r.isStaged() {
		return nil
	}

	if err := r.takeOver(); err != nil {
		return err
	}

	// Remove the earlier run's files that the move might leave in place: this run writes its report
	// later, and may have no journal.
	for _, name := range append(logFiles(r.opts.Dir), result.FileReport, journal.FileMessages, journal.FileTimelines) {
		if err := os.Remove(filepath.Join(r.opts.Dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}

	_ = os.Remove(filepath.Join(r.opts.Dir, result.DirStackLogs)) // fails unless empty
	if err := moveFiles(r.dir, r.opts.Dir); err != nil {
		return err
	}

	staged := r.dir
	r.dir = r.opts.Dir
	stagingDirs, _ := filepath.Glob(filepath.Join(r.opts.Dir, unfinishedPrefix+"*")) // best effort: the path may contain glob characters
	for _, dir := range stagingDirs {
		if onlyServiceLogs(dir) { // left by runs without a result
			_ = os.RemoveAll(dir) // best effort
		}
	}
	return os.RemoveAll(staged)
}

// onlyServiceLogs reports whether dir contains nothing but service logs.
func onlyServiceLogs(dir string) bool {
	entries, err := os.ReadDir(dir)
	return err == nil && !slices.ContainsFunc(entries, func(entry os.DirEntry) bool { return !isServiceLog(entry) })
}

// isServiceLog reports whether entry is a non-empty log of the user's service.
func isServiceLog(entry os.DirEntry) bool {
	matched, _ := filepath.Match(process.Logs, entry.Name()) // the pattern is valid
	info, err := entry.Info()
	return matched && err == nil && info.Size() > 0
}

// moveFiles moves the files under from to the same relative paths under to. Both must be on one
// file system.
func moveFiles(from, to string) error {
	return filepath.WalkDir(from, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		name, err := filepath.Rel(from, path)
		switch {
		case err != nil:
			return err
		case entry.IsDir():
			return os.MkdirAll(filepath.Join(to, name), 0o755)
		default:
			return os.Rename(path, filepath.Join(to, name))
		}
	})
}

// discardDir removes the files of a run that produced no result, and the results directory if the
// run created it and it is empty. Logs of the user's service stay until the next result, because
// they may explain the failure.
func (r *run) discardDir() {
	if r.isStaged() {
		entries, _ := os.ReadDir(r.dir) // may not exist yet
		for _, entry := range entries {
			if !isServiceLog(entry) {
				_ = os.RemoveAll(filepath.Join(r.dir, entry.Name())) // best effort
			}
		}
		_ = os.Remove(r.dir) // fails unless empty
	}

	if r.createdDir {
		for _, name := range []string{result.FileSeries, result.FileReceipts, result.DirLatency} { // what a run writes before it has a result
			_ = os.RemoveAll(filepath.Join(r.opts.Dir, name)) // best effort
		}
		_ = os.Remove(r.opts.Dir) // fails unless empty
	}
}
