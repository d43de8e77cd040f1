package userservice

import (
	"cmp"
	"slices"

	"spillway/internal/analysis/plan"
)

// workload is the traffic of a request.
type workload struct {
	*plan.Workload

	req *plan.Request
}

// Bounds of the samples of a scenario.
const (
	// A scenario is sampled this many times within the age objective or, without one, within the outage.
	samplesPerObjective = 500
	maxSampleSeconds    = 5      // longest interval, so that each plan.ScalerPeriod has several samples
	maxSamples          = 50_000 // limits the memory, and overrides the other two
)

// maxScenarioLength is below arrival.MaxSpan. It cuts short the normal load after a backlog that drains in months, or never.
const maxScenarioLength = 100 * plan.Day

// usualScenarios returns one scenario for each of the worst moments of an outage, or a single one
// without an outage. The traffic is followed by enough normal load to drain the backlog. The
// scenarios have the given capacity, and leave Instances at 0.
func (w *workload) usualScenarios(m *Model, capacity, outage float64) []Scenario {
	drain := w.DrainSeconds(capacity, outage+m.outage.resumeSeconds)
	if delays := m.outage.retries.Delays; outage > 0 && len(delays) > 0 {
		drain += 2 * slices.Max(delays).Seconds()
	}

	loadAfter := min(outage+drain+w.SpareSeconds(), maxScenarioLength.Seconds()-w.Traffic.End())
	s := m.newScenario(0, w.Traffic.Then(w.RateAfter, loadAfter), w.Arrivals)
	s.Capacity = capacity
	s.Peak = w.PeakRate
	s.Until = w.LatestOutageStart
	s.Outage.For = outage

	if recorded := w.req.Traffic; recorded != nil && !recorded.Averaged {
		s.AgeMargin = 1 // arrivals are counted per second, and those of a second may all come at its start
	}
	s.Step = max(s.Traffic.End()/maxSamples, min(maxSampleSeconds, cmp.Or(w.req.AgeObjective(), outage)/samplesPerObjective))
	return atWorstMoments(s, capacity)
}

// bestCaseScenarios returns the usual scenarios without their AgeMargin. A plan is missed only if even these scenarios
// miss an objective.
func (w *workload) bestCaseScenarios(m *Model, capacity, outage float64) []Scenario {
	all := w.usualScenarios(m, capacity, outage)
	for i := range all {
		all[i].AgeMargin = 0
	}
	return all
}

// worstCaseScenarios returns the usual scenarios in their worst case.
func (w *workload) worstCaseScenarios(m *Model, capacity, outage float64) []Scenario {
	all := w.usualScenarios(m, capacity, outage)
	for i := range all {
		all[i] = m.worstCaseOf(all[i])
	}
	return all
}

// plentyCapacity returns a capacity beyond which more is of no use.
func (w *workload) plentyCapacity() float64 {
	const timesThePeak = 100
	return timesThePeak * max(w.PeakRate, 1)
}

// predictor returns the predictor for the workload's worst case, with the outage at the worst moment.
func (w *workload) predictor(m *Model) worstCasePredictor {
	return func(n int, speed, outage float64) (Prediction, error) {
		return predictWorst(m, w.req, w.worstCaseScenarios(m, speed*m.curve.capacityOf(n), outage))
	}
}

// atWorstMoments returns a copy of the scenario for each start time at which its outage may do the
// most harm, given the capacity.
func atWorstMoments(s Scenario, capacity float64) (all []Scenario) {
	if s.Outage.For == 0 {
		return []Scenario{s}
	}
	for _, from := range s.Traffic.OutageStarts(capacity, s.Outage.For, s.Until, s.hasShortBursts(), len(s.Retries.Delays) > 0) {
		s.Outage.From = from
		all = append(all, s)
	}
	return all
}
