package host

import (
	"fmt"
	"time"

	"spillway/internal/result"
	"spillway/internal/validate"
)

// Validity limits for this process's CPU use and scheduling delays. Exceeding one means that the
// measurement is unreliable, not merely that the machine is busy. Each comment ends with the values
// that were observed in runs on two CPUs, shared with the broker, the database and other work (load
// average 1 to 7).
const (
	// maxOwnCPU limits this process's CPU use, as a share of the machine's CPUs and also of
	// GOMAXPROCS. With two CPUs at 80 % utilisation, work waits 1.8 times as long as it runs (in an
	// M/M/2 queue, ρ²/(1-ρ²)), so this process dominates the latencies. (Observed: 0.03 to 0.27.)
	maxOwnCPU = 0.80
	// maxPauseP99 and maxPause limit stop-the-world GC pauses, which add to every latency in
	// progress. With few pauses the p99 equals the maximum, so maxPauseP99 applies only if there
	// were at least minPauses. (Observed: 0.2 to 17 ms; up to 84 ms in about ten pauses at a load
	// average of 15.)
	maxPauseP99 = 100 * time.Millisecond
	minPauses   = 100
	maxPause    = 500 * time.Millisecond
	// maxGoroutineWait limits the p99 of Go's scheduling latency. A confirm or a delivery passes
	// through several goroutines, and each of their waits looks like latency of the broker.
	// (Observed: 0.1 to 0.9 ms; 25 ms in a run that overloaded the database.)
	maxGoroutineWait = 100 * time.Millisecond
	// maxThreadWait limits the mean time that a runnable thread waits for a CPU. The limit exceeds
	// the kernel's time slice (3 ms), so above it each of a message's half-dozen wake-ups waits
	// behind full slices of other threads. The share of time spent waiting would be a poor test: on
	// any shared machine, threads that run for microseconds at a time wait longer than they run.
	// (Observed: 18 to 71 µs; 174 µs in the run that overloaded the database.)
	maxThreadWait = 5 * time.Millisecond
	// maxThrottled limits the share of cgroup CPU periods, typically 100 ms, in which the process
	// was throttled. A process that exhausts its quota stops for the rest of the period. If that
	// happens in more than one period in a hundred, these stops set the p99 of the latencies.
	// (Observed: 0, as the runs had no CPU limit.)
	maxThrottled = 0.01
	// maxSteal limits steal time, which the hypervisor gives to other virtual machines, as a share
	// of the machine's CPU time. Losing a tenth would hide the smaller differences that comparisons
	// of runs look for. (Observed: below 0.001.)
	maxSteal = 0.10
)

// violation is the code and message of a finding for an exceeded limit.
type violation struct{ code, message string }

// violations returns the limits that the pressure exceeds. A closed-loop load has no schedule and
// is meant to saturate the CPUs, so it is checked only for GC pauses and steal time.
func (pr *pressure) violations(closedLoop bool) []violation {
	var found []violation
	add := func(over bool, code, format string, args ...any) {
		if over {
			found = append(found, violation{code, fmt.Sprintf(format, args...)})
		}
	}
	if !closedLoop {
		pr.checkCPUStarvation(add)
	}
	p99Exceeded := pr.pauses >= minPauses && pr.pauseP99 > maxPauseP99
	add(p99Exceeded || pr.pauseMax > maxPause, result.CodeGCPauses, "garbage collection paused spillway for %v at p99 "+
		"(limit %v) and for %v at most (limit %v), and each pause added to every latency in progress", pr.pauseP99, maxPauseP99, pr.pauseMax, maxPause)
	if validate.Above(pr.steal, maxSteal) {
		add(true, result.CodeStolenCPU, "the hypervisor took %s of the machine's CPU time (steal time, limit %s), so other virtual machines affected the measurement",
			validate.Percent(*pr.steal), validate.Percent(maxSteal))
	}
	return found
}

// checkCPUStarvation checks the limits that show whether this process was short of CPU time. add records
// a violation if its first argument is true.
func (pr *pressure) checkCPUStarvation(add func(over bool, code, format string, args ...any)) {
	machineShare, gomaxprocsShare := pr.shareOfMachine(), pr.shareOfGOMAXPROCS()
	add(max(machineShare, gomaxprocsShare) > maxOwnCPU, result.CodeOwnCPU, "spillway used %s of the machine's %d CPUs and %s of its GOMAXPROCS of %d "+
		"(limit %s of either), so it was the bottleneck itself; give it more CPUs or lower the rate",
		validate.Percent(machineShare), pr.cpus, validate.Percent(gomaxprocsShare), pr.gomaxprocs, validate.Percent(maxOwnCPU))
	add(pr.goroutineWaitP99 > maxGoroutineWait, result.CodeGoroutinesWaited, "spillway's runnable goroutines waited %v for a CPU at p99 (limit %v), so the latencies "+
		"include its own scheduling delay; give it more CPUs or lower the rate", pr.goroutineWaitP99, maxGoroutineWait)
	add(pr.threads != nil && pr.threads.mean > maxThreadWait, result.CodeThreadsWaited, "spillway's runnable threads waited %v for a CPU on average "+
		"(limit %v), so the latencies reflect an overloaded machine rather than the servers", pr.threadWaitMean(), maxThreadWait)
	add(validate.Above(pr.throttled, maxThrottled), result.CodeThrottledCPU, "the container's CPU limit throttled spillway in %s of the scheduler periods "+
		"(limit %s), for tens of milliseconds each time; raise or remove the CPU limit", validate.Percent(pr.throttledShare()), validate.Percent(maxThrottled))
}

// throttledShare returns the share of throttled periods, or 0 if there is no CPU limit.
func (pr *pressure) throttledShare() float64 {
	if pr.throttled == nil {
		return 0
	}
	return *pr.throttled
}

func (pr *pressure) threadWaitMean() time.Duration {
	if pr.threads == nil {
		return 0
	}
	return pr.threads.mean
}
