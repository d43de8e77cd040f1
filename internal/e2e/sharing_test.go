//go:build all

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// The drill is killed while the database is down, so the waiting run passes only if its turn comes
// after the restart.
func TestStack_runWaitsForAnotherCommandsFault(t *testing.T) {
	t.Parallel()
	env, dir := takeStack(t).env(), t.TempDir()
	args := append([]string{"drill", "db-outage-long", "-o", dir}, set("load.duration="+endless, "faults=[{kind: postgres.stop, from: 0s, for: 9m}]")...)
	outage := start(t, call{args: args, env: env})
	outage.awaitOutput("fault: postgres.stop started")

	for _, second := range [][]string{args, {"drill", inventoryExample(t)[1], "-o", dir}} {
		if end := spillway(t, call{args: second, env: env}); end.code != 6 || !strings.Contains(end.stderr, dir+" is in use by another spillway command") {
			t.Errorf("%v: exit %d, want 6 and the directory\n%s", second, end.code, end.output())
		}
	}

	steady := call{args: slices.Concat([]string{"run", "steady", "-r", "100", "-z", "2s"}, busy, set("load.warmup=0s", "thresholds=[messages.retries_scheduled==0]")), env: env}
	patient, impatient := start(t, steady), start(t, steady)
	for _, p := range []*process{patient, impatient} {
		p.awaitOutput("waiting: a server of the running stack is reserved for the faults of db-outage-long")
		p.awaitOutput(fmt.Sprintf("pid %d)", outage.commandPID()))
	}
	impatient.signal(syscall.SIGINT)
	if end := impatient.wait(); end.code != 130 {
		t.Errorf("exit %d, want 130\n%s", end.code, end.output())
	}
	outage.signal(syscall.SIGKILL)
	if end := patient.wait(); end.code != 0 {
		t.Errorf("exit %d, want 0\n%s", end.code, end.output())
	}
}

// The service daemonizes, ignores SIGTERM and never connects.
func TestService_diesWithSpillway(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	args := append([]string{"drill", inventoryExample(t)[1]}, set(`service.command=[sh, -c, "trap '' TERM; setsid sleep 600 &"]`)...)
	p := start(t, s.call(args...))
	var started []proc
	eventually(t, "the daemon", func() bool {
		started = descendants(t, p.cmd.Process.Pid)
		return slices.ContainsFunc(started, func(p proc) bool { return p.name == "sleep" })
	})
	p.signal(syscall.SIGKILL)
	eventually(t, "no process left", func() bool { return len(alive(t, started)) == 0 })
}
