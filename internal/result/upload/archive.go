package upload

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
)

// packed returns the folder as an archive in which it has a name. The file is gone when it is closed: it never has a place among those of the folder,
// which is the one that can be written for sure.
func packed(dir, name string) (*os.File, error) {
	file, err := os.CreateTemp(dir, ".archive-")
	if err != nil {
		return nil, err
	}
	if err = errors.Join(os.Remove(file.Name()), pack(file, dir, name)); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

func pack(to io.Writer, dir, name string) error {
	zipped := gzip.NewWriter(to)
	archive := tar.NewWriter(zipped)
	err := filepath.WalkDir(dir, func(from string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		within, err := filepath.Rel(dir, from)
		if err != nil {
			return err
		}
		return add(archive, from, path.Join(name, filepath.ToSlash(within)))
	})
	return errors.Join(err, archive.Close(), zipped.Close())
}

// add has nothing of who owns the file: that is of no use elsewhere.
func add(archive *tar.Writer, from, name string) error {
	file, err := os.Open(from)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if err := archive.WriteHeader(&tar.Header{Name: name, Size: info.Size(), Mode: 0o644, ModTime: info.ModTime()}); err != nil {
		return err
	}
	_, err = io.CopyN(archive, file, info.Size()) // what is added meanwhile has no place
	return err
}
