//go:build linux && servers

package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"spillway/internal/testutil/must"
)

// allOutputs returns a run's console output and files, by name.
func allOutputs(t *testing.T, r run) map[string]string {
	t.Helper()
	outputs := map[string]string{"the output": r.output()}
	err := filepath.WalkDir(r.dir, func(path string, entry os.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		outputs[path] = string(data)
		return err
	})
	must.Do(t, err)
	return outputs
}
