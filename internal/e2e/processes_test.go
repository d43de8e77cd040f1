//go:build linux && servers

package e2e

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/procfs"

	"spillway/internal/testutil/must"
)

// proc is one process, uniquely identified by its pid and start time.
type proc struct {
	pid, parent int
	state       string // "T" for a stopped one
	startTime   uint64 // clock ticks since boot
	name        string
	arguments   string
}

// processes lists this machine's processes, except those that exit meanwhile.
func processes(t *testing.T) []proc {
	t.Helper()
	var all []proc
	for _, p := range must.Get(procfs.AllProcs())(t) {
		stat, gone := p.Stat()
		arguments, goneSince := p.CmdLine()
		if gone == nil && goneSince == nil {
			all = append(all, proc{stat.PID, stat.PPID, stat.State, stat.Starttime, stat.Comm, strings.Join(arguments, " ")})
		}
	}
	return all
}

// descendants returns all direct and indirect children of a process.
func descendants(t *testing.T, pid int) []proc {
	t.Helper()
	family := map[int]bool{pid: true}
	all := processes(t)
	slices.SortFunc(all, func(a, b proc) int { // parents start before their children
		return cmp.Or(cmp.Compare(a.startTime, b.startTime), a.pid-b.pid)
	})
	var found []proc
	for _, p := range all {
		if family[p.parent] {
			family[p.pid] = true
			found = append(found, p)
		}
	}
	return found
}

// alive returns those of the processes that still run.
func alive(t *testing.T, some []proc) []proc {
	t.Helper()
	now := processes(t)
	var left []proc
	for _, p := range some {
		if slices.ContainsFunc(now, func(q proc) bool { return p.pid == q.pid && p.startTime == q.startTime }) {
			left = append(left, p)
		}
	}
	return left
}

// servers returns the descendants of a process, and checks that they include every server that a
// run starts, and epmd.
func servers(t *testing.T, pid int) []proc {
	t.Helper()
	found := descendants(t, pid)
	for _, name := range []string{"beam.smp", "epmd", "postgres", "prometheus"} {
		if !slices.ContainsFunc(found, func(p proc) bool { return p.name == name }) {
			t.Fatalf("no %s among %v", name, found)
		}
	}
	return found
}

// frozen returns how many of a stack's servers are stopped by a signal. A server is the child of a
// supervisor.
func (o *ownStack) frozen(t *testing.T) int {
	t.Helper()
	supervisors, n := map[int]bool{}, 0
	for _, p := range descendants(t, o.cmd.Process.Pid) {
		supervisors[p.pid] = p.name == "keeper"
		if supervisors[p.parent] && p.state == "T" {
			n++
		}
	}
	return n
}
