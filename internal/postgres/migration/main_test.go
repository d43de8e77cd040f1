package migration

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"spillway/internal/testutil/leaktest"
	"spillway/internal/testutil/must"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

// writeFiles returns a directory with the files.
func writeFiles(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		must.Do(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o600)))
	}
	return dir
}
