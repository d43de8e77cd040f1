package builtin

import (
	"cmp"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
)

// This file chooses what is simulated of a peak or of recorded traffic. Its times are in seconds.

// trafficVaries reports whether the request has a peak or recorded traffic. A Request.Day is planned for its Rate.
func trafficVaries(req *plan.Request) bool { return req.Peak > 0 || req.Traffic != nil }

// neededRate returns the rate that all queues together must sustain at MaxUtilisation, and the capacity below which they
// do not keep up. In varying traffic, an age objective allows a backlog, so both follow from the lowest capacity that
// clears the largest backlog within that age.
func neededRate(req *plan.Request, w *plan.Workload) (rate, capacity float64) {
	age := req.LongestAllowedAge()
	switch {
	case !trafficVaries(req):
		return req.Rate, req.Rate
	case age == 0:
		return w.PeakRate, w.PeakRate
	}

	highest := w.PeakRate * time.Minute.Seconds() // handles the busiest minute in one second
	capacity, _ = plan.SearchCapacity(w.RateAfter, highest, func(capacity float64) (bool, error) {
		return w.Traffic.BacklogAt(capacity).Largest <= age*capacity, nil // so the search returns no error
	})

	// A backlog may use the workers fully, so multiply by the MaxUtilisation that workersFor divides by.
	return max(w.RateAfter, plan.MaxUtilisation*capacity), capacity
}

// highestRate returns the rate of all queues in the busiest minute.
func (m *model) highestRate() float64 {
	if trafficVaries(&m.req) {
		return m.workload.PeakRate
	}
	return m.req.Rate
}

// capacity returns the messages per second that the workers of all queues can handle.
func (m *model) capacity() float64 {
	return m.totalQueues() * m.attemptCapacity() / m.attemptRate(1)
}

// paddedTraffic is varying traffic at some capacity, followed by enough normal load to drain its backlog.
type paddedTraffic struct {
	plan.Traffic

	workload *plan.Workload
	capacity float64 // messages per second, over all queues
	outage   float64 // length of the outage; 0 if there is none
	retries  float64 // for how long retries return after the outage
}

func newPaddedTraffic(req *plan.Request, w *plan.Workload, p *profile.Profile, capacity float64) paddedTraffic {
	t := paddedTraffic{workload: w, capacity: capacity, outage: req.Outage.Seconds()}
	t.retries = min(p.Topology.LongestDelay().Seconds(), plan.LoadAfterFactor*t.outage)
	// The outage may begin as the traffic ends. The padding must outlast it, its retries and its backlog.
	untilDrained := t.outage + t.retries + w.DrainSeconds(capacity, t.outage)
	padding := untilDrained + max(w.SpareSeconds(), plan.ExtraLoadTime.Seconds())
	t.Traffic = w.Traffic.Then(w.RateAfter, min(padding, maxLoadDuration.Seconds()))
	return t
}

// hardestMoments returns the start times at which the outage may do the most harm. Without an outage, it returns a
// moment at which the largest backlog builds up or, if there is no backlog, a moment within the peak.
func (t *paddedTraffic) hardestMoments() []float64 {
	if t.outage > 0 {
		hasShortBursts := t.ShortestStep() < time.Minute.Seconds()
		const hasRetries = true
		return slices.Compact(t.OutageStarts(t.capacity, t.outage, t.workload.LatestOutageStart, hasShortBursts, hasRetries))
	}
	backlog := t.BacklogAt(t.capacity)
	if backlog.LargestAt == 0 { // no backlog: locate the peak with a capacity just below it
		backlog = t.BacklogAt(plan.MaxUtilisation * t.workload.PeakRate)
	}
	return []float64{(backlog.Since + backlog.LargestAt) / 2}
}

// periodAround returns the period of the backlog at a moment, widened to at least minLength.
func (t *paddedTraffic) periodAround(moment, minLength float64) (from, to float64) {
	from, to = t.BacklogAround(t.capacity, moment, t.outage)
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
func (m *model) simulate(events, runs float64) (*Forecast, error) {
	if m.req.Outage >= plan.LongOutage {
		events /= 4 // its backlog is so large that a coarser simulation is enough
	}

	// In a coarse simulation, a message may stand for a batch. That spoils the percentiles, but not the size of a storm.
	needsPercentiles := slices.ContainsFunc(m.req.SLOs, func(slo profile.Threshold) bool { return needsFullLength(slo) && slo.Path != plan.StormPath })
	switch {
	case m.hasCampaign() && m.req.Outage > 0:
		return simulateOutageInCampaign(m, simulator{coarse: true}, events, runs)
	case m.simulatesWholeBacklog():
		return simulator{coarse: true, duringBacklog: true}.repeat(m.profile, m.calibration, events, runs)
	case trafficVaries(&m.req):
		return simulateTraffic(m, events, runs)
	case m.req.Outage > 0 || m.req.Backlog > 0:
		return simulator{coarse: m.req.Outage > 0 && !needsPercentiles}.repeat(m.profile, m.calibration, events, runs)
	default:
		maxDelay, buildUp := m.steadyState()
		warmup := min(buildUp, m.profile.Load.Duration/steadyStateFactor)
		return simulator{maxDelay: maxDelay, warmup: warmup}.repeat(m.profile, m.calibration, events, runs)
	}
}

func simulateTraffic(m *model, events, runs float64) (*Forecast, error) {
	traffic := newPaddedTraffic(&m.req, m.workload, m.profile, m.capacity())
	moments := traffic.hardestMoments()
	worst := moments[0]
	if len(moments) > 1 {
		var all []*Forecast
		for _, moment := range moments {
			f, err := m.simulateAround(&traffic, moment, min(events, plan.SearchEvents)/float64(len(moments)), 1)
			if err != nil {
				return nil, err
			}
			all = append(all, f)
		}
		worst = moments[slices.Index(all, slices.MaxFunc(all, m.compareSeverity))]
	}

	return m.simulateAround(&traffic, worst, events, runs)
}

func (m *model) compareSeverity(a, b *Forecast) int {
	return cmp.Or(
		cmp.Compare(len(missesBySimulation(m, a)), len(missesBySimulation(m, b))),
		cmp.Compare(plan.Exhausted(a.Result), plan.Exhausted(b.Result)),
		cmp.Compare(a.Result.OldestAge.Unsettled.Max, b.Result.OldestAge.Unsettled.Max))
}

// simulateAround simulates the backlog at a moment, and as much of the traffic around it as the events allow.
func (m *model) simulateAround(t *paddedTraffic, moment, events, runs float64) (*Forecast, error) {
	affordableSeconds := events / plan.EventsPerMessage / (m.highestRate() / m.totalQueues())
	from, to := t.periodAround(moment, max(plan.ExtraLoadTime.Seconds(), math.Floor(affordableSeconds)))
	p := *m.profile
	p.Load.Warmup = 0
	p.Load.Duration = seconds(to - from)
	if t.outage > 0 {
		p.Faults = []profile.Fault{outageFault(&m.req)}
		p.Faults[0].From = seconds(moment - from)
	}
	return simulator{coarse: true, traffic: t.Cut(from, to).Times(1 / m.totalQueues()), start: from}.repeat(&p, m.calibration, events, runs)
}
