// Package storm measures how a fault affects retry traffic: how many messages return, how
// synchronised they are, and how long recovery takes. A Recorder collects data during a run;
// AnalyseAll is a pure function of that data.
//
// A return is a message that comes back from a retry tier, not AMQP's basic.return. It is counted
// when its tier's delay expires (confirm in the tier + TTL), not when a worker receives it. That
// measures demand, which is what constitutes a storm. What the workers complete is reported
// separately, as goodput.
//
// The bounds are the highest oldest age and retry debt that count as normal, as learnt from a period without faults.
// The baseline is the arrival rate before a fault.
//
// recovery.go decides whether a recovery counts, and estimate.go estimates it. Its thresholds are
// judged in internal/result/recovery.go.
package storm

import (
	"cmp"
	"slices"
	"time"

	"spillway/internal/result"
)

// Stability is how the system under test responded to a fault window.
type Stability string

// The kinds of stability.
const (
	// Stable: the oldest age and the retry debt (messages in retry tiers) stayed within their
	// bounds, during and after the fault.
	Stable Stability = "stable"
	// Recovered: age and debt returned to their bounds and stayed there. That happened under load, or
	// only retry delays remained when the load ended.
	Recovered Stability = "recovered"
	// Metastable: load continued for at least three times the fault's length after it ended, and
	// goodput did not recover.
	Metastable Stability = "metastable"
	// Undecided: not recovered, and the load ended too early to call it metastable.
	Undecided Stability = "undecided"
)

// Parameters of the outcomes' definitions; see docs/reference/measurement.md.
const (
	ageFactor    = 3                      // the age bound is this multiple of the pre-fault p99 of the oldest age
	ageFloor     = 250 * time.Millisecond // minimum age bound
	holdFor      = result.RecoveryHold    // time within bounds that counts as recovered
	loadFactor   = result.MetastableLoads // the load must outlast the fault by this multiple of its length to call it metastable
	goodputShare = 0.9                    // share of the baseline at which goodput counts as recovered
	baselineSpan = 10 * time.Second       // period before the fault over which the arrival rate is measured
)

// Window is the interval of a fault. LoadStart and LoadEnd bound the offered load; RunEnd is the
// last observed instant.
type Window struct {
	Start, End         time.Duration
	LoadStart, LoadEnd time.Duration
	RunEnd             time.Duration
	Next               time.Duration // set by AnalyseAll: start of the next fault, or 0; a breach after it counts against that fault if this one was stable
	Drained            bool          // nothing was unsettled at RunEnd, so a recovery just before it need not last for holdFor
	MaxRate            float64       // attempts per second that the consumers cannot exceed; 0 if no such limit is known

	lastFaultEnd time.Duration // when the last fault of the run ended
}

// Storm is the analysis of one fault window.
type Storm struct {
	BaselinePerSecond    float64       // arrivals per second before the fault or, if there were none, from its start
	CapacityPerSecond    float64       // the run's maximum first-time effects in one second, at least the baseline
	PeakReturnsPerSecond float64       // highest return rate of any bin
	SmoothedPerSecond    float64       // the same over as many bins as have minReturns returns; see SmoothedPeak
	Synchronisation      float64       // peak bin / mean bin, from the first to the last return; 0 without returns
	DebtMax              int           // maximum number of messages in tiers
	AreaMessages         float64       // excess over capacity: sum over bins of (arrivals + returns - capacity) where positive
	Recovery             time.Duration // from the end of the fault until the bounds hold; see HasRecovered
	Outcome              Stability

	// LoadEndedFirst means that the bounds were exceeded and the outcome is Undecided. Only then are UnderLoad and
	// Estimate set.
	LoadEndedFirst bool
	UnderLoad      time.Duration // how long after the fault the bounds were still exceeded under load; recovery takes longer
	Estimate       time.Duration // the recovery time under further load; 0 without an estimate
}

// Series is the data of a Recorder: bins of equal width from offset 0, and samples in time order.
type Series struct {
	Width    time.Duration
	Arrivals []int // by due time
	Returns  []int // by expiry of the tier's delay
	Goodput  []int // first-time effects, in one-second bins
	Samples  []Sample
}

