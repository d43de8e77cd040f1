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

	"spillway/internal/sys/owned"
)

// DirPrivate, in the directory of a run, has the copies of captured messages, and of SQL with rows or passwords.
// Uploads leave it out, also those of action.yml and docs/gate-workflow-gitlab.yml.
const DirPrivate = "private"

// createArchive packs dir, without DirPrivate, into a temporary .tar.gz, in which the top-level
// directory is called topDir. The file is created in dir, which is known to be writable, and unlinked
// first, so it is not packed itself and disappears on Close.
func createArchive(dir, topDir string) (*os.File, error) {
	file, err := os.CreateTemp(dir, ".archive-")
	if err != nil {
		return nil, err
	}
	if err = errors.Join(os.Remove(file.Name()), pack(file, dir, topDir)); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

func pack(to io.Writer, dir, topDir string) error {
	zipped := gzip.NewWriter(to)
	archive := tar.NewWriter(zipped)
	err := filepath.WalkDir(dir, func(from string, entry fs.DirEntry, err error) error {
		if from == filepath.Join(dir, DirPrivate) {
			return fs.SkipDir
		}
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		rel, err := filepath.Rel(dir, from)
		if err != nil || owned.IsBookkeeping(rel) { // a backup may have a secret that an earlier release stored
			return err
		}
		return addFile(archive, from, path.Join(topDir, filepath.ToSlash(rel)))
	})
	return errors.Join(err, archive.Close(), zipped.Close())
}

// addFile adds a file without its owner, which means nothing on another machine.
func addFile(archive *tar.Writer, from, name string) error {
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
	_, err = io.CopyN(archive, file, info.Size()) // the file may still be growing
	return err
}
