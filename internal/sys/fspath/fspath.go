// Package fspath answers questions about paths that need the file system.
package fspath

import (
	"os"
	"path/filepath"
)

// Exists reports whether path leads to a file or a directory.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// Real returns an absolute path, without symbolic links if it exists.
func Real(path string) string {
	path, _ = filepath.Abs(path) // fails only without a working directory
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	return path
}

// IsWithin reports whether path is dir, or below it.
func IsWithin(path, dir string) bool {
	relative, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(relative)
}

// SameFile reports whether two paths lead to one file, through any links.
func SameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
