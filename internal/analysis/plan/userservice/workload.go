package userservice

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/loadgen/arrival"
)

// workload is the traffic of a request.
type workload struct {
	req                  *plan.Request
	description          string
	traffic              plan.Traffic
	arrivals             string
	latestOutageStart    float64 // second up to which an outage may begin
	rateAfter            float64 // the rate that follows the traffic
	lowestRate, peakRate float64 // rates of the quietest and the busiest minute
}

func workloadOf(req *plan.Request) *workload {
	w := &workload{req: req, arrivals: req.Arrivals}
	switch {
	case req.Traffic != nil:
		w.traffic = *req.Traffic
		if !req.Traffic.Averaged { // recorded arrivals have their own bursts
			w.arrivals = arrival.Constant
		}
	case req.Day != nil: // two days, since a backlog may last beyond midnight
		for _, level := range slices.Concat(req.Day, req.Day) {
			w.traffic.Add(level*req.Rate, plan.Day.Seconds()/float64(len(req.Day)))
		}
	case req.Peak == 0:
		w.traffic = plan.ConstantTraffic(req.Rate, time.Minute)
	default:
		w.traffic.Add(req.Rate, max(time.Minute, req.PeakFor/8).Seconds())
		w.traffic.Add(req.Peak, req.PeakFor.Seconds())
	}
	w.latestOutageStart = w.traffic.End()
	w.rateAfter = w.traffic.Mean()
	w.lowestRate, w.peakRate = w.traffic.Extremes()
	switch {
	case req.Traffic != nil:
		w.description = fmt.Sprintf("recorded traffic of %s with up to %s", recordingLength(w.latestOutageStart), format.Rate(w.peakRate))
	case req.Day != nil:
		w.latestOutageStart = plan.Day.Seconds()
		w.description = "a day of up to " + format.Rate(w.peakRate)
	case req.Peak == 0:
		w.description = "a load of " + format.Rate(req.Rate)
	default:
		w.rateAfter = req.Rate
		w.peakRate = req.Peak
		w.description = fmt.Sprintf("a peak of %s for %s", format.Rate(req.Peak), plan.RoundText(req.PeakFor.Seconds()))
	}
	return w
}

// recordingLength formats seconds in the largest unit of which they are at least ten.
func recordingLength(s float64) string {
	for _, unit := range []float64{time.Hour.Seconds(), time.Minute.Seconds()} {
		if s >= 10*unit {
			return plan.RoundText(math.Round(s/unit) * unit)
		}
	}
	return plan.RoundText(s)
}

// Bounds of the samples of a scenario.
const (
	samplesPerObjective = 500
	maxSampleSeconds    = 5      // scalerPeriod needs several
	maxSamples          = 50_000 // each costs memory
)

// usualScenarios returns one scenario for each of the worst moments of an outage, or a single one
// without an outage. The traffic is followed by enough normal load to drain the backlog. The
// scenarios have the given capacity, and leave Instances at 0.
func (w *workload) usualScenarios(m *Model, capacity, outage float64) []Scenario {
	const minSpareShare = 0.01 // with less, the drain is too long to simulate
	spare := max(capacity-w.rateAfter, minSpareShare*w.rateAfter)
	drain := (w.traffic.BacklogAt(capacity).AtEnd + (outage+m.outage.resumeSeconds)*w.peakRate) / spare
	if delays := m.outage.retries.Delays; outage > 0 && len(delays) > 0 {
		drain += 2 * slices.Max(delays).Seconds()
	}
	s := m.newScenario(0, w.traffic.Then(w.rateAfter, outage+drain+w.latestOutageStart/8), w.arrivals)
	s.Capacity = capacity
	s.Peak = w.peakRate
	s.Until = w.latestOutageStart
	s.Outage.For = outage
	s.Step = max(s.Traffic.End()/maxSamples, min(maxSampleSeconds, cmp.Or(ageObjective(w.req), outage)/samplesPerObjective))
	return atWorstMoments(s, capacity)
}

// unluckyScenarios returns the scenarios with bad luck.
func (w *workload) unluckyScenarios(m *Model, capacity, outage float64) []Scenario {
	all := w.usualScenarios(m, capacity, outage)
	for i := range all {
		all[i] = m.withBadLuck(all[i])
	}
	return all
}

// atWorstMoments returns a copy of the scenario for each start time at which its outage may do the
// most harm, given the capacity.
func atWorstMoments(s Scenario, capacity float64) (all []Scenario) {
	if s.Outage.For == 0 {
		return []Scenario{s}
	}
	moments := s.Traffic.WorstMoments(capacity, s.Outage.For, s.Until)
	backlog := s.Traffic.BacklogAt(capacity)
	// WorstMoments is too coarse for short bursts
	if s.hasShortBursts() {
		moments = append(moments, min(s.Until, backlog.LargestAt))
	}
	// A message may wait in the backlog, fail in the outage, and then wait in the backlog again.
	if len(s.Retries.Delays) > 0 && backlog.Largest > 0 {
		const parts = 4
		for i := 1.0; i <= parts; i++ {
			moments = append(moments, max(0, backlog.Since+(backlog.LargestAt-backlog.Since)*i/parts-s.Outage.For/2))
		}
		moments = append(moments, backlog.LargestAt, backlog.LargestAt+backlog.Largest/capacity/2)
	}
	for _, from := range moments {
		s.Outage.From = from
		all = append(all, s)
	}
	return all
}
