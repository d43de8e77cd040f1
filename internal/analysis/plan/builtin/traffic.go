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

// varies reports whether the workers are planned for varying traffic. With Request.Day, they are planned for Rate.
func varies(req *plan.Request) bool { return req.Peak > 0 || req.Traffic != nil }

// neededRate returns the rate that all queues must sustain. In varying traffic, that is below the peak if an
// objective allows a backlog.
func neededRate(req *plan.Request, w *plan.Workload) float64 {
	age := req.AgeObjective()
	switch {
	case !varies(req):
		return req.Rate
	case age == 0:
		return w.PeakRate
	}
	capacity, _ := plan.SearchCapacity(w.RateAfter, w.PeakRate*time.Minute.Seconds(), func(capacity float64) (bool, error) { // no error is returned
		return w.Traffic.BacklogAt(capacity).Largest <= age*capacity, nil
	})
	return max(w.RateAfter, plan.MaxUtilisation*capacity)
}

// highestRate returns the rate of all queues in the busiest minute.
func (m *model) highestRate() float64 {
	if varies(&m.req) {
		return m.workload.PeakRate
	}
	return m.req.Rate
}

// capacity returns the messages per second that the workers of all queues can handle.
func (m *model) capacity() float64 {
	return m.totalQueues() * m.attemptCapacity() / m.attemptRate(1)
}

// course is varying traffic at some capacity, followed by enough normal load to drain its backlog.
type course struct {
	plan.Traffic

	workload *plan.Workload
	capacity float64
	outage   float64
	retries  float64 // for how long retries return after the outage
}

func newCourse(req *plan.Request, w *plan.Workload, p *profile.Profile, capacity float64) course {
	c := course{workload: w, capacity: capacity, outage: req.Outage.Seconds()}
	c.retries = min(p.Topology.LongestDelay().Seconds(), plan.LoadAfterFactor*c.outage)
	after := c.outage + c.retries + w.DrainSeconds(capacity, c.outage) + max(w.LatestOutageStart/8, plan.ExtraLoadTime.Seconds())
	c.Traffic = w.Traffic.Then(w.RateAfter, min(after, maxLoadDuration.Seconds()))
	return c
}

// hardestMoments returns the worst starts of the outage. Without one, it returns a moment within the largest backlog, or
// else within the peak.
func (c *course) hardestMoments() []float64 {
	if c.outage > 0 {
		hasShortBursts := c.ShortestStep() < time.Minute.Seconds()
		return slices.Compact(c.OutageStarts(c.capacity, c.outage, c.workload.LatestOutageStart, hasShortBursts, true))
	}
	backlog := c.BacklogAt(c.capacity)
	if backlog.LargestAt == 0 {
		backlog = c.BacklogAt(plan.MaxUtilisation * c.workload.PeakRate)
	}
	return []float64{(backlog.Since + backlog.LargestAt) / 2}
}

// periodAround returns the period of the backlog at a moment, widened to at least minLength.
func (c *course) periodAround(moment, minLength float64) (from, to float64) {
	from, to = c.BacklogAround(c.capacity, moment, c.outage)
	to += c.retries
	const minMarginShare = 0.05
	margin := max(minMarginShare*(to-from), (minLength-(to-from))/2)
	from = max(0, min(from-margin, c.End()-minLength))
	return from, min(c.End(), max(to+margin, from+minLength))
}

// simulate returns the forecast for the model's settings: in varying traffic, that of the hardest
// moment. Of long traffic, it simulates as much around each moment as the events allow.
func (m *model) simulate(events, runs float64) (*Forecast, error) {
	if m.req.Outage >= plan.LongOutage {
		events /= 4
	}
	needsPercentiles := slices.ContainsFunc(m.req.SLOs, func(slo profile.Threshold) bool { return needsFullLength(slo) && slo.Path != plan.StormPath })
	if !varies(&m.req) {
		return simulator{coarse: m.req.Outage > 0 && !needsPercentiles}.repeat(m.profile, m.calibration, events, runs)
	}
	c := newCourse(&m.req, m.workload, m.profile, m.capacity())
	moments := c.hardestMoments()
	worst := moments[0]
	if len(moments) > 1 {
		var all []*Forecast
		for _, moment := range moments {
			f, err := m.simulateAround(&c, moment, min(events, plan.SearchEvents)/float64(len(moments)), 1)
			if err != nil {
				return nil, err
			}
			all = append(all, f)
		}
		worst = moments[slices.Index(all, slices.MaxFunc(all, m.compareSeverity))]
	}
	return m.simulateAround(&c, worst, events, runs)
}

func (m *model) compareSeverity(a, b *Forecast) int {
	return cmp.Or(
		cmp.Compare(len(m.findMisses(a)), len(m.findMisses(b))),
		cmp.Compare(plan.Exhausted(a.Result), plan.Exhausted(b.Result)),
		cmp.Compare(a.Result.OldestAge.Unsettled.Max, b.Result.OldestAge.Unsettled.Max))
}

func (m *model) simulateAround(c *course, moment, events, runs float64) (*Forecast, error) {
	affordable := events / plan.EventsPerMessage / (m.highestRate() / m.totalQueues())
	from, to := c.periodAround(moment, max(plan.ExtraLoadTime.Seconds(), math.Floor(affordable)))
	p := *m.profile
	p.Load.Warmup = 0
	p.Load.Duration = seconds(to - from)
	if c.outage > 0 {
		p.Faults = []profile.Fault{outageFault(&m.req)}
		p.Faults[0].From = seconds(moment - from)
	}
	return simulator{coarse: true, traffic: c.Cut(from, to).Times(1 / m.totalQueues()), start: from}.repeat(&p, m.calibration, events, runs)
}
