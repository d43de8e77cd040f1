package traffic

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
	"spillway/internal/result/upload"
	"spillway/internal/sys/wholefile"
	"spillway/loadgen/captured"
)

var errChanged = errors.New("has changed since it was read")

// Keep copies a profile's files into dir, and returns a profile that refers to the copies; the
// caller writes that profile to dir too. A file inside the profile's directory keeps its name. Any
// other name would point outside dir, so the copy gets a new one. So do captured messages, seeds and
// other SQL with rows or passwords, which go to upload.DirPrivate. Existing files are never overwritten. On error, p is returned unchanged.
func (fs Files) Keep(dir string, p *profile.Profile) (*profile.Profile, error) {
	kept := renamable(p)
	for _, f := range filesOf(kept) {
		file, wasRead := fs[*f.name]
		if !wasRead || file.SHA256 == "" {
			continue
		}
		isCapture := f.key == "message.body" && captured.IsFile(*f.name)
		isPrivate := isCapture || strings.HasPrefix(f.key, "setup.seed.") || file.hasRowsOrPasswords()
		name, err := file.keep(dir, strings.TrimSuffix(*f.name, file.statement), p.Service.Queue, isPrivate)
		if err != nil {
			return p, fmt.Errorf("copy %s: %w", profile.Printable(*f.name), err)
		}
		*f.name = name + file.statement
	}
	return kept, nil
}

// renamable returns a copy of a profile that shares no file name with it.
func renamable(p *profile.Profile) *profile.Profile {
	clone := *p
	clone.Load.Shape = slices.Clone(p.Load.Shape)
	clone.Setup.SQL = slices.Clone(p.Setup.SQL)
	clone.Message.Versions = slices.Clone(p.Message.Versions)
	clone.Setup.Seed = slices.Clone(p.Setup.Seed)
	return &clone
}

// FileNames returns the files and directories that a profile names.
func FileNames(p *profile.Profile) (names []string) {
	for _, f := range filesOf(p) {
		if path := f.path(); path != "" {
			names = append(names, path)
		}
	}
	return names
}

// keep copies the file into dir unless it is already there, and returns its name in dir. queue is
// the service's queue, which selects what is kept of a definitions file.
func (f *File) keep(dir, name, queue string, isPrivate bool) (string, error) {
	name, err := f.nameIn(dir, name, isPrivate)
	if err != nil {
		return "", err
	}

	path := filepath.Join(dir, name)
	switch {
	case f.isAt(path):
		return name, nil
	case f.isDir():
		return name, f.writeDir(path, keptScript(f.script))
	case f.script != nil:
		return name, f.writeFile(path, bytes.NewReader(keptScript(f.script)[""]), "")
	case f.isDefinitions:
		text, err := f.keptDefinitions(queue)
		if err != nil {
			return "", err
		}
		return name, f.writeFile(path, bytes.NewReader(text), "")
	default:
		return name, f.copyTo(path)
	}
}

// nameIn returns a name that is free in dir, or has this file already. If it cannot be the original name, it ends in the
// first digits of the checksum. More digits follow if such a copy was edited.
func (f *File) nameIn(dir, name string, isPrivate bool) (string, error) {
	isFree := func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err != nil
	}

	// A directory of migrations is always renamed: the original gains files over time, and a gate reads both it and the baseline's copy.
	mustMove := f.isDir() || (isPrivate && filepath.Dir(name) != upload.DirPrivate)
	isUsable := filepath.IsLocal(name) && filepath.Clean(name) != "." && !isReserved(name)
	if isUsable && (f.isAt(filepath.Join(dir, name)) || (isFree(name) && !mustMove)) {
		return name, nil
	}

	ext := filepath.Ext(name)
	stem := strings.TrimSuffix(filepath.Base(name), ext)
	if f.isDir() {
		stem = "migrations"
		ext = ""
	}
	if isPrivate {
		stem = filepath.Join(upload.DirPrivate, stem)
	}
	for digits := 8; digits <= len(f.SHA256); digits++ {
		name = stem + "-" + f.SHA256[:digits] + ext
		if isFree(name) || f.isAt(filepath.Join(dir, name)) {
			return name, nil
		}
	}
	return "", &os.PathError{Op: "create", Path: filepath.Join(dir, name), Err: os.ErrExist}
}

func (f *File) isDir() bool { return f.script != nil && f.script.IsDir }

// isAt reports whether path holds this file, or a stored copy of it.
func (f *File) isAt(path string) bool {
	other, err := f.readSameKind(path)
	return err == nil && other.SHA256 == f.SHA256
}

// readSameKind reads another file of the same kind, as far as is needed for its checksum.
func (f *File) readSameKind(path string) (other File, err error) {
	if f.reread != nil {
		return f.reread(path)
	}
	other.SHA256, err = fileChecksum(path)
	return other, err
}

// isReserved reports whether a run or a baseline writes its own output under name.
func isReserved(name string) bool {
	first, _, _ := strings.Cut(filepath.ToSlash(filepath.Clean(name)), "/")
	return slices.Contains([]string{result.FileResult, result.FileProfile, result.FileSeries, result.FileReport, result.DirLatency, result.DirStackLogs, "baseline.json", "runs", "messages.csv", "timelines.jsonl"}, first)
}

func fileChecksum(path string) (string, error) {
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

func (f *File) copyTo(path string) error {
	from, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer from.Close()
	return f.writeFile(path, from, f.SHA256)
}

// writeFile writes a file and its directory. Unless wantSum is empty, the content must have that checksum.
func (f *File) writeFile(path string, from io.Reader, wantSum string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return wholefile.Replace(path, f.modeOfCopy(), func(to io.Writer) error {
		sum := sha256.New()
		_, err := io.Copy(io.MultiWriter(to, sum), from)
		if err == nil && wantSum != "" && hex.EncodeToString(sum.Sum(nil)) != wantSum {
			return errChanged
		}
		return err
	})
}

// modeOfCopy keeps the copy of a private file private, since a sample or a seed may have secrets.
func (f *File) modeOfCopy() os.FileMode {
	const readableByAll = 0o004
	if info, err := os.Stat(f.path); err == nil && info.Mode()&readableByAll == 0 {
		return wholefile.Private
	}
	return wholefile.Public
}

// writeDir writes a directory atomically. It fails if the directory exists.
func (f *File) writeDir(path string, files map[string][]byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	staged, err := os.MkdirTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(staged) }() // gone after the rename
	for name, data := range files {
		if err := f.writeFile(filepath.Join(staged, name), bytes.NewReader(data), ""); err != nil {
			return err
		}
	}
	if err := os.Chmod(staged, 0o755); err != nil {
		return err
	}
	return os.Rename(staged, path)
}