// Sample is the state of the system at an instant.
type Sample struct {
	At     time.Duration
	Age    time.Duration // age of the oldest unsettled message
	Debt   int           // messages in retry tiers
	Queued int           // the other unsettled messages: in the producer, the work queue or a consumer
}

// interval is a time range of a run.
type interval struct{ from, until time.Duration }

func (i interval) isEmpty() bool { return i.until <= i.from }

// AnalyseAll measures all fault windows of a run, and returns the storms in the same order. All are
// compared with the fault-free period before the first fault, because
// the aftermath of one fault is no baseline for the others. If the first fault started with
// the load, the period after its recovery is used.
func AnalyseAll(s Series, windows []Window) []Storm {
	out := make([]Storm, len(windows))
	faultFree := interval{}
	for nth, i := range byStart(windows) {
		w := windows[i]
		if nth == 0 {
			faultFree = interval{w.LoadStart, max(w.LoadStart, w.Start)}
		}
		w.Next = cmp.Or(nextAfter(w, windows), w.Next)
		for _, other := range windows {
			w.lastFaultEnd = max(w.lastFaultEnd, other.End)
		}
		out[i] = s.analyse(w, faultFree)
		if faultFree.isEmpty() && out[i].HasRecovered() {
			faultFree = interval{w.End + out[i].Recovery, w.Next}
		}
	}
	return out
}

// byStart returns the indices of windows, sorted by start.
func byStart(windows []Window) []int {
	order := make([]int, len(windows))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(windows[a].Start, windows[b].Start) })
	return order
}

// nextAfter returns the start of the next fault after w, or 0 if there is none.
func nextAfter(w Window, all []Window) (next time.Duration) {
	for _, other := range all {
		isEarliest := next == 0 || other.Start < next
		if other.Start > w.Start && isEarliest {
			next = other.Start
		}
	}
	return next
}

// HasRecovered reports whether the system ended within its bounds, so that Recovery is meaningful.
func (s Storm) HasRecovered() bool { return s.Outcome == Stable || s.Outcome == Recovered }

// analyse measures one window against the bounds from the fault-free period.
func (s Series) analyse(w Window, faultFree interval) Storm {
	out := Storm{BaselinePerSecond: s.baseline(w)}
	out.CapacityPerSecond = max(out.BaselinePerSecond, float64(highestCount(s.Goodput)))
	b := s.boundsOf(faultFree, out.BaselinePerSecond)
	recovered := s.findRecovery(w, b)
	out.Recovery = max(0, recovered.at-w.End)
	out.Outcome = s.outcome(w, b, recovered, out.BaselinePerSecond)
	if exceeded, seen := s.lastExceeded(w, b); seen && out.Outcome == Undecided {
		out.LoadEndedFirst = true
		exceededUnderLoadUntil := min(w.LoadEnd, exceeded)
		out.UnderLoad = max(0, exceededUnderLoadUntil-w.End)
		out.Estimate = s.estimateRecovery(w, b, recovered)
	}
	until := recovered.at
	if !recovered.found {
		until = w.RunEnd
	}
	s.measureReturns(&out, w.Start, until)
	for _, sample := range s.between(w.Start, until) {
		out.DebtMax = max(out.DebtMax, sample.Debt)
	}
	return out
}

// baseline returns the arrivals per second before the fault. If there were none, it uses those from
// the fault's start: arrivals are counted when due, so the fault does not affect them.
func (s Series) baseline(w Window) float64 {
	if before := s.rate(max(w.LoadStart, w.Start-baselineSpan), w.Start); before > 0 {
		return before
	}
	from := max(w.LoadStart, w.Start)
	return s.rate(from, min(from+baselineSpan, w.LoadEnd))
}

// rate returns the arrivals per second over the bins that are entirely in [from, until), or 0 if
// there are none.
func (s Series) rate(from, until time.Duration) float64 {
	perSecond, _ := meanRate(s.Arrivals, s.Width, from, until)
	return perSecond
}

