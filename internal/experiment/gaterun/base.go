package gaterun

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sut/process"
	"spillway/internal/sys/fspath"
	"spillway/internal/traffic"
)

// baseSide is the base of a gate with --base. Its checks keep it from running the candidate's code,
// because every change would then pass.
type baseSide struct {
	checkout    *process.Checkout
	files       traffic.Files
	inputs      []string // real paths of the profile and its files, which spillway reads itself
	workingTree string

	checked    bool // a run has been watched
	unverified bool // the file system could not show what that run has read
	failed     bool // its last run ended with an error
}

// checkNotInWorkingTree returns an error if a path of the base leads into the working tree.
func (s *baseSide) checkNotInWorkingTree(path string) error {
	if target := fspath.Real(path); fspath.IsWithin(target, s.workingTree) && !fspath.IsWithin(target, s.checkout.Root) {
		return fmt.Errorf("it would use %s of the working tree; refer to that file by a relative path", profile.Printable(target))
	}
	return nil
}

// checkFilesExist returns an error if a command names a file of the working tree that the base lacks.
func (s *baseSide) checkFilesExist(command []string, dir string) error {
	for _, file := range process.InDir(dir).CommandFiles(command) {
		if fspath.IsWithin(fspath.Real(filepath.Dir(file)), s.workingTree) && !fspath.Exists(s.checkout.Path(file)) {
			return fmt.Errorf("its checkout has no %s, which Git does not track; let service.build create it", profile.Printable(file))
		}
	}
	return nil
}

// sharedFiles returns the modification times of the files outside the base that service.command names.
func (s *baseSide) sharedFiles(service *profile.UserService) map[string]time.Time {
	times := map[string]time.Time{}
	for _, file := range s.checkout.In(service.Dir).CommandFiles(service.Command) {
		if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() && !fspath.IsWithin(fspath.Real(file), s.checkout.Root) {
			times[file] = info.ModTime()
		}
	}
	return times
}

// checkCommands checks what the built base is about to start. before is the result of
// sharedFiles from before the build.
func (s *baseSide) checkCommands(p *profile.Profile, before map[string]time.Time) error {
	for file, modified := range s.sharedFiles(&p.Service) {
		if earlier, existed := before[file]; existed && !modified.Equal(earlier) {
			return fmt.Errorf("service.build writes %s for both sides; let it write into the repository", profile.Printable(file))
		}
	}
	for _, command := range [][]string{p.Service.Command, p.Setup.Command} {
		if err := s.checkFilesExist(command[:min(1, len(command))], p.Service.Dir); err != nil { // an argument may name an output
			return err
		}
		for _, file := range s.checkout.In(p.Service.Dir).CommandFiles(command) {
			if err := s.checkNotInWorkingTree(file); err != nil {
				return err
			}
		}
	}
	return nil
}

var errOtherCode = errors.New("the base's service read no file of its checkout, so both sides would run the same code, such as an installed package " +
	"or an image; let service.build write into the repository, and service.command start that")

// watchRun performs a run of the base. The first run must read a file of the checkout, because the
// command could find its code elsewhere, such as in an installed package. Access times show the reads.
func (s *baseSide) watchRun(p *profile.Profile, run func() (*result.Result, error)) (r *result.Result, err error) {
	defer func() { s.failed = err != nil }()
	if s.checked || !p.Service.Configured() {
		return run()
	}
	s.checked = true
	files := filesBelow(s.checkout.Root)
	probe := s.probeFile()
	files = slices.DeleteFunc(files, func(path string) bool { return slices.Contains(s.inputs, path) || !markUnread(path) })
	markUnread(probe)
	_, _ = os.ReadFile(probe) // a failure leaves it unread
	r, err = run()
	switch {
	case err != nil:
		if missing := s.checkFilesExist(p.Service.Command, p.Service.Dir); missing != nil {
			err = fmt.Errorf("%w; %w", err, missing)
		}
	case !wasRead(probe):
		// The file system records no reads. The run is trusted only if its command names a file of the checkout.
		named := s.checkout.In(p.Service.Dir).CommandFiles(p.Service.Command)
		s.unverified = !slices.ContainsFunc(named, func(path string) bool { return slices.Contains(files, path) })
	case !slices.ContainsFunc(files, wasRead):
		_ = os.Remove(filepath.Join(r.Dir, result.FileResult)) // so that it is not reused
		return nil, exit.Usage(errOtherCode)
	}
	return r, err
}

// probeFile returns the file with which watchRun tests whether the file system records reads.
func (s *baseSide) probeFile() string { return filepath.Join(s.checkout.Root, ".git", "HEAD") }

// filesBelow returns the regular files of a checkout.
func filesBelow(root string) (files []string) {
	_ = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case entry == nil: // the root is gone
			return err
		case entry.IsDir() && entry.Name() == ".git":
			return fs.SkipDir
		case entry.Type().IsRegular():
			files = append(files, path)
		}
		return nil
	})
	return files
}

// markUnread sets the access time of a file to the Unix epoch. The next read updates so old a time
// also under relatime (mount(8)).
func markUnread(path string) bool { return os.Chtimes(path, time.Unix(0, 0), time.Time{}) == nil }

func wasRead(path string) bool {
	var info unix.Stat_t
	return unix.Stat(path, &info) == nil && info.Atim.Sec != 0
}
