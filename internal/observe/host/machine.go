package host

import (
	"math"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/procfs"

	"spillway/internal/result"
	"spillway/internal/sys/child"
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

func readCPU() cpuTimes {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return cpuTimes{}
	}

	stat, err := proc.Stat()
	all := stat.CPUTotal
	ticks := func(seconds float64) uint64 { return uint64(math.Round(seconds / child.ClockTick.Seconds())) }
	busy := all.User + all.Nice + all.System + all.IRQ + all.SoftIRQ
	return cpuTimes{total: ticks(busy + all.Idle + all.Iowait + all.Steal), busy: ticks(busy), steal: ticks(all.Steal), known: err == nil}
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
