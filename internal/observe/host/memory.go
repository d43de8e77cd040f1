package host

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// MemoryBytes returns the machine's total memory from /proc/meminfo, or 0 if it is unknown.
func MemoryBytes() int64 { return memInfo("/", "MemTotal:") }

// AvailableBytes returns the memory that the machine has available, but at most the limit of this
// process's cgroup. It returns 0 if that is unknown.
func AvailableBytes() int64 { return availableBytes("/") }

func availableBytes(root string) int64 {
	available := memInfo(root, "MemAvailable:")
	groups, _ := os.ReadFile(filepath.Join(root, "proc/self/cgroup")) // without it, no limit is known
	for line := range strings.Lines(string(groups)) {
		for _, dir := range cgroupDirs(strings.TrimSpace(line), "memory") {
			for _, file := range []string{"memory.max", "memory.limit_in_bytes"} { // versions 2 and 1
				if limit, err := strconv.ParseInt(firstLine(filepath.Join(root, dir, file)), 10, 64); err == nil {
					available = min(available, limit)
				}
			}
		}
	}
	return available
}

// memInfo returns a value of /proc/meminfo in bytes, or 0. root is "/" except in tests.
func memInfo(root, key string) int64 {
	data, _ := os.ReadFile(filepath.Join(root, "proc/meminfo")) // only Linux has it
	for line := range strings.Lines(string(data)) {
		if fields := strings.Fields(line); len(fields) >= 2 && fields[0] == key {
			kib, _ := strconv.ParseInt(fields[1], 10, 64)
			return kib * 1024
		}
	}
	return 0
}
