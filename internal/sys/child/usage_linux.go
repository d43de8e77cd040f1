package child

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// CPUTime returns the user and system time of a process, and of the children that it has waited
// for. It is 0 for a process that is gone.
func CPUTime(pid int) time.Duration {
	// This is the clock of clock_getcpuclockid(3). It counts nanoseconds, whereas the ticks in /proc
	// are too coarse for a short run.
	const cpuClockSched = 2
	var own unix.Timespec
	_ = unix.ClockGettime(^int32(pid)<<3|cpuClockSched, &own) // own stays zero
	return time.Duration(own.Nano()) + reapedCPU(pid)
}

// reapedCPU returns the CPU time of the children that a process has waited for.
func reapedCPU(pid int) time.Duration {
	stat := statOf(pid)
	return time.Duration(stat.CUTime+stat.CSTime) * ClockTick
}

// isFork reports whether a process has not called exec, and so shares pages with its parent.
func isFork(pid int) bool {
	const forkNoExec = 0x40 // PF_FORKNOEXEC in linux/sched.h
	return statOf(pid).Flags&forkNoExec != 0
}

func statOf(pid int) (stat procfs.ProcStat) {
	if p, err := procfs.NewProc(pid); err == nil {
		stat, _ = p.Stat() // zero if the process is gone
	}
	return stat
}

// memoryOf returns the memory of a process. If it may share pages with others, it gets its part of
// them (PSS), which costs a walk of its page tables. Linux reports that part since 5.3.
func memoryOf(pid int, mayShare bool) Usage {
	status := procFile(pid, "status")
	u := Usage{Anonymous: bytesIn(status, "RssAnon") + bytesIn(status, "RssShmem"), Mapped: bytesIn(status, "RssFile"), HighWater: bytesIn(status, "VmHWM")}
	if !mayShare {
		return u
	}
	if rollup := procFile(pid, "smaps_rollup"); strings.Contains(rollup, "\nPss_Anon:") {
		u.Anonymous = bytesIn(rollup, "Pss_Anon") + bytesIn(rollup, "Pss_Shmem")
	}
	return u
}

// bytesIn returns the value of a line such as "VmHWM: 12 kB", or 0 if there is none.
func bytesIn(text, name string) (kib int64) {
	_, value, _ := strings.Cut(text, "\n"+name+":")
	_, _ = fmt.Sscan(value, &kib) // kib stays 0
	return kib << 10
}

// localPortsTo returns the local ports of a process's TCP connections to any of the remote ports. The kernel lists
// the connections of the whole network namespace, each with the inode of its socket
// (Documentation/networking/proc_net_tcp.rst).
func localPortsTo(pid int, remote []int) (local []int) {
	const localField, remoteField, inodeField = 1, 2, 9
	sockets := socketsOf(pid)
	if len(sockets) == 0 {
		return nil
	}

	for line := range strings.Lines(procFile(pid, "net/tcp") + procFile(pid, "net/tcp6")) {
		if fields := strings.Fields(line); len(fields) > inodeField && sockets["socket:["+fields[inodeField]+"]"] {
			if port := portOf(fields[remoteField]); port > 0 && slices.Contains(remote, port) {
				local = append(local, portOf(fields[localField]))
			}
		}
	}
	return local
}

// portOf returns the port of an address such as 0100007F:1F90, or 0.
func portOf(address string) int {
	_, hex, _ := strings.Cut(address, ":")
	port, err := strconv.ParseUint(hex, 16, 16)
	if err != nil {
		return 0
	}
	return int(port)
}

// listens reports whether a process has a socket in the state TCP_LISTEN, or a Unix socket with the flag __SO_ACCEPTCON
// (proc_pid_net(5)).
func listens(pid int) bool {
	const stateField, tcpInodeField, unixInodeField = 3, 9, 6
	sockets := socketsOf(pid)
	hasSocket := func(table, state string, inodeField int) bool {
		for line := range strings.Lines(procFile(pid, table)) {
			if fields := strings.Fields(line); len(fields) > inodeField && fields[stateField] == state && sockets["socket:["+fields[inodeField]+"]"] {
				return true
			}
		}
		return false
	}
	return hasSocket("net/tcp", "0A", tcpInodeField) || hasSocket("net/tcp6", "0A", tcpInodeField) || hasSocket("net/unix", "00010000", unixInodeField)
}

// socketsOf returns the open sockets of a process, in the form "socket:[INODE]".
func socketsOf(pid int) map[string]bool {
	dir := fmt.Sprintf("/proc/%d/fd/", pid)
	sockets := map[string]bool{}
	open, _ := os.ReadDir(dir) // unreadable if the process is gone, or another user's
	for _, fd := range open {
		if target, _ := os.Readlink(dir + fd.Name()); strings.HasPrefix(target, "socket:") {
			sockets[target] = true
		}
	}
	return sockets
}

// procFile returns the content of /proc/PID/NAME, or "" if the process is gone.
func procFile(pid int, name string) string {
	content, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name))
	return string(content)
}
