// Package owned replaces the files that spillway names itself, without destroying a user's work.
//
// A directory has a record of the checksums of the files that spillway wrote there. A file that matches it may be replaced.
// A command refuses, before it starts, to replace one that is known to be edited or foreign. Any other file is copied
// to a backup first. So a record that is lost or out of date costs a backup or a refusal, and never a file.
package owned

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/sys/wholefile"
)

// prefix starts the names of the record and the backups.
const prefix = ".spillway-"

var (
	// ErrEdited is returned by Check for a file that differs from what spillway wrote.
	ErrEdited = errors.New("was edited since spillway wrote it")
	// ErrForeign is returned by Check for a file that no release of spillway can have written.
	ErrForeign = errors.New("was not written by spillway")
)

// Dir is a directory that spillway writes to. The names that its methods take are relative to it.
type Dir struct {
	Path     string
	OnBackup func(Backup) // may be nil
}

// Backup is a directory with copies of files. Their names end in .bak, so that no program takes them for the originals.
type Backup struct {
	Dir   string
	Names []string
}

type onBackupKey struct{}

// NewContext returns a context with the OnBackup of In.
func NewContext(ctx context.Context, onBackup func(Backup)) context.Context {
	return context.WithValue(ctx, onBackupKey{}, onBackup)
}

// In returns the Dir at path, which reports its backups as the context says.
func In(ctx context.Context, path string) Dir {
	onBackup, _ := ctx.Value(onBackupKey{}).(func(Backup))
	return Dir{Path: path, OnBackup: onBackup}
}

// IsBookkeeping reports whether a relative path is a record or part of a backup, and so no output of a command.
func IsBookkeeping(name string) bool {
	return strings.Contains("/"+filepath.ToSlash(name), "/"+prefix)
}

// NoMarker is the marker of files whose content does not show who wrote them.
const NoMarker = ""

// Check returns ErrEdited or ErrForeign for the first file that is known to have a user's work. marker is a text that
// every release has written near the start of such a file.
func (d Dir) Check(marker string, names ...string) error {
	return d.check(names, func(path string) bool { return HasMarker(path, marker) })
}

// CheckRecorded is Check for files that spillway cannot have written unless the record has them.
func (d Dir) CheckRecorded(names ...string) error {
	return d.check(names, func(string) bool { return false })
}

func (d Dir) check(names []string, mayBeOwn func(path string) bool) error {
	sums := d.readRecord()
	for _, name := range names {
		path := filepath.Join(d.Path, name)
		_, isRecorded := sums[name]

		var cause error
		switch {
		case d.isExpendable(name, sums):
		case isRecorded:
			cause = ErrEdited
		case !mayBeOwn(path):
			cause = ErrForeign
		}
		if cause != nil {
			return fmt.Errorf("%q %w, and was not replaced; move it away, or choose another directory", path, cause)
		}
	}
	return nil
}

// HasMarker reports whether a file has marker near its start.
func HasMarker(path, marker string) bool {
	const headBytes = 4096
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()

	head, err := io.ReadAll(io.LimitReader(file, headBytes))
	return err == nil && bytes.Contains(head, []byte(marker))
}

// isExpendable reports whether replacing a file loses nothing. A killed command may leave an empty file.
func (d Dir) isExpendable(name string, sums record) bool {
	info, err := os.Stat(filepath.Join(d.Path, name))
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 { // what is no file is never replaced
		return true
	}
	want, isRecorded := sums[name]
	return isRecorded && d.checksumOf(name) == want
}

// File is the content of a file in a Dir.
type File struct {
	Name string
	Data []byte
	Mode fs.FileMode // wholefile.Public if 0
}

// Write creates or replaces files, with their directories, after BackUp.
func (d Dir) Write(files ...File) error {
	var changing []string
	for _, f := range files {
		if d.checksumOf(f.Name) != fmt.Sprintf("%x", sha256.Sum256(f.Data)) {
			changing = append(changing, f.Name)
		}
	}
	if err := d.BackUp(changing...); err != nil {
		return err
	}

	var written []string
	defer func() { d.Record(written...) }()
	for _, f := range files {
		if err := writeBelow(filepath.Join(d.Path, f.Name), cmp.Or(f.Mode, wholefile.Public), wholefile.Bytes(f.Data)); err != nil {
			return err
		}
		written = append(written, f.Name)
	}
	return nil
}

// writeBelow is wholefile.Replace in a directory that may not exist yet.
func writeBelow(path string, mode fs.FileMode, write func(io.Writer) error) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return wholefile.Replace(path, mode, write)
}

// Remove deletes those of the files that exist, after BackUp.
func (d Dir) Remove(names ...string) error {
	if err := d.BackUp(names...); err != nil {
		return err
	}

	defer d.Forget(names...)
	for _, name := range names {
		if err := os.Remove(filepath.Join(d.Path, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// BackUp copies those of the files that may have a user's work, so that the caller can replace them.
func (d Dir) BackUp(names ...string) error {
	sums := d.readRecord()
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return d.isExpendable(name, sums) })
	if len(names) == 0 {
		return nil
	}

	dir, err := os.MkdirTemp(d.Path, prefix+"backup-")
	for i := 0; err == nil && i < len(names); i++ {
		err = copyFile(filepath.Join(d.Path, names[i]), filepath.Join(dir, names[i]+".bak"))
	}
	if err != nil {
		return errors.Join(fmt.Errorf("back up the files in %q: %w", d.Path, err), os.RemoveAll(dir))
	}

	if d.OnBackup != nil {
		d.OnBackup(Backup{Dir: dir, Names: names})
	}
	return nil
}

func copyFile(from, to string) error {
	file, err := os.Open(from)
	if err != nil {
		return err
	}
	defer file.Close()

	return writeBelow(to, wholefile.Private, func(w io.Writer) error { // an earlier release may have stored a secret
		_, err := io.Copy(w, file)
		return err
	})
}
