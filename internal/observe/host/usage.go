// Package host measures this process's resource use and scheduling delays during a run. A
// measurement is invalid if spillway itself was the bottleneck.
//
// A busy machine alone does not invalidate a run, because the load, the workers and the servers
// often share and saturate one. The limits in package validate are therefore several times what busy runs
// showed. Below them, latencies may still include some of this process's own scheduling delay.
package host

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// Usage is the part of a run (see lifecycle.Part) that reports this process's resource use.
type Usage struct {
	lifecycle.None

	// ChildrenCPU returns the CPU time of other processes that work for the run. It is nil if there
	// are none.
	ChildrenCPU func() time.Duration

	// RootPIDs are the roots of the run's process trees: this process and the supervisor of its
	// servers. It is nil with external servers, whose processes cannot be identified.
	RootPIDs []int

	start totals

	mu           sync.Mutex // guards loadReadings
	loadReadings []reading
}

// reading is a snapshot at the start or the end of the measured load.
type reading struct {
	at time.Duration
	totals
}

// NewUsage starts measuring. Call it before anything else in a run.
func NewUsage() *Usage {
	resetPeakRSS()
	return &Usage{start: readTotals()}
}

// Measure implements lifecycle.Part. It takes a reading at the start and at the end of the measured
// load.
func (u *Usage) Measure(_ context.Context, at time.Duration) {
	now := reading{at, readTotals()}
	if u.RootPIDs != nil {
		now.runTicks = treeTicks(u.RootPIDs)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.loadReadings = append(u.loadReadings, now)
}

// loadPressure returns the pressure over the measured load. ok is false if the run ended before the
// measured load did.
func (u *Usage) loadPressure() (p validate.Pressure, ok bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.loadReadings) < 2 || u.loadReadings[1].at <= u.loadReadings[0].at {
		return validate.Pressure{}, false
	}
	return u.loadReadings[1].since(&u.loadReadings[0].totals, u.loadReadings[1].at-u.loadReadings[0].at), true
}

// CPU returns the CPU time of this process since NewUsage.
func (u *Usage) CPU() time.Duration { return cpuTime() - u.start.cpu }

// Report implements lifecycle.Part. It writes the CPU time, memory and scheduling delays into the
// result, and records a finding for each exceeded limit.
func (u *Usage) Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	now := readTotals()
	p := &res.Process
	cpu := now.cpu - u.start.cpu
	if u.ChildrenCPU != nil {
		cpu += u.ChildrenCPU()
	}
	p.CPUSeconds = result.Seconds(cpu)
	p.MaxRSSBytes = maxRSS()
	p.GCPauseMaxSeconds = result.Seconds(quantile(&now.pauses, 1))
	if offered := float64(facts.Account.Offered); offered > 0 {
		p.CPUMicrosecondsPerMessage = result.Number(float64(cpu.Microseconds()) / offered)
		if u.ChildrenCPU == nil {
			p.AllocationsPerMessage = result.Number(float64(now.allocations-u.start.allocations) / offered)
		}
	}
	if measured, ok := u.loadPressure(); ok {
		measured.Report(p)
		f.Pressure(&measured, facts.ClosedLoad)
	}
}

// resetPeakRSS releases free memory and resets the peak RSS, so that a run does not inherit the
// peak of the previous one. Only Linux supports the reset (proc_pid_clear_refs(5)); elsewhere the
// peak covers the life of the process.
func resetPeakRSS() {
	debug.FreeOSMemory()
	_ = os.WriteFile("/proc/self/clear_refs", []byte("5"), 0)
}

// maxRSS returns the peak RSS in bytes. On Linux it reads VmHWM (proc_pid_status(5)), because
// getrusage(2) keeps its value across execve and may report the parent's peak.
func maxRSS() (peak int64) {
	status, _ := os.ReadFile("/proc/self/status") // Linux only
	_, line, _ := strings.Cut(string(status), "\nVmHWM:")
	if _, err := fmt.Sscan(line, &peak); err == nil {
		return peak * 1024
	}
	peak = rusage().Maxrss // bytes on Darwin, KiB elsewhere
	if runtime.GOOS == "darwin" {
		return peak
	}
	return peak * 1024
}
