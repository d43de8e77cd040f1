package stack

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// adoptOrphans makes this process the parent of orphaned descendants, and returns the attributes
// that make the server die with this process. It also renames this process to "keeper", so that
// `killall -9 spillway` spares the process that cleans up.
func adoptOrphans() *syscall.SysProcAttr {
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)  // every kernel since 3.4 has it
	_ = os.WriteFile("/proc/self/comm", []byte("keeper"), 0) // the keeper also works if the rename fails
	return &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
}

func children(pid int) (all []int) {
	for _, list := range threadFiles(pid, "children") {
		for _, field := range strings.Fields(string(list)) {
			if child, err := strconv.Atoi(field); err == nil {
				all = append(all, child)
			}
		}
	}
	return all
}

// running reports whether a thread of the process has neither stopped nor ended (proc(5), stat).
func running(pid int) bool {
	for _, stat := range threadFiles(pid, "stat") {
		if state := bytes.TrimSpace(stat[bytes.LastIndexByte(stat, ')')+1:]); len(state) > 0 && !bytes.ContainsAny(state[:1], "TtZX") {
			return true
		}
	}
	return false
}

// threadFiles returns the content of /proc/PID/task/TID/NAME for each thread of a process.
func threadFiles(pid int, name string) (contents [][]byte) {
	paths, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/%s", pid, name)) // the pattern is valid
	for _, path := range paths {
		if content, err := os.ReadFile(path); err == nil { // else the thread has ended
			contents = append(contents, content)
		}
	}
	return contents
}
