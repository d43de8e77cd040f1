package host

import (
	"os"
	"time"

	"github.com/prometheus/procfs"
)

// readSchedStats sums /proc/self/task/*/schedstat over all threads
// (Documentation/scheduler/sched-stats.rst). /proc/self/schedstat would cover only the main thread.
// Exited threads drop out of the sums, but Go's threads rarely exit.
func readSchedStats() (sum schedStats) {
	threads, _ := procfs.AllThreads(os.Getpid()) // none without /proc
	for _, thread := range threads {
		if one, err := thread.Schedstat(); err == nil { // else it has exited, or the kernel has no such statistics
			sum.known = true
			sum.waited += time.Duration(one.WaitingNanoseconds)
			sum.runs += int64(one.RunTimeslices)
		}
	}
	return sum
}
