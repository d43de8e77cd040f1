//go:build linux && all

package e2e

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/sys/defect"
	"spillway/internal/testutil/must"
)

// Like a failed one, a run that panics keeps its virtual host and schema, and a drill does not.
func TestCrash_onSharedServers(t *testing.T) {
	t.Parallel()
	s := stackServers(t, takeStack(t).env())
	created := func() int { return len(s.vhosts(t)) + len(s.schemas(t, "spillway_")) }

	drill := slices.Concat([]string{"drill", "poison", "-o", t.TempDir()}, set("load.duration=1s"), busy)
	wantBugReport(t, spillway(t, s.withDefect(t, defect.PanicInAudit).call(drill...)), "panic: defect", ".ReadDatabase(")
	if n := created(); n != 0 {
		t.Errorf("the drill has left %d virtual hosts and schemas", n)
	}

	wantBugReport(t, spillway(t, s.withDefect(t, defect.PanicInHandler).call(inProcesses("--set", "workers.processes=0")...)), "panic: defect", "spillway/workers/inbox.")
	if n := created(); n != 2 {
		t.Errorf("the run has left %d virtual hosts and schemas, want one of each", n)
	}
}

// The test makes the runtime of the child process crash.
func TestCrash_ofAChildProcessEndsTheCommand(t *testing.T) {
	t.Parallel()
	for role, setting := range map[string]string{"spillway worker": "workers.processes=1", "spillway intents": "effect={kind: http, via: intent}"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			s := sharedServers(t)
			p := start(t, s.call(short("-z", endless, "--set", setting)...))
			p.awaitValidSample()
			defer s.discard(t, p.capture(runLine.String()))
			started := descendants(t, p.cmd.Process.Pid)

			i := slices.IndexFunc(started, func(c proc) bool { return strings.HasPrefix(c.arguments, role) })
			must.Do(t, syscall.Kill(started[i].pid, syscall.SIGQUIT))
			wantBugReport(t, p.wait(), role+`" crashed`, "SIGQUIT: quit")
			if left := alive(t, started); len(left) > 0 {
				t.Errorf("left: %v", left)
			}
		})
	}
}
