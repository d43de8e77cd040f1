package child

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// adoptOrphans makes this process the parent of orphaned descendants, and returns the attributes
// that make a child die with this process.
func adoptOrphans() *syscall.SysProcAttr {
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // every kernel since 3.4 has it
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}

// listsChildren reports whether the kernel was built with CONFIG_PROC_CHILDREN.
var listsChildren = sync.OnceValue(func() bool { return len(threadFiles(os.Getpid(), "children")) > 0 })

func children(pid int) (all []int) {
	if !listsChildren() {
		return scanForChildren(pid)
	}
	for _, list := range threadFiles(pid, "children") {
		for _, field := range strings.Fields(string(list)) {
			if child, err := strconv.Atoi(field); err == nil {
				all = append(all, child)
			}
		}
	}
	return all
}

func scanForChildren(pid int) (all []int) {
	entries, _ := os.ReadDir("/proc") // a partial listing is still useful
	for _, entry := range entries {
		if child, err := strconv.Atoi(entry.Name()); err == nil && parseStat(procFile(child, "stat")).parent == pid {
			all = append(all, child)
		}
	}
	return all
}

// threadStates returns a letter for each thread of a process.
func threadStates(pid int) string {
	var states strings.Builder
	for _, line := range threadFiles(pid, "stat") {
		states.WriteString(parseStat(string(line)).state)
	}
	return states.String()
}

// stat holds some fields of proc_pid_stat(5).
type stat struct {
	state     string
	parent    int
	isFork    bool          // it has not called exec, so it shares pages with its parent
	reapedCPU time.Duration // cutime and cstime
}

// parseStat returns the zero value for an empty file. The program's name can contain any character,
// so fields are counted from the last parenthesis.
func parseStat(line string) (s stat) {
	const state, parent, flags, cutime, cstime = 0, 1, 6, 13, 14
	const forkNoExec = 0x40 // PF_FORKNOEXEC in linux/sched.h
	fields := strings.Fields(line[strings.LastIndexByte(line, ')')+1:])
	if len(fields) <= cstime {
		return s
	}
	number := func(i int) int {
		n, _ := strconv.Atoi(fields[i]) // the kernel writes a number
		return n
	}
	return stat{fields[state], number(parent), number(flags)&forkNoExec != 0, time.Duration(number(cutime)+number(cstime)) * ClockTick}
}

// threadFiles returns the content of /proc/PID/task/TID/NAME for each thread of a process.
func threadFiles(pid int, name string) (contents [][]byte) {
	dir := fmt.Sprintf("/proc/%d/task/", pid)
	threads, _ := os.ReadDir(dir) // empty if the process has ended
	for _, thread := range threads {
		if content, err := os.ReadFile(dir + thread.Name() + "/" + name); err == nil { // else the thread has ended
			contents = append(contents, content)
		}
	}
	return contents
}
