// Package gittest makes Git repositories for tests.
package gittest

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"spillway/internal/testutil/must"
)

// Repository is the path of a working tree.
type Repository string

// Write writes executable files, by their paths in the repository.
func (r Repository) Write(t *testing.T, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(string(r), name)
		must.Do(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o755)))
	}
}
