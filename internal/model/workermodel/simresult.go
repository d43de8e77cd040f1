package workermodel

import (
	"math"
	"slices"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/observe/storm"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/workers/retry"
)

// This file turns the outcome of a simulation into a result, with the keys of a real run.

// resultOf converts a simulation outcome to a result, using the same definitions as a real run.
func (s *System) resultOf(p *profile.Profile, o *sim.Result) *result.Result {
	r := &result.Result{}
	r.Messages = result.Messages{
		Offered: o.Offered, Applied: o.Applied, Refused: o.Refused, Parked: o.TotalParked(), Delivered: o.Deliveries,
		RetriesScheduled: o.Retries, QueuedAtEnd: o.Left, ParkedByReason: parkedByReason(o),
	}
	r.Messages.Redelivered = o.Overdue // without those of a lost connection, so no threshold may use it
	if !p.Topology.RetriesByCopy() && p.Topology.Strategy != profile.StrategySleep {
		r.Messages.Redelivered += o.Retries
	}

	loadEnd := p.Load.Warmup + p.Load.Duration
	r.Rates.Offered = perSecond(o, p.Load.Warmup, loadEnd, func(x *sim.Step) int64 { return x.Arrived })
	r.Rates.Applied = perSecond(o, p.Load.Warmup, loadEnd, func(x *sim.Step) int64 { return x.Applied })
	r.Latency.Sojourn = sojournOf(o)
	r.OldestAge.Work = ageOf(o, func(x *sim.Step) time.Duration { return x.WorkAge })

	r.OldestAge.Unsettled = ageOf(o, func(x *sim.Step) time.Duration { return x.Age })
	if o.Step > model.SamplingInterval {
		// Samples that are sparser than a real run's may miss the peak age, which is the longest sojourn. A real run
		// would sample that message half an interval before it finishes, on average.
		r.OldestAge.Unsettled.Max = max(r.OldestAge.Unsettled.Max, (o.LongestSojourn - model.SamplingInterval/2).Seconds())
	}

	r.Signals.BreakerOpens = o.BreakerOpens
	r.Signals.BreakerOpenSeconds = result.Seconds(o.BreakerOpen)

	if o.Backlog > 0 {
		r.Backlog = &result.Backlog{Messages: min(o.Backlog, s.Backlog)} // a slice rounds it up
		if o.Drained > 0 {                                               // 0 if the backlog never drained
			r.Backlog.DrainSeconds = result.Seconds(o.Drained)
		}
	}

	if len(s.Outages) > 0 {
		r.RetryStorm = s.worstStorm(o, loadEnd)
	}
	return r
}

// addUnhandled counts the valid messages that were parked, in total and by class. It does so even if there are none, so
// that simulated runs can be aggregated.
func (s *System) addUnhandled(r *result.Result, p *profile.Profile, o *sim.Result) {
	excess := max(0, o.TotalParked()-result.OrZero(p.Expect.Parked))
	workers := p.WorkersByClass()
	var total int64
	for i, class := range o.ByClass() {
		valid := class.TotalParked()
		for _, reason := range retry.PermanentReasons() {
			valid -= class.Parked[reason]
		}
		if workers[i].Fail.Transient >= 1 {
			valid = 0
		}
		total += valid

		if len(o.Classes) > 0 && class.Offered > 0 {
			c := r.Classes[s.Classes[i].Name]
			c.Unhandled = unhandledOf(class, c.Latency.Sojourn, min(valid, excess))
		}
	}
	r.Unhandled = unhandledOf(o, r.Latency.Sojourn, min(total, excess))
}

func unhandledOf(o *sim.Result, handled *result.Latency, parked int64) *result.Unhandled {
	// The counts are scaled up and include the warm-up, unlike the samples.
	samples := result.ValidMessages{Handled: handled, Failed: parked}
	if handled != nil {
		samples.Failed = parked * handled.Count / max(1, o.Applied+o.Refused)
	}
	samples.Quantile = func(q float64) float64 {
		return min(time.Duration(o.Sojourn.ValueAtPercentile(100*q)), o.LongestSojourn).Seconds()
	}
	return &result.Unhandled{Parked: parked, Latency: samples.Latency()}
}

func parkedByReason(o *sim.Result) map[string]int64 {
	byReason := map[string]int64{}
	for reason, n := range o.Parked {
		byReason[string(reason)] = n
	}
	return byReason
}

// LevelsAt returns the step (sampling interval) that ends at the given time, for its queue depths and ages. After the
// last event all queues are empty, and it returns the zero Step.
func LevelsAt(o *sim.Result, at time.Duration) sim.Step {
	if i := max(0, int(at/o.Step)-1); i < len(o.Steps) {
		return o.Steps[i]
	}
	return sim.Step{}
}

// perSecond returns the mean rate of a count over [from, until).
func perSecond(o *sim.Result, from, until time.Duration, count func(*sim.Step) int64) *float64 {
	sum := int64(0)
	first := int(from / o.Step)
	end := min(int(until/o.Step), len(o.Steps))
	for i := first; i < end; i++ {
		sum += count(&o.Steps[i])
	}
	return result.Number(float64(sum) / (until - from).Seconds())
}