// meanRate returns the events per second over the bins that are entirely in [from, until), and false if there are none.
func meanRate(counts []int, width, from, until time.Duration) (perSecond float64, ok bool) {
	first := firstBinFrom(from, width)
	end := int(until / width)
	if first >= end {
		return 0, false
	}
	events := 0
	for i := first; i < end; i++ {
		events += countAt(counts, i)
	}
	return float64(events) / (float64(end-first) * width.Seconds()), true
}

// firstBinFrom returns the index of the first bin that starts at or after the given time.
func firstBinFrom(at, width time.Duration) int { return int((at + width - 1) / width) }

// measureReturns sets the peak, synchronisation and area of out over an interval.
func (s Series) measureReturns(out *Storm, from, until time.Duration) {
	returns := s.bins(s.Returns, from, until)
	peak := highestCount(returns)
	out.PeakReturnsPerSecond = float64(peak) / s.Width.Seconds()
	out.SmoothedPerSecond = s.SmoothedPeak(from, until)
	out.Synchronisation = synchronisation(returns, peak)
	capacity := out.CapacityPerSecond * s.Width.Seconds()
	arrivals := s.bins(s.Arrivals, from, until)
	for i := range max(len(returns), len(arrivals)) {
		out.AreaMessages += max(0, float64(countAt(returns, i)+countAt(arrivals, i))-capacity)
	}
}

// highestCount returns the count of the fullest bin, or 0 without bins.
func highestCount(bins []int) int { return slices.Max(append([]int{0}, bins...)) }

// synchronisation returns the peak divided by the mean, without the empty bins at both ends. For 0 6 0 3 0, that is
// 6 / 3 = 2. Evenly spread returns give 1.
func synchronisation(bins []int, peak int) float64 {
	first := slices.IndexFunc(bins, func(n int) bool { return n > 0 })
	if first < 0 {
		return 0
	}
	last := first
	total := 0
	for i, n := range bins {
		total += n
		if n > 0 {
			last = i
		}
	}
	return float64(peak) * float64(last-first+1) / float64(total)
}

func (s Series) outcome(w Window, b bounds, r recovery, baseline float64) Stability {
	switch {
	case r.found && r.neverExceeded:
		return Stable
	case r.found && s.metUnderLoad(w, b, r):
		return Recovered
	case s.goodputStayedLow(w, baseline):
		return Metastable // even if it recovered after the load ended
	case r.found && s.onlyDelaysRemained(w, b, r):
		return Recovered
	default:
		return Undecided
	}
}

// goodputStayedLow reports whether messages arrived for long enough after the fault, and too few
// took effect. Goodput is measured over the whole seconds in the second half of the load after the fault. That period
// is long enough that a stall of the machine does not decide the outcome, and late enough to allow for a slow recovery.
func (s Series) goodputStayedLow(w Window, baseline float64) bool {
	loadAfterFault := w.LoadEnd - w.End
	if loadAfterFault < loadFactor*(w.End-w.Start) || s.rate(w.End, w.LoadEnd) == 0 {
		return false
	}
	goodput, ok := meanRate(s.Goodput, time.Second, w.End+loadAfterFault/2, w.LoadEnd)
	return ok && goodput < goodputShare*baseline
}

// bins returns the bins that start in [from, until).
func (s Series) bins(counts []int, from, until time.Duration) []int {
	first := firstBinFrom(from, s.Width)
	end := min(firstBinFrom(until, s.Width), len(counts))
	if first >= end {
		return nil
	}
	return counts[first:end]
}

// through returns the samples taken in [from, last].
func (s Series) through(from, last time.Duration) []Sample { return s.between(from, last+1) }

// between returns the samples taken in [from, until).
func (s Series) between(from, until time.Duration) []Sample {
	compareTime := func(x Sample, t time.Duration) int { return cmp.Compare(x.At, t) }
	first, _ := slices.BinarySearchFunc(s.Samples, from, compareTime)
	end, _ := slices.BinarySearchFunc(s.Samples, until, compareTime)
	if first >= end {
		return nil
	}
	return s.Samples[first:end]
}

func countAt(bins []int, i int) int {
	if i < 0 || i >= len(bins) {
		return 0
	}
	return bins[i]
}
