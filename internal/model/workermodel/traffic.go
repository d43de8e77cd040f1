package workermodel

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file chooses what is simulated of a peak or of recorded traffic. Its times are in seconds.

// TrafficVaries reports whether the request has a peak or recorded traffic. A Request.Day is planned for its Rate.
func TrafficVaries(req *model.Scenario) bool { return req.Peak > 0 || req.Traffic != nil }

// neededRate returns the rate that all queues together must sustain at MaxUtilisation, and the capacity below which they
// do not keep up. In varying traffic, an age objective allows a backlog, so both follow from the lowest capacity that
// clears the largest backlog within that age.
func neededRate(req *model.Scenario, w *model.Workload) (rate, capacity float64) {
	age := req.LongestAllowedAge()
	switch {
	case !TrafficVaries(req):
		return req.Rate, req.Rate
	case age == 0:
		return w.PeakRate, w.PeakRate
	}

	highest := w.PeakRate * time.Minute.Seconds() // handles the busiest minute in one second
	capacity, _ = model.SearchCapacity(w.RateAfter, highest, func(capacity float64) (bool, error) {
		return w.Traffic.BacklogAt(capacity).Largest <= age*capacity, nil // so the search returns no error
	})

	// A backlog may use the workers fully, so multiply by the MaxUtilisation that workersFor divides by.
	return max(w.RateAfter, model.MaxUtilisation*capacity), capacity
}

// HighestRate returns the rate of all queues in the busiest minute.
func (m *Model) HighestRate() float64 {
	if TrafficVaries(&m.Scenario) {
		return m.Workload.PeakRate
	}
	return m.Scenario.Rate
}

// Capacity returns the messages per second that the workers of all queues can handle.
func (m *Model) Capacity() float64 {
	return m.TotalQueues() * m.AttemptCapacity() / m.AttemptRate(1)
}

// PaddedTraffic is varying traffic at some capacity, followed by enough normal load to drain its backlog.
type PaddedTraffic struct {
	model.Traffic

	Workload *model.Workload
	capacity float64 // messages per second, over all queues
	Outage   float64 // length of the outage; 0 if there is none
	retries  float64 // for how long retries return after the outage
}

// NewPaddedTraffic pads a workload for workers with a capacity, in messages per second.
func NewPaddedTraffic(req *model.Scenario, w *model.Workload, p *profile.Profile, capacity float64) PaddedTraffic {
	t := PaddedTraffic{Workload: w, capacity: capacity, Outage: req.Outage.Seconds()}
	t.retries = min(p.Topology.LongestDelay().Seconds(), model.LoadAfterFactor*t.Outage)
	// The outage may begin as the traffic ends. The padding must outlast it, its retries and its backlog.
	untilDrained := t.Outage + t.retries + w.DrainSeconds(capacity, t.Outage)
	padding := untilDrained + max(w.SpareSeconds(), model.ExtraLoadTime.Seconds())
	t.Traffic = w.Traffic.Then(w.RateAfter, min(padding, maxLoadDuration.Seconds()))
	return t
}

// HardestMoments returns the start times at which the outage may do the most harm. Without an outage, it returns a
// moment at which the largest backlog builds up or, if there is no backlog, a moment within the peak.
func (t *PaddedTraffic) HardestMoments() []float64 {
	if t.Outage > 0 {
		hasShortBursts := t.ShortestStep() < time.Minute.Seconds()
		const hasRetries = true
		return slices.Compact(t.OutageStarts(t.capacity, t.Outage, t.Workload.LatestOutageStart, hasShortBursts, hasRetries))
	}
	backlog := t.BacklogAt(t.capacity)
	if backlog.LargestAt == 0 { // no backlog: locate the peak with a capacity just below it
		backlog = t.BacklogAt(model.MaxUtilisation * t.Workload.PeakRate)
	}
	return []float64{(backlog.Since + backlog.LargestAt) / 2}
}

// PeriodAround returns the period of the backlog at a moment, widened to at least minLength.
func (t *PaddedTraffic) PeriodAround(moment, minLength float64) (from, to float64) {
	from, to = t.BacklogAround(t.capacity, moment, t.Outage)
	to += t.retries
	const minMarginShare = 0.05
	margin := max(minMarginShare*(to-from), (minLength-(to-from))/2)
	from -= margin
	to += margin

	// What one end of the traffic cuts off the period is added at its other end.
	latestStart := t.End() - minLength
	from = max(0, min(from, latestStart))
	earliestEnd := from + minLength
	return from, min(t.End(), max(to, earliestEnd))
}

