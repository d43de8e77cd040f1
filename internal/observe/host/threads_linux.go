package host

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// readSchedStats sums /proc/self/task/*/schedstat over all threads. Each file holds the run time
// and the wait time in nanoseconds, and the number of time slices
// (Documentation/scheduler/sched-stats.rst). /proc/self/schedstat would cover only the main thread.
// Exited threads drop out of the sums, but Go's threads rarely exit.
func readSchedStats() schedStats {
	files, err := filepath.Glob("/proc/self/task/*/schedstat")
	if err != nil || len(files) == 0 { // the kernel has no scheduler statistics
		return schedStats{}
	}
	sum := schedStats{known: true}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			continue // the thread has exited
		}
		one := parseSchedstat(string(data))
		if !one.known {
			return schedStats{}
		}
		sum.waited += one.waited
		sum.runs += one.runs
	}
	return sum
}

// parseSchedstat parses the schedstat file of one thread.
func parseSchedstat(line string) schedStats {
	fields := strings.Fields(line)
	if len(fields) != 3 {
		return schedStats{}
	}
	delay, badDelay := strconv.ParseInt(fields[1], 10, 64)
	runs, badRuns := strconv.ParseInt(fields[2], 10, 64)
	if badDelay != nil || badRuns != nil {
		return schedStats{}
	}
	return schedStats{waited: time.Duration(delay), runs: runs, known: true}
}
