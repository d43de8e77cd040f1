package host

import (
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/result"
)

// Host describes the machine, including its steal time since NewUsage. It does not block. Values
// that cannot be read stay unset.
func (u *Usage) Host() result.Host {
	return result.Host{
		OS: runtime.GOOS + "/" + runtime.GOARCH, Kernel: firstLine("/proc/sys/kernel/osrelease"), CPUs: runtime.NumCPU(),
		MemoryBytes: MemoryBytes(), StealRatio: readCPU().stolenSince(u.start.machine),
	}
}

func firstLine(path string) string {
	data, err := os.ReadFile(path)
	if err != nil {
		return ""
	}
	line, _, _ := strings.Cut(string(data), "\n")
	return line
}

// cpuTimes holds the first line of /proc/stat: the total, busy and steal time of all CPUs, in
// ticks.
type cpuTimes struct {
	total, busy, steal uint64
	known              bool
}

// Indexes of the numbers that follow "cpu" in the first line of /proc/stat (proc(5)).
const idleField, iowaitField, stealField = 3, 4, 7

func readCPU() cpuTimes {
	fields := strings.Fields(firstLine("/proc/stat"))
	if len(fields) <= stealField+1 || fields[0] != "cpu" {
		return cpuTimes{}
	}
	t := cpuTimes{known: true}
	for i, field := range fields[1 : stealField+2] {
		n, err := strconv.ParseUint(field, 10, 64)
		if err != nil {
			return cpuTimes{}
		}
		t.total += n
		switch i {
		case idleField, iowaitField:
		case stealField:
			t.steal = n
		default:
			t.busy += n
		}
	}
	return t
}

// stolenSince returns the share of steal time between two readings, or nil if it is unknown.
func (t cpuTimes) stolenSince(before cpuTimes) *float64 {
	if !t.known || !before.known || t.total <= before.total {
		return nil
	}
	return result.Number(float64(t.steal-before.steal) / float64(t.total-before.total))
}

const (
	fsyncTries = 9    // odd, so that the median is a sample
	fsyncBytes = 4096 // one page
)

// FsyncSeconds returns the median time of a small write and fsync in dir, or nil on error. It can
// take seconds on a busy disk.
func FsyncSeconds(dir string) *float64 {
	file, err := os.CreateTemp(dir, ".fsync-")
	if err != nil {
		return nil
	}
	defer os.Remove(file.Name())
	defer file.Close()
	page := make([]byte, fsyncBytes)
	times := make([]time.Duration, 0, fsyncTries)
	for range fsyncTries {
		start := time.Now()
		if _, err := file.WriteAt(page, 0); err != nil {
			return nil
		}
		if err := file.Sync(); err != nil {
			return nil
		}
		times = append(times, time.Since(start))
	}
	slices.Sort(times)
	return result.Seconds(times[len(times)/2])
}
