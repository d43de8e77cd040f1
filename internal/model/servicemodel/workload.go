package servicemodel

import (
	"cmp"
	"slices"

	"spillway/internal/model"
)

// Workload is the traffic of a request.
type Workload struct {
	*model.Workload

	Scenario *model.Scenario
}

// Bounds of the samples of an episode.
const (
	// An episode is sampled this many times within the age objective or, without one, within the outage.
	samplesPerObjective = 500
	maxSampleSeconds    = 5      // longest interval, so that each model.ScalerPeriod has several samples
	maxSamples          = 50_000 // limits the memory, and overrides the other two
)

// maxScenarioLength is below arrival.MaxSpan. It cuts short the normal load after a backlog that drains in months, or never.
const maxScenarioLength = 100 * model.Day

// UsualEpisodes returns one episode for each of the worst moments of an outage, or a single one
// without an outage. The traffic is followed by enough normal load to drain the backlog. The
// episodes have the given capacity, and leave Instances at 0.
func (w *Workload) UsualEpisodes(m *Model, capacity, outage float64) []Episode {
	drain := w.DrainSeconds(capacity, outage+m.Outage.ResumeSeconds)
	if delays := m.Outage.Retries.Delays; outage > 0 && len(delays) > 0 {
		drain += 2 * slices.Max(delays).Seconds()
	}

	loadAfter := min(outage+drain+w.SpareSeconds(), maxScenarioLength.Seconds()-w.Traffic.End())
	s := m.NewEpisode(0, w.Traffic.Then(w.RateAfter, loadAfter), w.Arrivals)
	s.Capacity = capacity
	s.Peak = w.PeakRate
	s.Until = w.LatestOutageStart
	s.Outage.For = outage

	if recorded := w.Scenario.Traffic; recorded != nil && !recorded.Averaged {
		s.AgeMargin = 1 // arrivals are counted per second, and those of a second may all come at its start
	}
	s.Step = max(s.Traffic.End()/maxSamples, min(maxSampleSeconds, cmp.Or(w.Scenario.AgeObjective(), outage)/samplesPerObjective))
	return AtWorstMoments(s, capacity)
}

// bestCaseEpisodes returns the usual episodes without their AgeMargin. A plan is missed only if even these episodes
// miss an objective.
func (w *Workload) bestCaseEpisodes(m *Model, capacity, outage float64) []Episode {
	all := w.UsualEpisodes(m, capacity, outage)
	for i := range all {
		all[i].AgeMargin = 0
	}
	return all
}

// WorstCaseEpisodes returns the usual episodes in their worst case.
func (w *Workload) WorstCaseEpisodes(m *Model, capacity, outage float64) []Episode {
	all := w.UsualEpisodes(m, capacity, outage)
	for i := range all {
		all[i] = m.WorstCaseOf(all[i])
	}
	return all
}

// PlentyCapacity returns a capacity beyond which more is of no use.
func (w *Workload) PlentyCapacity() float64 {
	const timesThePeak = 100
	return timesThePeak * max(w.PeakRate, 1)
}

// AtWorstMoments returns a copy of the episode for each start time at which its outage may do the
// most harm, given the capacity.
func AtWorstMoments(s Episode, capacity float64) (all []Episode) {
	if s.Outage.For == 0 {
		return []Episode{s}
	}
	for _, from := range s.Traffic.OutageStarts(capacity, s.Outage.For, s.Until, s.hasShortBursts(), len(s.Retries.Delays) > 0) {
		s.Outage.From = from
		all = append(all, s)
	}
	return all
}

// WorkloadOf returns the traffic of a scenario.
func WorkloadOf(s *model.Scenario) *Workload { return &Workload{model.WorkloadOf(s), s} }

// ConstantDay returns the workload of a request for a constant rate, as if it had --day 1.
func ConstantDay(req *model.Scenario) *Workload {
	day := WithoutStormObjective(req)
	day.Day = []float64{1}
	return WorkloadOf(day)
}

// PredictFleet returns the predicted range for n instances. The worst moment for the outage depends
// on their speed, so it is found again for each end of the range.
func PredictFleet(m *Model, w *Workload, n int, outage float64) (Range, error) {
	capacity := m.Curve.CapacityOf(n)
	usual, err := PredictWorst(m, w.Scenario, w.UsualEpisodes(m, capacity, outage))
	if err != nil {
		return Range{}, err
	}

	goodEnd, err := PredictWorst(m, w.Scenario, w.bestCaseEpisodes(m, (1+m.Curve.Noise)*capacity, outage))
	if err != nil {
		return Range{}, err
	}

	usual.Episode.Instances = n
	// The first rank has the minimum of each figure, and the last rank its maximum.
	predicted := Range{Median: usual, Least: FiguresAtRank([]Prediction{usual, goodEnd}, 0)}
	badEnd, err := PredictAll(m, w.WorstCaseEpisodes(m, (1-m.Curve.Noise)*capacity, outage)...)
	predicted.Greatest = FiguresAtRank(append([]Prediction{usual}, badEnd...), len(badEnd))
	return predicted, err
}

// JudgeCapacity judges a workload at a capacity, with its outage at the worst moments.
func JudgeCapacity(m *Model, w *Workload, capacity float64, c model.Case) (*model.Verdict, error) {
	episodes := w.bestCaseEpisodes
	if c == model.Pessimistic {
		episodes = w.WorstCaseEpisodes
	}
	return firstMiss(m, w.Scenario, episodes(m, capacity, w.Scenario.Outage.Seconds()))
}
