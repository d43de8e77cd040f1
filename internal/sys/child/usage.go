package child

import (
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"
)

// ClockTick is the unit of CPU times in /proc (USER_HZ).
const ClockTick = 10 * time.Millisecond

// Usage is what a set of processes uses. Only Linux reports it; elsewhere it is zero.
type Usage struct {
	CPU time.Duration // user and system time so far, including that of descendants that have exited

	// Anonymous is the resident memory that no file backs, in bytes. A page that processes share
	// counts once.
	Anonymous int64
	// Mapped is the most bytes of files that one process has resident. Forks and further instances
	// of a program map the same files, so a sum would count them several times.
	Mapped int64
	// HighWater is the highest resident memory that one of the processes has ever had, in bytes.
	HighWater int64
}

// Memory returns the resident memory in bytes. For one process, that is its RSS.
func (u Usage) Memory() int64 { return u.Anonymous + u.Mapped }

// Plus returns the usage of two sets of processes together.
func (u Usage) Plus(other Usage) Usage {
	return Usage{u.CPU + other.CPU, u.Anonymous + other.Anonymous, max(u.Mapped, other.Mapped), max(u.HighWater, other.HighWater)}
}

// Usage returns what the program and its descendants use, without the supervisor.
func (t *Tree) Usage() Usage {
	if t.supervisor.Signal(syscall.Signal(0)) != nil { // its pid may have been reused
		return Usage{}
	}
	u := Usage{CPU: reapedCPU(t.supervisor.Pid)} // parents first, so that a child that exits meanwhile never counts twice
	all := Descendants(t.supervisor.Pid)
	mayShare := slices.ContainsFunc(all, isFork)
	for _, pid := range all {
		u.CPU += CPUTime(pid)
		u = u.Plus(memoryOf(pid, mayShare))
	}
	return u
}

// CPUBelow returns the CPU time of a supervisor's descendants. The supervisor may be that of another process.
func CPUBelow(supervisor int, descendants []int) time.Duration {
	cpu := reapedCPU(supervisor) // parents first, as in Tree.Usage
	for _, pid := range descendants {
		cpu += CPUTime(pid)
	}
	return cpu
}

// Resident returns the resident memory of some processes in bytes. It walks no page table, which would hold a server up,
// so a page that forks share counts for each of them.
func Resident(pids []int) int64 {
	var u Usage
	for _, pid := range pids {
		u = u.Plus(memoryOf(pid, false))
	}
	return u.Memory()
}

// ConnectedTo reports whether one of the processes has a TCP connection to one of the ports.
func (t *Tree) ConnectedTo(ports []int) bool {
	return slices.ContainsFunc(Descendants(t.supervisor.Pid), func(pid int) bool { return len(localPortsTo(pid, ports)) > 0 })
}

// LocalPortsTo returns the local ports of the processes' TCP connections to a port. Only Linux reports them.
func (t *Tree) LocalPortsTo(port int) (local []int) {
	for _, pid := range Descendants(t.supervisor.Pid) {
		local = append(local, localPortsTo(pid, []int{port})...)
	}
	return local
}

// Listens reports whether one of the processes accepts connections on a TCP port or a Unix socket. Only Linux reports that.
func (t *Tree) Listens() bool { return slices.ContainsFunc(Descendants(t.supervisor.Pid), listens) }

// MainThreads returns, by process id, for how long the main thread of the program and of each
// descendant has run or waited for a CPU (Documentation/scheduler/sched-stats.rst). Only Linux reports
// that; elsewhere the map is empty.
func (t *Tree) MainThreads() map[int]time.Duration {
	threads := map[int]time.Duration{}
	if !t.alive() {
		return threads
	}
	for _, pid := range Descendants(t.supervisor.Pid) {
		var ran, waited time.Duration
		line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", pid)) // empty if the process is gone
		if _, err := fmt.Sscan(string(line), &ran, &waited); err == nil {
			threads[pid] = ran + waited
		}
	}
	return threads
}
