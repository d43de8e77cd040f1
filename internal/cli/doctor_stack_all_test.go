//go:build all

package cli

import (
	"os"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

// withoutStack hides any running stack, and returns the flags that select the installed servers.
func withoutStack(t *testing.T) []string {
	t.Helper()
	picked := must.Get(stack.Pick(t.Context(), stack.Options{Root: os.Getenv("SPILLWAY_STACK_ROOT")}))(t)
	if picked.NeedsInstall {
		t.Fatal("no servers are installed: run make test")
	}
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	return []string{"--source", string(picked.Source), "--root", picked.Root}
}

func TestDoctor_startsReportedServers(t *testing.T) { //nolint:paralleltest // withoutStack sets a variable
	code, out, _ := runCommand(t, "", append([]string{"doctor"}, withoutStack(t)...)...)
	output := strings.Join(strings.Fields(out), " ")
	for _, want := range []string{"ok servers: stack started for this check", "ok broker: alarms", "ok database: version", "ok faults: broker.kill"} {
		if code != result.ExitPass || !strings.Contains(output, want) {
			t.Errorf("exit %d, and %q is not in\n%s", code, want, out)
		}
	}
}
