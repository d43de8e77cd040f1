//go:build all

package web

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"spillway/internal/testutil/must"
)

// TestTheBundleIsTheCommittedOne rebuilds the bundle, which needs Node.js and the packages that the
// Makefile installs.
func TestTheBundleIsTheCommittedOne(t *testing.T) {
	t.Parallel()
	made := t.TempDir()
	if out, err := exec.Command("node", "build.mjs", made).CombinedOutput(); err != nil {
		t.Fatalf("bundle the pages: %v\n%s\n`make test-all` gets what this needs", err, out)
	}
	committed := must.Get(os.ReadDir("dist"))(t)
	fresh, err := os.ReadDir(made)
	if err != nil || len(fresh) == 0 || len(fresh) != len(committed) {
		t.Fatalf("made %v, %v; committed are %v", fresh, err, committed)
	}
	for _, file := range fresh {
		want, wantErr := os.ReadFile(filepath.Join(made, file.Name()))
		got, gotErr := os.ReadFile(filepath.Join("dist", file.Name()))
		if wantErr != nil || gotErr != nil || !bytes.Equal(got, want) {
			t.Errorf("dist/%s is not what src makes (%v, %v): run `make web` and commit it", file.Name(), wantErr, gotErr)
		}
	}
}
