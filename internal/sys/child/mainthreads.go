package child

import (
	"fmt"
	"os"
	"time"
)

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
