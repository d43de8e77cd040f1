//go:build servers

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// shortExample returns the arguments for a run of the example of one second without faults, and the
// directory of its profile.
func shortExample(t *testing.T, changes ...change) (args []string, dir string) {
	t.Helper()
	args = slices.Concat(inventoryExample(t, changes...), []string{"-r", "150", "-z", "1s"}, set("faults=[]", "load.warmup=0s"))
	return args, filepath.Dir(args[1])
}

// withSeed writes a seed file, and returns the setting that applies it.
func withSeed(t *testing.T, dir, sql string) []string {
	t.Helper()
	must.Do(t, os.WriteFile(filepath.Join(dir, "seed.sql"), []byte(sql), 0o600))
	return set("setup.seed=[seed.sql]")
}

func TestSetup_failedSeed(t *testing.T) {
	t.Parallel()
	args, dir := shortExample(t)
	end := spillway(t, sharedServers(t).call(slices.Concat(args, withSeed(t, dir, "SELECT 1;\nINSERT INTO orders VALUES (1);"))...))
	if end.code != 6 || !strings.Contains(end.stderr, "setup.seed: seed.sql: line 2: ") || !strings.Contains(end.stderr, "the seed runs before the service starts") {
		t.Errorf("exit %d\n%s", end.code, end.output())
	}
}

// The seed would fail too, if it ran first.
func TestSetup_failedCommand(t *testing.T) {
	t.Parallel()
	args, dir := shortExample(t)
	end := spillway(t, sharedServers(t).call(slices.Concat(args, withSeed(t, dir, "SELECT 1/0;"), set("setup.command=[sh, -c, 'echo dirty version 3; exit 1']"))...))
	if end.code != 6 || !strings.Contains(end.stderr, "setup.command: sh failed: exit status 1") || !strings.Contains(end.stderr, "\n  dirty version 3") {
		t.Errorf("exit %d\n%s", end.code, end.output())
	}
}
