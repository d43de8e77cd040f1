package host

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"spillway/internal/result"
)

// process holds the fields of /proc/PID/stat that are used here (proc_pid_stat(5)).
type process struct {
	parent int
	ticks  uint64 // CPU time, including that of exited children
}

// readProcesses returns all visible processes by PID. The map is empty without /proc.
func readProcesses() map[int]process {
	names, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	processes := make(map[int]process, len(names))
	for _, name := range names {
		text, err := os.ReadFile(name + "/stat")
		if err != nil {
			continue // the process has exited
		}
		if p, ok := parseProcess(string(text)); ok {
			pid, _ := strconv.Atoi(filepath.Base(name))
			processes[pid] = p
		}
	}
	return processes
}

// parseProcess parses /proc/PID/stat. The command name can contain any character, so fields are
// counted from the last parenthesis: state, ppid and, from the twelfth, utime, stime, cutime and
// cstime.
func parseProcess(line string) (p process, ok bool) {
	const parent, firstTime, lastTime = 1, 11, 14
	fields := strings.Fields(line[strings.LastIndexByte(line, ')')+1:])
	if len(fields) <= lastTime {
		return p, false
	}
	p.parent, _ = strconv.Atoi(fields[parent])
	for _, field := range fields[firstTime : lastTime+1] {
		ticks, err := strconv.ParseUint(field, 10, 64)
		if err != nil {
			return p, false
		}
		p.ticks += ticks
	}
	return p, true
}

// treeTicks returns the CPU time of the given processes and all their descendants.
func treeTicks(processes map[int]process, roots []int) (sum uint64) {
	inTree := map[int]bool{0: false}
	for _, root := range roots {
		inTree[root] = true
	}
	var belongs func(pid int) bool
	belongs = func(pid int) bool {
		if cached, ok := inTree[pid]; ok {
			return cached
		}
		inTree[pid] = false // guards against a cycle
		inTree[pid] = belongs(processes[pid].parent)
		return inTree[pid]
	}
	for pid, p := range processes {
		if belongs(pid) {
			sum += p.ticks
		}
	}
	return sum
}

// othersSince returns the share of the machine's CPU time that processes outside the run used
// between two readings. It returns nil if the CPU time of the machine or of the run's processes is
// unknown.
func (t *totals) othersSince(before *totals) *float64 {
	machineTicks := t.machine.total - before.machine.total
	if !t.machine.known || !before.machine.known || machineTicks == 0 || t.runTicks == 0 || before.runTicks == 0 {
		return nil
	}
	busy := float64(t.machine.busy - before.machine.busy)
	return result.Number(max(0, busy-float64(t.runTicks)+float64(before.runTicks)) / float64(machineTicks))
}
