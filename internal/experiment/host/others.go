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
	all := make(map[int]process, len(names))
	for _, name := range names {
		text, err := os.ReadFile(name + "/stat")
		if err != nil {
			continue // the process has exited
		}
		if one, ok := parseProcess(string(text)); ok {
			number, _ := strconv.Atoi(filepath.Base(name))
			all[number] = one
		}
	}
	return all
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
func treeTicks(all map[int]process, roots []int) (sum uint64) {
	inTree := map[int]bool{0: false}
	for _, head := range roots {
		inTree[head] = true
	}
	var belongs func(number int) bool
	belongs = func(number int) bool {
		if known, ok := inTree[number]; ok {
			return known
		}
		inTree[number] = false // guards against a cycle
		inTree[number] = belongs(all[number].parent)
		return inTree[number]
	}
	for number, one := range all {
		if belongs(number) {
			sum += one.ticks
		}
	}
	return sum
}

// othersSince returns the share of the machine's CPU time that processes outside the run used
// between two readings. It returns nil if the CPU time of the machine or of the run's processes is
// unknown.
func (t *totals) othersSince(before *totals) *float64 {
	all := t.machine.total - before.machine.total
	if !t.machine.known || !before.machine.known || all == 0 || t.runTicks == 0 || before.runTicks == 0 {
		return nil
	}
	busy := float64(t.machine.busy - before.machine.busy)
	return result.Number(max(0, busy-float64(t.runTicks)+float64(before.runTicks)) / float64(all))
}
