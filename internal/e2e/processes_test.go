//go:build linux

package e2e

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/procfs"

	"spillway/internal/testutil/must"
)

// proc is one process. Number and start time together name it for good.
type proc struct {
	pid, parent int
	state       string // "T" for a stopped one
	began       uint64 // clock ticks since boot
	name        string
	arguments   string
}

// processes lists all that this machine runs; those that end meanwhile are left out.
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

// below returns the processes that a process has started, and those that these have, and so on.
func below(t *testing.T, pid int) []proc {
	t.Helper()
	family := map[int]bool{pid: true}
	all := processes(t)
	slices.SortFunc(all, func(a, b proc) int { // parents begin before their children
		return cmp.Or(cmp.Compare(a.began, b.began), a.pid-b.pid)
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
		if slices.ContainsFunc(now, func(q proc) bool { return p.pid == q.pid && p.began == q.began }) {
			left = append(left, p)
		}
	}
	return left
}

// servers checks that a process runs all that a run starts, epmd included, and returns them.
func servers(t *testing.T, pid int) []proc {
	t.Helper()
	found := below(t, pid)
	for _, name := range []string{"beam.smp", "epmd", "postgres", "prometheus"} {
		if !slices.ContainsFunc(found, func(p proc) bool { return p.name == name }) {
			t.Fatalf("no %s among %v", name, found)
		}
	}
	return found
}

// frozen returns how many of a stack's servers are stopped by a signal. A server is the child of a keeper.
func (o *ownStack) frozen(t *testing.T) int {
	t.Helper()
	keepers, n := map[int]bool{}, 0
	for _, p := range below(t, o.cmd.Process.Pid) {
		keepers[p.pid] = p.parent == o.cmd.Process.Pid
		if keepers[p.parent] && p.state == "T" {
			n++
		}
	}
	return n
}
