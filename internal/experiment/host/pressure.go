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
	pauses         = "/sched/pauses/total/gc:seconds" // stop-the-world GC pauses
	schedLatencies = "/sched/latencies:seconds"       // time that goroutines spent runnable
	objects        = "/gc/heap/allocs:objects"        // heap allocations, including freed ones
)

// totals is a snapshot of this process's cumulative resource use and scheduling delays.
type totals struct {
	cpu         time.Duration // user and system time
	pauses      metrics.Float64Histogram
	waits       metrics.Float64Histogram
	allocations uint64
	threads     schedStats
	throttling  throttling
	machine     cpuTimes
	runTicks    uint64 // CPU time of all processes of the run, in clock ticks; 0 if unknown
}

// schedStats is the time that this process's threads spent waiting for a CPU, and the number of
// times that they ran.
type schedStats struct {
	time  time.Duration
	runs  int64
	known bool
}

func readTotals() totals {
	samples := []metrics.Sample{{Name: pauses}, {Name: schedLatencies}, {Name: objects}}
	metrics.Read(samples)
	return totals{
		cpu: cpuTime(), pauses: histogramOf(samples[0]), waits: histogramOf(samples[1]), allocations: samples[2].Value.Uint64(),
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
	span        time.Duration
	cpus, procs int           // NumCPU and GOMAXPROCS
	cpu         time.Duration // CPU time of all threads of this process
	pauses      uint64        // number of stop-the-world GC pauses
	pauseP99    time.Duration
	pauseMax    time.Duration
	waitP99     time.Duration // goroutine scheduling latency
	threads     *threadWait   // nil if unknown
	throttled   *float64      // share of throttled periods; nil without a CPU limit
	steal       *float64      // steal time as a share of all CPU time; nil if unknown
	others      *float64      // share used by processes outside the run; nil if unknown
}

// since returns the pressure between two readings.
func (t *totals) since(before *totals, span time.Duration) pressure {
	gcPauses, waits := difference(&t.pauses, &before.pauses), difference(&t.waits, &before.waits)
	return pressure{
		span: span, cpus: runtime.NumCPU(), procs: runtime.GOMAXPROCS(0), cpu: t.cpu - before.cpu,
		pauses: samples(&gcPauses), pauseP99: quantile(&gcPauses, 0.99), pauseMax: quantile(&gcPauses, 1), waitP99: quantile(&waits, 0.99),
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
	total, runs := s.time-before.time, s.runs-before.runs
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
	return pr.cpu.Seconds() / (pr.span.Seconds() * float64(pr.procs))
}

// report writes the pressure into the result.
func (pr *pressure) report(p *result.Process) {
	p.GOMAXPROCS = pr.procs
	p.CPUShareOfMachine, p.CPUShareOfGOMAXPROCS = result.Number(pr.shareOfMachine()), result.Number(pr.shareOfGOMAXPROCS())
	p.GCPauseP99Seconds, p.GCPauseLoadMaxSeconds = result.Seconds(pr.pauseP99), result.Seconds(pr.pauseMax)
	p.GoroutineWaitP99Seconds, p.ThrottledRatio, p.StealRatio, p.OthersShareOfMachine = result.Seconds(pr.waitP99), pr.throttled, pr.steal, pr.others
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
	all := samples(h)
	rank, seen := max(1, uint64(math.Ceil(float64(all)*q))), uint64(0)
	for i, n := range h.Counts {
		if seen += n; n > 0 && seen >= min(rank, all) {
			return time.Duration(upperEdge(h.Buckets[i], h.Buckets[i+1]) * float64(time.Second))
		}
	}
	return 0
}

// samples returns the number of values in a histogram.
func samples(h *metrics.Float64Histogram) (all uint64) {
	for _, n := range h.Counts {
		all += n
	}
	return all
}

func upperEdge(lower, upper float64) float64 {
	if math.IsInf(upper, 1) {
		return 2 * lower
	}
	return upper
}