// sojournOf returns the distribution of sojourn times, or nil without samples.
func sojournOf(o *sim.Result) *result.Latency {
	h := o.Sojourn
	if h.TotalCount() == 0 {
		return nil
	}

	seconds := func(ns int64) float64 { return min(time.Duration(ns), o.LongestSojourn).Seconds() } // the histogram rounds up
	percentile := func(q float64) float64 { return seconds(h.ValueAtPercentile(q)) }
	return &result.Latency{
		Count: h.TotalCount(),
		Min:   seconds(h.Min()),
		Mean:  seconds(int64(h.Mean())),
		P50:   percentile(50),
		P90:   percentile(90),
		P95:   percentile(95),
		P99:   percentile(99),
		P999:  percentile(99.9),
		Max:   seconds(h.Max()),
	}
}

// ageOf returns the quantiles of an age over all steps up to the last event.
func ageOf(o *sim.Result, age func(*sim.Step) time.Duration) *result.Age {
	n := min(int(o.End/o.Step)+1, len(o.Steps))
	ages := make([]time.Duration, n)
	for i := range ages {
		ages[i] = age(&o.Steps[i])
	}

	end := ages[n-1]
	slices.Sort(ages)
	percentile := func(percent int) float64 {
		rank := (n*percent + 99) / 100 // that percentage of n, rounded up
		return ages[rank-1].Seconds()
	}
	return &result.Age{P50: percentile(50), P99: percentile(99), Max: ages[n-1].Seconds(), End: end.Seconds()}
}

// maxAttemptRate returns the attempts per second that the simulated system cannot exceed.
func (s *System) maxAttemptRate(p *profile.Profile) float64 {
	rate := float64(p.TotalHandlers()) * MessagesPerCall(p) / (MeanWorkTime(p) + s.Database.Mean().Seconds())
	for _, limit := range []float64{p.MaxAttemptRate(), s.Capacity} {
		if limit > 0 { // 0 means no limit
			rate = min(rate, limit)
		}
	}
	return rate
}

// worstStorm analyses each outage as a real run does, and returns the one with the longest
// recovery. See package storm.
func (s *System) worstStorm(o *sim.Result, loadEnd time.Duration) result.Storm {
	series := seriesOf(o)
	var worst result.Storm

	windows := make([]storm.Window, len(s.Outages))
	for i, outage := range s.Outages {
		windows[i] = storm.Window{
			Start:   outage.From,
			End:     outage.From + outage.For,
			LoadEnd: loadEnd,
			RunEnd:  o.End,
			Drained: o.Left == 0,
			MaxRate: s.maxRate,
		}
	}

	for i, m := range storm.AnalyseAll(series, windows) {
		found := result.Storm{
			Amplification:        result.Number(float64(o.Deliveries) / float64(max(1, o.Offered))),
			BaselinePerSecond:    result.Number(m.BaselinePerSecond),
			PeakReturnsPerSecond: result.Number(m.PeakReturnsPerSecond),
			SmoothedPerSecond:    result.Number(m.SmoothedPerSecond),
			Synchronisation:      result.Number(m.Synchronisation),
			DebtMax:              result.Number(float64(m.DebtMax)),
			AreaMessages:         result.Number(m.AreaMessages),
			Outcome:              string(m.Outcome),
		}

		if m.HasRecovered() {
			found.RecoverySeconds = result.Seconds(m.Recovery)
		}

		// If the load ended before the recovery, the analysis may estimate how long that would have taken under further
		// load. A production load does not end, so that estimate is the prediction.
		if m.Estimate > 0 {
			found.RecoverySeconds = result.Seconds(m.Estimate)
			found.Outcome = result.StormRecovered
		}

		if i == 0 || secondsToRecover(&found) > secondsToRecover(&worst) {
			worst = found
		}
	}

	return worst
}

// secondsToRecover returns the recovery time after a storm, which is infinite if there was no recovery.
func secondsToRecover(s *result.Storm) float64 {
	if s.RecoverySeconds == nil {
		return math.Inf(1)
	}
	return *s.RecoverySeconds
}

// seriesOf converts an outcome to the bins and samples of a real run.
func seriesOf(o *sim.Result) storm.Series {
	length := time.Duration(len(o.Steps)) * o.Step
	out := storm.Series{
		Width:    o.Bin,
		Arrivals: o.Arrived,
		Returns:  o.Returned,
		Goodput:  make([]int, int(length/time.Second)+1), // one count per second
		Samples:  make([]storm.Sample, 0, len(o.Steps)),
	}

	for i := range o.Steps {
		step := &o.Steps[i]
		stepStart := time.Duration(i) * o.Step
		out.Goodput[stepStart/time.Second] += int(step.Applied)
		out.Samples = append(out.Samples, storm.Sample{At: step.At, Age: step.Age, Debt: int(step.Waiting), Queued: int(step.Ready + step.Unacked)})
	}
	return out
}
