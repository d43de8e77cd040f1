package host

import (
	"math"
	"runtime"
	"runtime/metrics"
	"slices"
	"syscall"
	"time"

	"spillway/internal/result"
	"spillway/internal/sys/child"
	"spillway/internal/validate"
)

// Names in runtime/metrics (Go 1.27). All are cumulative since the process started.
const (
	gcPausesMetric       = "/sched/pauses/total/gc:seconds" // stop-the-world GC pauses
	schedLatenciesMetric = "/sched/latencies:seconds"       // time that goroutines spent runnable
	heapAllocsMetric     = "/gc/heap/allocs:objects"        // heap allocations, including freed ones
)

// totals is a snapshot of this process's cumulative resource use and scheduling delays.
type totals struct {
	cpu            time.Duration // user and system time
	pauses         metrics.Float64Histogram
	goroutineWaits metrics.Float64Histogram
	allocations    uint64
	threads        schedStats
	throttling     throttling
	machine        cpuTimes
	runTicks       uint64 // CPU time of all processes of the run, in clock ticks; 0 if unknown
}

// schedStats is the time that this process's threads spent waiting for a CPU, and the number of
// times that they ran.
type schedStats struct {
	waited time.Duration
	runs   int64
	known  bool
}

func readTotals() totals {
	samples := []metrics.Sample{{Name: gcPausesMetric}, {Name: schedLatenciesMetric}, {Name: heapAllocsMetric}}
	metrics.Read(samples)
	return totals{
		cpu: cpuTime(), pauses: histogramOf(samples[0]), goroutineWaits: histogramOf(samples[1]), allocations: samples[2].Value.Uint64(),
		threads: readSchedStats(), throttling: readThrottling("/"), machine: readCPU(),
	}
}

// rusage returns the resource usage of this process, or zeros on error.
func rusage() (u syscall.Rusage) {
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return u
}

// cpuTime returns this process's CPU time so far.
func cpuTime() time.Duration {
	u := rusage()
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// histogramOf copies the histogram of a sample. It is empty if the runtime lacks the metric.
func histogramOf(s metrics.Sample) metrics.Float64Histogram {
	if s.Value.Kind() != metrics.KindFloat64Histogram {
		return metrics.Float64Histogram{}
	}
	h := s.Value.Float64Histogram()
	return metrics.Float64Histogram{Counts: slices.Clone(h.Counts), Buckets: slices.Clone(h.Buckets)}
}

// since returns the pressure between two readings.
func (t *totals) since(before *totals, span time.Duration) validate.Pressure {
	gcPauses := difference(&t.pauses, &before.pauses)
	waits := difference(&t.goroutineWaits, &before.goroutineWaits)
	return validate.Pressure{
		Span: span, CPUs: runtime.NumCPU(), GOMAXPROCS: runtime.GOMAXPROCS(0), CPU: t.cpu - before.cpu,
		Pauses: valueCount(&gcPauses), PauseP99: quantile(&gcPauses, 0.99), PauseMax: quantile(&gcPauses, 1), GoroutineWaitP99: quantile(&waits, 0.99),
		Threads: t.threads.since(before.threads), Throttled: t.throttling.since(before.throttling), Steal: t.machine.stolenSince(before.machine),
		Others: t.othersSince(before),
	}
}

// since returns the wait between two readings, or nil if a reading is unknown or no thread ran. It also returns nil
// if the total wait has fallen, which can happen when a thread exits and drops out of the sums.
func (s schedStats) since(before schedStats) *validate.ThreadWait {
	total := s.waited - before.waited
	runs := s.runs - before.runs
	areKnown := s.known && before.known
	if !areKnown || total < 0 || runs <= 0 {
		return nil
	}
	return &validate.ThreadWait{Total: total, Mean: total / time.Duration(runs)}
}

// difference returns the counts that a histogram gained between two readings.
func difference(now, before *metrics.Float64Histogram) metrics.Float64Histogram {
	out := metrics.Float64Histogram{Buckets: now.Buckets, Counts: slices.Clone(now.Counts)}
	for i := range min(len(out.Counts), len(before.Counts)) {
		out.Counts[i] -= before.Counts[i]
	}
	return out
}

// quantile returns the upper edge of the bucket that holds the q-quantile by nearest rank, which
// overestimates by at most 25 %. It returns 0 for an empty histogram. For the unbounded last
// bucket, it uses twice the lower edge.
func quantile(h *metrics.Float64Histogram, q float64) time.Duration {
	total := valueCount(h)
	rank := max(1, uint64(math.Ceil(float64(total)*q)))
	seen := uint64(0)
	for i, n := range h.Counts {
		seen += n
		if n > 0 && seen >= min(rank, total) {
			return time.Duration(upperEdge(h.Buckets[i], h.Buckets[i+1]) * float64(time.Second))
		}
	}
	return 0
}

// valueCount returns the number of values in a histogram.
func valueCount(h *metrics.Float64Histogram) (total uint64) {
	for _, n := range h.Counts {
		total += n
	}
	return total
}

func upperEdge(lower, upper float64) float64 {
	if math.IsInf(upper, 1) {
		return 2 * lower
	}
	return upper
}

// treeTicks returns the CPU time of the given processes and all their descendants, or 0 if it is
// unknown.
func treeTicks(roots []int) uint64 {
	all := slices.Clone(roots)
	for _, root := range roots { // a root may be a descendant of another root, so duplicates are removed below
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
	isMachineKnown := t.machine.known && before.machine.known && machineTicks != 0
	isRunKnown := t.runTicks != 0 && before.runTicks != 0
	if !isMachineKnown || !isRunKnown {
		return nil
	}
	busy := float64(t.machine.busy - before.machine.busy)
	return result.Number(max(0, busy-float64(t.runTicks)+float64(before.runTicks)) / float64(machineTicks))
}
