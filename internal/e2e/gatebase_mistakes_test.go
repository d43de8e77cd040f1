//go:build all

package e2e

import (
	"strings"
	"testing"

	"spillway/internal/testutil/gittest"
)

// The change raises the load, but the base's applies. No server is started.
func TestGateBase_namesMistakesBeforeTheFirstRun(t *testing.T) {
	t.Parallel()
	const gated = "name: small\nload: {rate: 40, duration: 1s}\n"
	repository := gittest.New(t, t.TempDir(), map[string]string{"p.yaml": gated})
	repository.Git(t, "update-index", "--add", "--cacheinfo", "160000,"+strings.Repeat("1", 40)+",vendor/lib")
	repository.Git(t, "commit", "--message", "add a submodule that this clone lacks")
	repository.Git(t, "update-index", "--force-remove", "vendor/lib")
	repository.Write(t, map[string]string{"p.yaml": strings.Replace(gated, "40", "400", 1)})
	end := spillway(t, call{args: []string{"gate", "p.yaml", "--base", "HEAD"}, dir: string(repository)})
	for _, want := range []string{"lacks its submodule vendor/lib", "at most 40 messages, and needs 100", "add --set load.duration=3s"} {
		if end.code != 5 || !strings.Contains(strings.Join(strings.Fields(end.stderr), " "), want) {
			t.Errorf("exit %d, want 5 and %q in\n%s", end.code, want, end.output())
		}
	}
}