// simulate returns the forecast for the model's settings, from up to the given number of runs, each with a budget of
// events. In varying traffic, it first compares the hardest moments in small simulations, and then forecasts the worst
// of them.
func simulate(m *Model, events, runs float64) (*Forecast, error) {
	m = m.withoutSpare()
	if m.Scenario.Outage >= model.LongOutage && events > model.FluidEvents {
		events /= 4 // its backlog is so large that a coarser simulation is enough
	}

	switch {
	case m.HasCampaign() && m.Scenario.Outage > 0:
		return simulateOutageInCampaign(m, simulator{coarse: true}, events, runs)
	case SimulatesWholeBacklog(m):
		return simulator{coarse: true, duringBacklog: true}.repeat(m.Profile, m.Calibration, events, runs)
	case TrafficVaries(&m.Scenario):
		return simulateTraffic(m, events, runs)
	case m.Scenario.Outage > 0 || m.Scenario.Backlog > 0:
		return simulator{coarse: isFluid(m) || isOverloaded(m)}.repeat(m.Profile, m.Calibration, events, runs)
	case isOverloaded(m): // its percentiles mean nothing, and its backlog would fill the memory
		return simulator{coarse: true}.repeat(m.Profile, m.Calibration, events, runs)
	default:
		maxDelay, buildUp := steadyState(m)
		warmup := min(buildUp, m.Profile.Load.Duration/steadyStateFactor)
		return simulator{maxDelay: maxDelay, warmup: warmup}.repeat(m.Profile, m.Calibration, events, runs)
	}
}

func simulateTraffic(m *Model, events, runs float64) (*Forecast, error) {
	traffic := NewPaddedTraffic(&m.Scenario, m.Workload, m.Profile, m.Capacity())
	moments := traffic.HardestMoments()
	worst := moments[0]
	if len(moments) > 1 {
		all, err := model.Map(moments, func(moment float64) (*Forecast, error) {
			return simulateAround(m, &traffic, moment, min(events, model.SearchEvents)/float64(len(moments)), 1)
		})
		if err != nil {
			return nil, err
		}
		worst = moments[slices.Index(all, slices.MaxFunc(all, m.compareSeverity))]
	}

	f, err := simulateAround(m, &traffic, worst, events, runs)
	if err != nil || (events <= model.FluidEvents && m.Scenario.Within == 0) {
		return f, err
	}

	// The formulas may overrate the workers. The load must then go on for longer, or the backlog would seem not to drain.
	const reserve = 0.98
	if rate := reserve * m.TotalQueues() * finalThroughput(f); rate > m.Workload.RateAfter && rate < traffic.capacity {
		traffic = NewPaddedTraffic(&m.Scenario, m.Workload, m.Profile, rate)
		return simulateAround(m, &traffic, worst, events, runs)
	}
	return f, nil
}

// finalThroughput returns the messages per second in the last tenth of the load if a backlog lasts until its end, and otherwise 0.
func finalThroughput(f *Forecast) float64 {
	end := f.LoadEnd()
	from := end - end/10
	if LevelsAt(f.FirstRun, from).Ready == 0 || LevelsAt(f.FirstRun, end).Ready == 0 {
		return 0
	}
	return result.OrZero(perSecond(f.FirstRun, from, end, func(s *sim.Step) int64 { return s.Applied }))
}

func (m *Model) compareSeverity(a, b *Forecast) int {
	return cmp.Or(
		cmp.Compare(countMisses(m, a), countMisses(m, b)),
		cmp.Compare(model.Exhausted(a.Result), model.Exhausted(b.Result)),
		cmp.Compare(a.Result.OldestAge.Unsettled.Max, b.Result.OldestAge.Unsettled.Max))
}

// simulateAround simulates the backlog at a moment, and as much of the traffic around it as the events allow.
func simulateAround(m *Model, t *PaddedTraffic, moment, events, runs float64) (*Forecast, error) {
	affordableSeconds := events / model.EventsPerMessage / (m.HighestRate() / m.TotalQueues())
	from, to := t.PeriodAround(moment, max(model.ExtraLoadTime.Seconds(), math.Floor(affordableSeconds)))
	p := *m.Profile
	p.Load.Warmup = 0
	p.Load.Duration = model.Seconds(to - from)
	if t.Outage > 0 {
		p.Faults = WithWorkerFault(&m.Scenario, OutageFault(&m.Scenario))
		p.Faults[0].From = model.Seconds(moment - from)
	}
	return simulator{coarse: true, traffic: t.Cut(from, to).Times(1 / m.TotalQueues()), start: from}.repeat(&p, m.Calibration, events, runs)
}

func countMisses(m *Model, f *Forecast) int {
	_, misses := missesBySimulation(m, f)
	return len(misses)
}

// isFluid reports whether a scenario is about a backlog and its age, for which one message may stand for many. That spoils
// the percentiles, but not the size of a storm.
func isFluid(m *Model) bool {
	needsPercentiles := slices.ContainsFunc(m.Scenario.SLOs, func(slo profile.Threshold) bool { return NeedsFullLength(slo) && slo.Path != model.StormPath })
	return TrafficVaries(&m.Scenario) || (m.Scenario.Outage > 0 && !needsPercentiles)
}

// NeedsFullLength reports whether a shortened run cannot judge an objective, such as a percentile of the sojourn.
func NeedsFullLength(slo profile.Threshold) bool {
	return !model.GrowsWithOutage(slo.Path) && !isScaleInvariant(slo.Path)
}

// isScaleInvariant reports whether a metric has the same value in a shortened run as at full length.
func isScaleInvariant(path string) bool {
	return strings.HasPrefix(path, "rates.") || strings.HasPrefix(path, "latency_seconds.confirm.") || path == "retry_storm.outcome"
}
