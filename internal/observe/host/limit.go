package host

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"spillway/internal/result"
)

// throttling counts the CPU periods of this process's cgroup, typically a container, and those in
// which it was throttled. The kernel grants the group a quota for each period, and stops it when
// the quota is exhausted (Documentation/scheduler/sched-bwc.rst).
type throttling struct{ periods, throttled uint64 }

// readThrottling reads the cgroup's counters, which are zero if there is no CPU limit. root is "/"
// except in tests.
func readThrottling(root string) throttling {
	groups, err := os.ReadFile(filepath.Join(root, "proc/self/cgroup"))
	if err != nil {
		return throttling{} // not Linux
	}
	for line := range strings.Lines(string(groups)) {
		for _, dir := range cgroupDirs(strings.TrimSpace(line), "cpu") {
			if text, err := os.ReadFile(filepath.Join(root, dir, "cpu.stat")); err == nil {
				if l := parseThrottling(string(text)); l.periods > 0 {
					return l
				}
			}
		}
	}
	return throttling{}
}

// cgroupDirs returns the directories that may hold a controller's cgroup named by a line of
// /proc/self/cgroup. The format is ID:CONTROLLERS:PATH, with no controllers in version 2
// (cgroups(7)). The mount point itself is a candidate, because a container sees its own group there
// even if PATH is the group's path on the host.
func cgroupDirs(line, controller string) []string {
	_, rest, _ := strings.Cut(line, ":")
	controllers, path, _ := strings.Cut(rest, ":")
	mountPoint := "sys/fs/cgroup"
	switch {
	case controllers == "":
	case strings.Contains(","+controllers+",", ","+controller+","):
		mountPoint += "/" + controller
	default:
		return nil
	}
	return []string{filepath.Join(mountPoint, path), mountPoint}
}

func parseThrottling(stat string) (l throttling) {
	for line := range strings.Lines(stat) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		n, _ := strconv.ParseUint(value, 10, 64)
		switch name {
		case "nr_periods":
			l.periods = n
		case "nr_throttled":
			l.throttled = n
		}
	}
	return l
}

// since returns the share of throttled periods between two readings, or nil if there is no CPU
// limit.
func (t throttling) since(before throttling) *float64 {
	if t.periods <= before.periods || t.throttled < before.throttled {
		return nil
	}
	return result.Number(float64(t.throttled-before.throttled) / float64(t.periods-before.periods))
}
