// Package fspath answers questions about paths that need the file system.
package fspath

import (
	"crypto/sha256"
	"encoding/hex"
	"io"
	"os"
	"path/filepath"
	"slices"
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

// WithinAny returns a function that reports whether a path is one of the named ones, or below one.
func WithinAny(names []string) func(path string) bool {
	var outputs []string
	for _, name := range names {
		if name != "" {
			outputs = append(outputs, Real(name))
		}
	}
	return func(path string) bool {
		return slices.ContainsFunc(outputs, func(output string) bool { return IsWithin(path, output) })
	}
}

// Checksum returns the SHA-256 of a file, or "" for what is not a readable file.
func Checksum(path string) string {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // a device or a pipe may never end
		return ""
	}
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()
	sum := sha256.New()
	_, _ = io.Copy(sum, file) // a partial read gives another checksum
	return hex.EncodeToString(sum.Sum(nil))
}
