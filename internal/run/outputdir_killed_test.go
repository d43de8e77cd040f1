package run

import (
	"os"
	"path/filepath"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestOutputDir_acceptsEmptyHistogramsOfKilledRun(t *testing.T) {
	t.Parallel()
	dir, name := t.TempDir(), filepath.Join(result.DirLatency, "sojourn.hlog")
	must.Do(t, os.Mkdir(filepath.Join(dir, result.DirLatency), 0o755))
	for text, want := range map[string]string{"": "", "#[another tool]": name} {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
		if got := foreignFile(dir, nil); got != want {
			t.Errorf("with %q, the foreign file is %q, want %q", text, got, want)
		}
	}
}
