// Package wholefile writes files so that a failure, such as a full disk, leaves no part behind. Only Replace is atomic: a
// path may be a link or a pipe, or be in a directory that takes no new file.
package wholefile

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Write creates or replaces a file. If that fails, it removes the file, since an earlier answer would be stale.
func Write(path string, data []byte) error {
	return Stream(path, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// Stream is Write for content that a function produces.
func Stream(path string, write func(io.Writer) error) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	if err = errors.Join(write(file), file.Close()); err != nil {
		cutBack(path, 0)
	}
	return err
}

// Append adds all of data to a file, which it creates if need be, or nothing.
func Append(path string, data []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	before, err := file.Stat()
	if err != nil {
		return errors.Join(err, file.Close())
	}
	_, err = file.Write(data)
	if err = errors.Join(err, file.Close()); err != nil {
		cutBack(path, before.Size())
	}
	return err
}

// Replace gives an existing regular file new content, or leaves it as it is. A symbolic link to it stays, and so does its
// mode. It refuses a read-only file, even for root.
func Replace(path string, data []byte) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	const mayWrite = 0o2 // W_OK of access(2)
	if info.Mode()&0o222 == 0 || syscall.Access(path, mayWrite) != nil {
		return errReadOnly
	}

	temporary, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	if owner, isKnown := info.Sys().(*syscall.Stat_t); isKnown {
		_ = temporary.Chown(int(owner.Uid), int(owner.Gid)) // only root may, and only root would take the file from its owner
	}
	_, err = temporary.Write(data)
	if err = errors.Join(err, temporary.Chmod(info.Mode()&fs.ModePerm), temporary.Sync(), temporary.Close()); err == nil {
		err = os.Rename(temporary.Name(), path)
	}
	if err != nil {
		_ = os.Remove(temporary.Name()) // the caller reports the write's error
	}
	return err
}

var errReadOnly = errors.New("the file is read-only; make it writable, or change a copy")

// cutBack shortens a regular file, and removes it if nothing is left. The caller reports the write's error in any case.
func cutBack(path string, size int64) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return
	}
	_ = os.Truncate(path, size)
	if info, err := os.Lstat(path); err == nil && info.Mode().IsRegular() && size == 0 { // a link stays
		_ = os.Remove(path)
	}
}
