package load

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

var errChanged = errors.New("has changed since it was read")

// Keep copies the files that a profile names into a folder, and returns the profile as it finds them from there, to be written beside
// them. A name below the profile's own folder stays; others would lead elsewhere, so their copies have names of their own. Nothing
// that is there is written over. With an error the profile comes back as it is.
func (all Files) Keep(dir string, p *profile.Profile) (*profile.Profile, error) {
	kept := *p
	kept.Load.Shape, kept.Setup.SQL = slices.Clone(p.Load.Shape), slices.Clone(p.Setup.SQL)
	for _, f := range filesOf(&kept) {
		r, read := all[*f.name]
		if !read || r.SHA256 == "" {
			continue
		}
		name, err := r.keep(dir, *f.name, p.Service.Queue)
		if err != nil {
			return p, fmt.Errorf("keep %s: %w", profile.Printable(*f.name), err)
		}
		*f.name = name
	}
	return &kept, nil
}

// Names returns the files and directories that a profile names.
func Names(p *profile.Profile) (names []string) {
	for _, f := range filesOf(p) {
		if *f.name != "" {
			names = append(names, *f.name)
		}
	}
	return names
}

// keep copies a file into a folder, unless it is there, and returns its name in it. queue is that of the service.
func (r *File) keep(dir, name, queue string) (string, error) {
	ending := filepath.Ext(name)
	own := strings.TrimSuffix(filepath.Base(name), ending) + "-" + r.SHA256[:8] + ending
	if r.isDir() {
		own = "migrations-" + r.SHA256[:8]
	}
	if !filepath.IsLocal(name) || filepath.Clean(name) == "." || ofARun(name) {
		name = own
	}
	// The name may be somebody else's. A directory never keeps it: the original grows, and a gate reads both.
	if _, err := os.Lstat(filepath.Join(dir, name)); (err == nil || r.isDir()) && !r.isAt(filepath.Join(dir, name)) {
		name = own
	}
	path := filepath.Join(dir, name)
	switch {
	case r.isAt(path):
		return name, nil
	case r.isDir():
		return name, writeDir(path, keptScript(r.script))
	case r.script != nil:
		return name, writeFile(path, bytes.NewReader(keptScript(r.script)[""]), "")
	case r.definitions:
		text, err := r.keptDefinitions(queue)
		if err != nil {
			return "", err
		}
		return name, writeFile(path, bytes.NewReader(text), "")
	default:
		return name, r.copyTo(path)
	}
}

func (r *File) isDir() bool { return r.script != nil && r.script.IsDir }

// isAt reports whether a path holds this file, or a copy that was kept of it.
func (r *File) isAt(path string) bool {
	other, err := r.readAlike(path)
	return err == nil && other.SHA256 == r.SHA256
}

// readAlike reads another file of the same kind, as far as is needed for its checksum.
func (r *File) readAlike(path string) (other File, err error) {
	if r.reread != nil {
		return r.reread(path)
	}
	other.SHA256, err = sumOf(path)
	return other, err
}

// ofARun reports whether a run, or a baseline, writes something of its own under a name.
func ofARun(name string) bool {
	first, _, _ := strings.Cut(filepath.ToSlash(filepath.Clean(name)), "/")
	return slices.Contains([]string{result.FileResult, result.FileProfile, result.FileSeries, result.FileReport, result.DirLatency, result.DirStackLogs, "baseline.json", "runs", "messages.csv", "timelines.jsonl"}, first)
}

func sumOf(path string) (string, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // a device or a pipe may never end
		return "", fmt.Errorf("%s is not a regular file", path)
	}
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, file)
	return hex.EncodeToString(sum.Sum(nil)), err
}

func checksum(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

func (r *File) copyTo(path string) error {
	from, err := os.Open(r.path)
	if err != nil {
		return err
	}
	defer from.Close()
	return writeFile(path, from, r.SHA256)
}

// writeFile writes beside the final name first, so that there is never half a file. wantSum is the checksum that it must have, unless empty.
func writeFile(path string, from io.Reader, wantSum string) (err error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	to, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(to.Name()))
		}
	}()
	sum := sha256.New()
	_, err = io.Copy(io.MultiWriter(to, sum), from)
	if err == nil && wantSum != "" && hex.EncodeToString(sum.Sum(nil)) != wantSum {
		err = errChanged
	}
	if err = errors.Join(err, to.Chmod(0o644), to.Close()); err != nil {
		return err
	}
	return os.Rename(to.Name(), path)
}

// writeDir does the same for a directory. It fails if there is one of that name.
func writeDir(path string, files map[string][]byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	staged, err := os.MkdirTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(staged) }() // gone after the rename
	for name, data := range files {
		if err := writeFile(filepath.Join(staged, name), bytes.NewReader(data), ""); err != nil {
			return err
		}
	}
	if err := os.Chmod(staged, 0o755); err != nil {
		return err
	}
	return os.Rename(staged, path)
}
