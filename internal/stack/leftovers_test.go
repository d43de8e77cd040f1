//go:build linux

package stack

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"spillway/internal/testutil/must"
)

// deadStack creates what a killed stack leaves behind: a data directory and an unlocked lock file.
func deadStack(t *testing.T, parent, id string) string {
	t.Helper()
	dir := filepath.Join(parent, id)
	must.Do(t, os.MkdirAll(filepath.Join(dir, "postgres/data"), 0o700))
	for _, file := range []string{dir + ".lock", filepath.Join(dir, "postgres/data/PG_VERSION")} {
		must.Do(t, os.WriteFile(file, []byte("18\n"), 0o600))
	}
	return dir
}

func TestOpenData_removesOnlyDeadStacks(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	live := must.Get(openData(t.Context(), root, "live"))(t)
	dead := deadStack(t, root, "dead")
	next := must.Get(openData(t.Context(), root, "next"))(t)
	if exists(dead) || exists(dead+".lock") {
		t.Error("what a dead stack left is still there")
	}
	if !exists(live.path()) {
		t.Error("a live stack's folder was removed")
	}
	for _, d := range []*dataDir{live, next} {
		if err := d.remove(); err != nil || exists(d.path()) {
			t.Errorf("remove: %v, folder there: %v", err, exists(d.path()))
		}
	}
}

func TestLock_heldUntilClosed(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "lock")
	first := must.Get(tryLock(path))(t)
	if _, err := tryLock(path); !errors.Is(err, errLocked) {
		t.Errorf("a second lock gives %v, want %v", err, errLocked)
	}
	must.Do(t, first.Close())
	again, err := waitLock(t.Context(), path, func() {}) // a forked child briefly holds a copy of the descriptor
	if err != nil {
		t.Fatalf("a lock after the release: %v", err)
	}
	again.Close()
}
