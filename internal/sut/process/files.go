package process

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"spillway/internal/input/textfile"
	"spillway/internal/profile"
	"spillway/internal/sys/child"
)

// maxTemplate limits a template of service.files, in bytes. Configuration files are far smaller.
const maxTemplate = 1 << 20

// readTemplates sets s.Templates, and reports whether it could read them all.
func readTemplates(s *profile.UserService, in *Checkout, report func(path, message string)) bool {
	if len(s.Files) > 0 {
		s.Templates = map[string]string{}
	}
	for _, path := range slices.Sorted(maps.Keys(s.Files)) {
		text, err := textfile.ReadText(in.Path(s.Files[path]), maxTemplate)
		switch name := profile.Printable(s.Files[path]); {
		case errors.Is(err, fs.ErrNotExist):
			report("service.files."+path, "there is no template "+name+"; write PATH: TEMPLATE, with the template's path from the directory in which you start spillway")
		case err != nil:
			report("service.files."+path, name+": "+err.Error())
		default:
			s.Templates[path] = string(text)
		}
	}
	return len(s.Templates) == len(s.Files)
}

// Files are the rendered configuration files of a service. Each is a regular file at the path that
// the service reads, since many programs resolve a link, and look for other files beside its target.
//
// A private directory beside it, the stash, holds the user's own file of that name as "original",
// and a copy of ours as "rendered". The copy tells ours from a file that the user has saved there
// meanwhile. A lock on the stash tells a run in progress from one that died with its machine.
type Files []renderedFile

type renderedFile struct {
	path    string
	restore func() // runs restoreScript; that also happens if this process dies
}

// restoreScript removes our file $1, and puts back the one from its stash $2. It overwrites nothing.
const restoreScript = `cmp -s "$1" "$2/rendered" && rm -f "$1"
rm -f "$2/rendered" "$2/new"
[ -e "$1" ] || [ -L "$1" ] || mv "$2/original" "$1"
rmdir "$2"`

func stashOf(path string) string {
	return filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".spillway")
}

// WriteFiles renders service.files into the service's directory. The caller must call Remove, also
// on error.
func WriteFiles(p *profile.UserService, s *Servers, in *Checkout) (files Files, err error) {
	filled, err := render(p, s)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(p.Files)) {
		key := "service.files." + name
		text, wasRead := filled[key]
		path, err := filepath.Abs(in.Path(name))
		if err != nil || !wasRead {
			return files, fmt.Errorf("%s: %w", key, cmp.Or(err, errUnread))
		}
		f, err := claim(path)
		if err == nil {
			files = append(files, f)
			err = f.write([]byte(text))
		}
		if err != nil {
			return files, fmt.Errorf("%s: %w", key, err)
		}
	}
	return files, nil
}

var errUnread = errors.New("its template has not been read")

// claim creates and locks an empty stash for a path. If a dead run has left a stash, it first restores the user's
// file.
func claim(path string) (renderedFile, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return renderedFile{}, fmt.Errorf("%s is not a file; name the file that the service reads", path)
	}
	if _, err := os.Stat(stashOf(path)); err == nil {
		left, err := lockStash(path)
		if err == nil {
			err = left.remove()
		}
		if err != nil {
			return renderedFile{}, err
		}
	}
	if err := os.Mkdir(stashOf(path), 0o700); err != nil {
		return renderedFile{}, fmt.Errorf("cannot write into %s: %w; create that directory, or let the service read another path", filepath.Dir(path), errors.Unwrap(err))
	}
	return lockStash(path)
}

// lockStash locks the stash of a path until it is restored.
func lockStash(path string) (renderedFile, error) {
	stash, err := os.Open(stashOf(path))
	if err != nil {
		return renderedFile{}, err
	}
	defer stash.Close()
	if errors.Is(unix.Flock(int(stash.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.EWOULDBLOCK) { // some file systems have no locks
		return renderedFile{}, fmt.Errorf("%s is in use by another run; wait for its end, or give each run its own service.dir", path)
	}
	restore, err := child.Cleanup{Script: restoreScript, Args: []string{path, stash.Name()}, Lock: stash}.Defer()
	return renderedFile{path, restore}, err
}

// write puts text at the path. restoreScript can undo it after any step.
func (f renderedFile) write(text []byte) error {
	stashed := func(name string) string { return filepath.Join(stashOf(f.path), name) }
	if err := os.WriteFile(stashed("new"), text, 0o600); err != nil {
		return err
	}
	if err := os.Rename(f.path, stashed("original")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.WriteFile(stashed("rendered"), text, 0o600); err != nil {
		return err
	}
	return os.Rename(stashed("new"), f.path)
}

func (f renderedFile) remove() error {
	f.restore()
	if _, err := os.Stat(stashOf(f.path)); err == nil {
		return fmt.Errorf("%s was changed during a run, and your earlier file is %s/original; keep one of them, and remove that directory", f.path, stashOf(f.path))
	}
	return nil
}

// Remove removes the files, and puts the user's own back.
func (files Files) Remove() (err error) {
	for _, f := range files {
		if failed := f.remove(); failed != nil {
			err = errors.Join(err, fmt.Errorf("service.files: %w", failed))
		}
	}
	return err
}
