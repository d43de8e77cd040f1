package host

import (
	"slices"
	"time"

	"spillway/internal/result"
	"spillway/internal/sys/child"
)

// treeTicks returns the CPU time of the given processes and all their descendants, or 0 if it is
// unknown.
func treeTicks(roots []int) uint64 {
	all := slices.Clone(roots)
	for _, root := range roots { // one may be below another
		all = append(all, child.Descendants(root)...)
	}
	var sum time.Duration
	for _, pid := range slices.Compact(slices.Sorted(slices.Values(all))) {
		sum += child.CPUTime(pid)
	}
	return uint64(sum / child.ClockTick)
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
