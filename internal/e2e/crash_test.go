//go:build linux && servers

package e2e

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/result"
)

// wantBugReport checks the end of a command that has crashed.
func wantBugReport(t *testing.T, end exitResult, trace ...string) {
	t.Helper()
	for _, want := range append(trace, "This is a bug of spillway") {
		if end.code != result.ExitInternal || !strings.Contains(end.stderr, want) {
			t.Errorf("exit %d, want 1 and %q\n%s", end.code, want, end.output())
		}
	}
}

// The service daemonizes, ignores SIGTERM and never connects. All is gone when spillway exits.
func TestCrash_leavesNoServersAndNoService(t *testing.T) {
	t.Parallel()
	env, flags := withoutStack(t)
	daemon := set(`service.command=[sh, -c, "trap '' TERM; setsid sleep 600 &"]`, "faults=[]")
	p := start(t, call{args: slices.Concat([]string{"run", inventoryExample(t)[1]}, daemon, flags), env: env})
	eventually(t, "the daemon", func() bool {
		return slices.ContainsFunc(descendants(t, p.cmd.Process.Pid), func(p proc) bool { return p.arguments == "sleep 600" })
	})
	started := servers(t, p.cmd.Process.Pid)

	p.signal(syscall.SIGQUIT)
	wantBugReport(t, p.wait(), "SIGQUIT", "spillway/internal/run.Run(")
	if left := alive(t, started); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}
