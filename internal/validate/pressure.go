package validate

import (
	"time"

	"spillway/internal/result"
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

// Pressure is this process's resource use and scheduling delays over the measured load.
type Pressure struct {
	Span             time.Duration
	CPUs, GOMAXPROCS int           // NumCPU and GOMAXPROCS
	CPU              time.Duration // CPU time of all threads of this process
	Pauses           uint64        // number of stop-the-world GC pauses
	PauseP99         time.Duration
	PauseMax         time.Duration
	GoroutineWaitP99 time.Duration // goroutine scheduling latency
	Threads          *ThreadWait   // nil if unknown
	Throttled        *float64      // share of throttled periods; nil without a CPU limit
	Steal            *float64      // steal time as a share of all CPU time; nil if unknown
	Others           *float64      // share used by processes outside the run; nil if unknown
}

// ThreadWait is how long this process's threads waited for a CPU between two readings.
type ThreadWait struct {
	Total time.Duration // sum over all threads
	Mean  time.Duration // per wake-up
}

// shareOfMachine and shareOfGOMAXPROCS return the process's CPU use as a share of all CPUs and of
// GOMAXPROCS.
func (pr *Pressure) shareOfMachine() float64 {
	return pr.CPU.Seconds() / (pr.Span.Seconds() * float64(pr.CPUs))
}

func (pr *Pressure) shareOfGOMAXPROCS() float64 {
	return pr.CPU.Seconds() / (pr.Span.Seconds() * float64(pr.GOMAXPROCS))
}

// Report writes the pressure into the result.
func (pr *Pressure) Report(p *result.Process) {
	p.GOMAXPROCS = pr.GOMAXPROCS
	p.CPUShareOfMachine = result.Number(pr.shareOfMachine())
	p.CPUShareOfGOMAXPROCS = result.Number(pr.shareOfGOMAXPROCS())
	p.GCPauseP99Seconds = result.Seconds(pr.PauseP99)
	p.GCPauseLoadMaxSeconds = result.Seconds(pr.PauseMax)
	p.GoroutineWaitP99Seconds = result.Seconds(pr.GoroutineWaitP99)
	p.ThrottledRatio = pr.Throttled
	p.StealRatio = pr.Steal
	p.OthersShareOfMachine = pr.Others
	if w := pr.Threads; w != nil {
		p.ThreadWaitMeanSeconds = result.Seconds(w.Mean)
		p.ThreadWaitRatio = result.Number(w.Total.Seconds() / pr.Span.Seconds())
	}
}

// Pressure records the limits that this process exceeded. A closed-loop load has no schedule and
// is meant to saturate the CPUs, so it is checked only for GC pauses and steal time.
func (f *Findings) Pressure(pr *Pressure, closedLoop bool) {
	if !closedLoop {
		f.checkCPUStarvation(pr)
	}
	p99TooLong := pr.Pauses >= minPauses && pr.PauseP99 > maxPauseP99
	if p99TooLong || pr.PauseMax > maxPause {
		f.HostIssue(result.CodeGCPauses, "garbage collection paused spillway for %v at p99 (limit %v) and for %v at most (limit %v), "+
			"and each pause added to every latency in progress", pr.PauseP99, maxPauseP99, pr.PauseMax, maxPause)
	}
	if Above(pr.Steal, maxSteal) {
		f.HostIssue(result.CodeStolenCPU, "the hypervisor took %s of the machine's CPU time (steal time, limit %s), so other virtual machines affected the measurement",
			percentText(*pr.Steal), percentText(maxSteal))
	}
}

// checkCPUStarvation checks the limits that show whether this process was short of CPU time.
func (f *Findings) checkCPUStarvation(pr *Pressure) {
	const moreCPUs = "give it more CPUs or lower the rate"
	if max(pr.shareOfMachine(), pr.shareOfGOMAXPROCS()) > maxOwnCPU {
		f.HostIssue(result.CodeOwnCPU, "spillway used %s of the machine's %d CPUs and %s of its GOMAXPROCS of %d (limit %s of either), so it was the bottleneck itself",
			percentText(pr.shareOfMachine()), pr.CPUs, percentText(pr.shareOfGOMAXPROCS()), pr.GOMAXPROCS, percentText(maxOwnCPU)).WithFix(moreCPUs)
	}
	if pr.GoroutineWaitP99 > maxGoroutineWait {
		f.HostIssue(result.CodeGoroutinesWaited, "spillway's runnable goroutines waited %v for a CPU at p99 (limit %v), so the latencies "+
			"include its own scheduling delay", pr.GoroutineWaitP99, maxGoroutineWait).WithFix(moreCPUs)
	}
	if pr.Threads != nil && pr.Threads.Mean > maxThreadWait {
		f.HostIssue(result.CodeThreadsWaited, "spillway's runnable threads waited %v for a CPU on average "+
			"(limit %v), so the latencies reflect an overloaded machine rather than the servers", pr.Threads.Mean, maxThreadWait)
	}
	if Above(pr.Throttled, maxThrottled) {
		f.HostIssue(result.CodeThrottledCPU, "the container's CPU limit throttled spillway in %s of the scheduler periods "+
			"(limit %s), for tens of milliseconds each time", percentText(*pr.Throttled), percentText(maxThrottled)).WithFix("raise or remove the CPU limit")
	}
}
