//go:build linux && long

package e2e

import (
	"syscall"
	"testing"
)

// The run is killed during a one-hour freeze of the servers.
func TestSupervisor_healsFaultsOfKilledRun(t *testing.T) {
	t.Parallel()
	own := takeStack(t)
	env := own.env()
	p := start(t, call{args: []string{"run", "-", "--quiet"}, env: env, stdin: `name: killed
load: {rate: 100, duration: 2h}
topology: {jitter: false}
faults: [{kind: broker.freeze, from: 0s, for: 1h}, {kind: postgres.freeze, from: 0s, for: 1h}]
`})
	s := stackServers(t, env)
	eventually(t, "two frozen servers", func() bool { return own.frozen(t) == 2 })
	p.signal(syscall.SIGKILL)
	p.wait()
	eventually(t, "two servers that go on", func() bool { return own.frozen(t) == 0 })
	s.connect(t)
	if len(s.vhosts(t)) == 0 {
		t.Error("a killed run has left no virtual host for a look")
	}
}

// The drill is killed during a memory alarm, which blocks all publishers. A killed run keeps its
// resources for inspection, but a killed drill does not.
func TestDrill_cleansUpWhenKilled(t *testing.T) {
	t.Parallel()
	env := takeStack(t).env()
	s := stackServers(t, env)
	held := set("load.duration="+endless, "faults.0.from=0s", "faults.0.for="+endless)
	p := start(t, call{args: append([]string{"drill", "memory-alarm", "-o", t.TempDir()}, held...), env: env})
	p.awaitOutput("fault: broker.memory-alarm started")
	if len(s.vhosts(t))+len(s.schemas(t, "spillway_")) != 2 {
		t.Fatal("the drill has not made a virtual host and a schema yet")
	}
	started := descendants(t, p.cmd.Process.Pid)
	p.signal(syscall.SIGKILL)
	p.wait()
	eventually(t, "nothing left", func() bool {
		return len(s.vhosts(t))+len(s.schemas(t, "spillway_"))+len(alive(t, started)) == 0
	})
}
