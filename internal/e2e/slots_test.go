//go:build servers

package e2e

import (
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// maxSlots is the number of tests that run spillway concurrently. They mostly wait for servers and
// for loads of a few hundred msg/s; more would starve each other on two CPUs.
const maxSlots = 5

// maxSlotsOnBusyMachine replaces maxSlots if other programs keep the machine busy: a broker with
// half a CPU takes seconds per message.
const maxSlotsOnBusyMachine = 3

// cpuSampleDuration is how long CPU usage is sampled before the first test.
const cpuSampleDuration = 500 * time.Millisecond

// slotCount returns the number of slots for the machine's current load.
func slotCount() int {
	idle, all := cpuTime()
	time.Sleep(cpuSampleDuration)
	idleNow, allNow := cpuTime()
	if spent := allNow - all; spent > 0 && 4*(idleNow-idle) < spent {
		return maxSlotsOnBusyMachine
	}
	return maxSlots
}

// cpuTime returns the idle and total time of all CPUs in kernel ticks, or zeros if unavailable.
func cpuTime() (idle, all int64) {
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, 0
	}
	line, _, _ := strings.Cut(string(stat), "\n")
	for i, field := range strings.Fields(line) {
		n, _ := strconv.ParseInt(field, 10, 64) // the first is the word cpu
		all += n
		if i == 2 || i == 4 || i == 5 { // at low priority, idle, and waiting for a disk (proc_stat(5))
			idle += n
		}
	}
	return idle, all
}

// maxParallel is the maximum number of started tests. Those beyond maxSlots wait for a slot or for
// an exclusive stack.
const maxParallel = 200

// slots is a semaphore for tests that run spillway. Tests with exclusive servers have priority, so
// that those servers are not idle.
var slots = struct {
	sync.Mutex
	free  int
	first int             // number of waiting priority tests
	held  map[string]bool // by test name
}{held: map[string]bool{}}

var slotFreed = sync.NewCond(&slots.Mutex)

// takeSlot blocks until the test has a slot, which it holds until it ends. Subtests share it.
func takeSlot(t *testing.T, first bool) {
	t.Helper()
	slots.Lock()
	defer slots.Unlock()
	if parent, _, _ := strings.Cut(t.Name(), "/"); slots.held[parent] || slots.held[t.Name()] {
		return
	}
	if first {
		slots.first++
	}
	for slots.free == 0 || (!first && slots.first > 0) {
		slotFreed.Wait()
	}
	if first {
		slots.first--
	}
	slots.free--
	slots.held[t.Name()] = true
	taken := time.Now()
	t.Cleanup(func() {
		t.Logf("held a slot for %.1f s", time.Since(taken).Seconds()) // read by tools/testlog
		slots.Lock()
		defer slots.Unlock()
		slots.free++
		delete(slots.held, t.Name())
		slotFreed.Broadcast()
	})
}

// skipSlot lets a test with negligible load run without a slot.
func skipSlot(t *testing.T) {
	t.Helper()
	slots.Lock()
	defer slots.Unlock()
	slots.held[t.Name()] = true
}
