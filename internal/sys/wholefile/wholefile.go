// Package wholefile writes files so that a failure, such as a full disk, leaves the old content and no part of the new.
// It does not ask whose file it replaces; package owned does.
package wholefile

import (
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// Modes of a new file, before the umask.
const (
	Public  fs.FileMode = 0o644
	Private fs.FileMode = 0o600
)

var errReadOnly = errors.New("the file is read-only; make it writable, or use a copy")

// Write is Replace for data in memory, and the mode Public.
func Write(path string, data []byte) error {
	return Replace(path, Public, Bytes(data))
}

// Bytes returns the function that writes data, for Replace.
func Bytes(data []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}
}

// Replace creates a file or gives it new content, by renaming a temporary file beside it. A symbolic link to the file stays,
// and so do its mode and owner. It refuses a read-only file, even for root. A stream, such as a pipe, is written to directly.
func Replace(path string, mode fs.FileMode, write func(io.Writer) error) error {
	target, isStream := resolve(path)
	if isStream {
		return appendTo(path, write)
	}

	temporary := filepath.Join(filepath.Dir(target), ".spillway-"+rand.Text())
	err := writeReplacement(temporary, target, mode, write)
	if err == nil {
		err = os.Rename(temporary, target)
	}
	if err == nil {
		return nil
	}

	_ = os.Remove(temporary) // the write's error is the one to report
	if failed, isOfFile := errors.AsType[*fs.PathError](err); isOfFile && failed.Path == temporary {
		return &fs.PathError{Op: "write", Path: path, Err: failed.Err}
	}
	return err
}

func writeReplacement(temporary, target string, mode fs.FileMode, write func(io.Writer) error) error {
	const mayWrite = 0o2 // W_OK of access(2)
	old, err := os.Stat(target)
	exists := err == nil
	if exists && (old.Mode()&0o222 == 0 || errors.Is(syscall.Access(target, mayWrite), fs.ErrPermission)) {
		return &fs.PathError{Op: "write", Path: target, Err: errReadOnly}
	}

	file, err := os.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if !exists {
		return errors.Join(write(file), file.Close())
	}

	if owner, isKnown := old.Sys().(*syscall.Stat_t); isKnown {
		_ = file.Chown(int(owner.Uid), int(owner.Gid)) // only root may, and only root would take the file from its owner
	}
	_ = file.Chmod(old.Mode().Perm())                          // some file systems have no modes
	return errors.Join(write(file), file.Sync(), file.Close()) // without Sync, a power failure could lose both contents
}

// IsStream reports whether path is written to directly, which may block.
func IsStream(path string) bool {
	_, isStream := resolve(path)
	return isStream
}

// resolve follows symbolic links, also to a file that does not exist yet. All but a regular file is a stream, and so is an
// open descriptor such as /dev/stdout, since a rename would disconnect its owner from the file.
func resolve(path string) (target string, isStream bool) {
	const maxLinks = 40 // as in Linux
	for range maxLinks {
		dir, name := filepath.Split(path)
		if realDir, err := filepath.EvalSymlinks(dir); err == nil {
			dir = realDir
		}
		path = filepath.Join(dir, name)
		if dir == "/dev/fd" || (strings.HasPrefix(dir, "/proc/") && filepath.Base(dir) == "fd") {
			return path, true
		}

		next, err := os.Readlink(path)
		if err != nil {
			info, err := os.Stat(path)
			return path, err == nil && !info.Mode().IsRegular()
		}
		if !filepath.IsAbs(next) {
			next = filepath.Dir(path) + string(filepath.Separator) + next // Join would drop a link before ".."
		}
		path = next
	}
	return path, true // opening it reports the loop
}

func appendTo(path string, write func(io.Writer) error) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, Public)
	if err != nil {
		return err
	}
	return errors.Join(write(file), file.Close())
}

var errChecked = errors.New("only checked")

// Check returns the error that Replace would, as far as it can be known in advance. It changes nothing.
func Check(path string) error {
	if info, err := os.Stat(path); err == nil && !info.IsDir() && IsStream(path) { // opening a pipe twice would send EOF to its reader
		return nil
	}

	err := Replace(path, Public, func(w io.Writer) error {
		if _, err := w.Write(make([]byte, os.Getpagesize())); err != nil { // an empty file fits even on a full disk
			return err
		}
		return errChecked
	})
	if errors.Is(err, errChecked) {
		return nil
	}
	return err
}

// Append adds all of data to a file, which it creates if need be, or nothing.
func Append(path string, data []byte) error {
	before, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Write(path, data)
	}
	if err != nil {
		return err
	}

	if err = appendTo(path, Bytes(data)); err != nil && before.Mode().IsRegular() {
		_ = os.Truncate(path, before.Size()) // the write's error is the one to report
	}
	return err
}
