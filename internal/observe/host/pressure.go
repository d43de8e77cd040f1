package host

import (
	"math"
	"runtime"
	"runtime/metrics"
	"slices"
	"syscall"
	"time"

	"spillway/internal/result"
)

// Names in runtime/metrics (Go 1.26). All are cumulative since the process started.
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

// pressure is this process's resource use and scheduling delays over the measured load.
type pressure struct {
	span             time.Duration
	cpus, gomaxprocs int           // NumCPU and GOMAXPROCS
	cpu              time.Duration // CPU time of all threads of this process
	pauses           uint64        // number of stop-the-world GC pauses
	pauseP99         time.Duration
	pauseMax         time.Duration
	goroutineWaitP99 time.Duration // goroutine scheduling latency
	threads          *threadWait   // nil if unknown
	throttled        *float64      // share of throttled periods; nil without a CPU limit
	steal            *float64      // steal time as a share of all CPU time; nil if unknown
	others           *float64      // share used by processes outside the run; nil if unknown
}

// since returns the pressure between two readings.
func (t *totals) since(before *totals, span time.Duration) pressure {
	gcPauses, waits := difference(&t.pauses, &before.pauses), difference(&t.goroutineWaits, &before.goroutineWaits)
	return pressure{
		span: span, cpus: runtime.NumCPU(), gomaxprocs: runtime.GOMAXPROCS(0), cpu: t.cpu - before.cpu,
		pauses: valueCount(&gcPauses), pauseP99: quantile(&gcPauses, 0.99), pauseMax: quantile(&gcPauses, 1), goroutineWaitP99: quantile(&waits, 0.99),
		threads: t.threads.since(before.threads), throttled: t.throttling.since(before.throttling), steal: t.machine.stolenSince(before.machine),
		others: t.othersSince(before),
	}
}

// threadWait is how long this process's threads waited for a CPU between two readings.
type threadWait struct {
	total time.Duration // sum over all threads
	mean  time.Duration // per wake-up
}

// since returns the wait between two readings, or nil if a reading is unknown or no thread ran. The
// total can be negative, and is then discarded, because an exited thread drops out of the sums.
func (s schedStats) since(before schedStats) *threadWait {
	total, runs := s.waited-before.waited, s.runs-before.runs
	if !s.known || !before.known || total < 0 || runs <= 0 {
		return nil
	}
	return &threadWait{total: total, mean: total / time.Duration(runs)}
}

// shareOfMachine and shareOfGOMAXPROCS return the process's CPU use as a share of all CPUs and of
// GOMAXPROCS.
func (pr *pressure) shareOfMachine() float64 {
	return pr.cpu.Seconds() / (pr.span.Seconds() * float64(pr.cpus))
}
func (pr *pressure) shareOfGOMAXPROCS() float64 {
	return pr.cpu.Seconds() / (pr.span.Seconds() * float64(pr.gomaxprocs))
}

// report writes the pressure into the result.
func (pr *pressure) report(p *result.Process) {
	p.GOMAXPROCS = pr.gomaxprocs
	p.CPUShareOfMachine, p.CPUShareOfGOMAXPROCS = result.Number(pr.shareOfMachine()), result.Number(pr.shareOfGOMAXPROCS())
	p.GCPauseP99Seconds, p.GCPauseLoadMaxSeconds = result.Seconds(pr.pauseP99), result.Seconds(pr.pauseMax)
	p.GoroutineWaitP99Seconds, p.ThrottledRatio, p.StealRatio, p.OthersShareOfMachine = result.Seconds(pr.goroutineWaitP99), pr.throttled, pr.steal, pr.others
	if w := pr.threads; w != nil {
		p.ThreadWaitMeanSeconds, p.ThreadWaitRatio = result.Seconds(w.mean), result.Number(w.total.Seconds()/pr.span.Seconds())
	}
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
	rank, seen := max(1, uint64(math.Ceil(float64(total)*q))), uint64(0)
	for i, n := range h.Counts {
		if seen += n; n > 0 && seen >= min(rank, total) {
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
