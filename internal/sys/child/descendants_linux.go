package child

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"spillway/internal/sys/fspath"
)

// adoptOrphans makes this process the parent of orphaned descendants, and returns the attributes
// that make a child die with this process.
func adoptOrphans() *syscall.SysProcAttr {
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // every kernel since 3.4 has it
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}

// listsChildren reports whether the kernel was built with CONFIG_PROC_CHILDREN.
var listsChildren = sync.OnceValue(func() bool { return fspath.Exists("/proc/thread-self/children") })

func children(pid int) (all []int) {
	if !listsChildren() {
		return scanForChildren(pid)
	}

	threads, _ := procfs.AllThreads(pid) // none if the process has ended
	for _, thread := range threads {
		for field := range strings.FieldsSeq(procFile(pid, fmt.Sprintf("task/%d/children", thread.PID))) {
			if child, err := strconv.Atoi(field); err == nil {
				all = append(all, child)
			}
		}
	}
	return all
}

func scanForChildren(pid int) (all []int) {
	processes, _ := procfs.AllProcs() // none without /proc
	for _, p := range processes {
		if stat, err := p.Stat(); err == nil && stat.PPID == pid {
			all = append(all, p.PID)
		}
	}
	return all
}

// threadStates returns a letter for each thread of a process.
func threadStates(pid int) string {
	var states strings.Builder
	threads, _ := procfs.AllThreads(pid) // none if the process has ended
	for _, thread := range threads {
		stat, _ := thread.Stat() // empty if the thread has ended
		states.WriteString(stat.State)
	}
	return states.String()
}
