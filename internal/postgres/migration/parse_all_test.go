//go:build all

package migration

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"spillway/internal/input/textfile"
	"spillway/internal/testutil/must"
)

func TestRead_sizeLimit(t *testing.T) {
	t.Parallel()
	dir := writeFiles(t, map[string]string{"a.sql": "", "b.sql": "a;"})
	file := filepath.Join(dir, "a.sql")
	must.Do(t, os.Truncate(file, 3<<30))
	for _, path := range []string{dir, file} {
		if _, err := Read(path); !errors.Is(err, textfile.ErrTooLarge) {
			t.Errorf("%s: got %v", path, err)
		}
	}
	must.Do(t, os.Truncate(file, maxBytes))
	if _, err := Read(dir); !errors.Is(err, errTooLarge) {
		t.Errorf("files that are too large together: got %v", err)
	}
}
