package servicemodel

import (
	"cmp"
	"math"
	"slices"

	"spillway/internal/model"
	"spillway/loadgen/arrival"
)

// Range has the predictions for an episode in the usual, the best and the worst case.
type Range struct{ Median, Least, Greatest Prediction }

// seedsPerRange is the number of simulations that show what chance does.
const seedsPerRange = 9

// PredictRange predicts an episode as it is, at its good end and at its pessimistic end. If each message is
// simulated, the range also covers other seeds.
func PredictRange(m *Model, s Episode) (Range, error) {
	episodes := []Episode{s}
	goodEnd := s.WithSpeed(1 + m.Curve.Noise)
	if m.FollowsEachMessage(s) {
		episodes = slices.Repeat(episodes, seedsPerRange)
		for i := range episodes {
			episodes[i].Seed += uint64(i)
		}
		goodEnd.Capacity = max(goodEnd.Capacity, m.BestCapacity(s.Instances))
	}

	all, err := PredictAll(m, episodes...)
	if err != nil {
		return Range{}, err
	}

	r := Range{FiguresAtRank(all, len(all)/2), FiguresAtRank(all, 0), FiguresAtRank(all, len(all)-1)}
	if usual := r.Median.PeakReturnsPerSecond; usual != nil {
		r.Greatest.PeakReturnsPerSecond = new(max(*r.Greatest.PeakReturnsPerSecond, m.worstCasePeak(s, *usual)))
	}
	err = r.widenTo(m, goodEnd, m.atBadEnd(s))
	return r, err
}

// worstCasePeak converts the usual peak of retries per second to that of about the worst of 100 outages, which a few
// seeds are unlikely to include. The highest of many Poisson counts has a Gumbel distribution, whose scale grows with
// the square root of the count: a usual peak of 400 becomes 425.
//
// The simulated handlers all take the same time. Real ones vary, so busy instances take their retries in bursts.
func (m *Model) worstCasePeak(s Episode, usual float64) float64 {
	const deviations = 1.25
	dispersion := m.Curve.timeVariance * min(1, usual/s.Capacity) // the variance of the count, divided by the count
	if s.Arrivals == arrival.Poisson {
		dispersion++
	}
	return usual + math.Round(deviations*math.Sqrt(usual*dispersion))
}

// atBadEnd returns an episode with the lowest capacity that the runs allow, in its worst case.
func (m *Model) atBadEnd(s Episode) Episode { return m.WorstCaseOf(s.WithSpeed(1 - m.Curve.Noise)) }

// WorstCaseOf returns the worst case of an episode. It has the highest failure share that the
// runs allow, and counts rare sequences of failures. For a service with retry delays, the outage is
// also slightly longer, so that a retry that is due just as it ends fails too.
func (m *Model) WorstCaseOf(s Episode) Episode {
	if s.Outage.For > 0 && m.Outage.Behaviour == ReturnsAfterDelays {
		s.Outage.For += OutageSlackSeconds
	}
	s.FailShare = min(1, s.FailShare*(1+m.Attempts.failShareError))
	s.WorstCase = true
	return s
}

// PredictAll returns a prediction for each episode. After an error the slice still has its full length.
func PredictAll(m *Model, episodes ...Episode) ([]Prediction, error) {
	return model.Map(episodes, func(e Episode) (Prediction, error) { return Predict(m, e) })
}

// widenTo widens the range to the predictions for further episodes.
func (r *Range) widenTo(m *Model, episodes ...Episode) error {
	all, err := PredictAll(m, episodes...)
	r.Least = FiguresAtRank(append([]Prediction{r.Least}, all...), 0)
	r.Greatest = FiguresAtRank(append([]Prediction{r.Greatest}, all...), len(all))
	return err
}

// FiguresAtRank combines predictions figure by figure: it sorts the values of each figure, and
// takes the one at index rank. Rank 0 therefore gives the minima. A null, such as a drain that
// never ends, sorts last. It keeps a limit that any of them reaches, and the other fields of the first.
func FiguresAtRank(all []Prediction, rank int) Prediction {
	out := all[0]
	for i := range all {
		out.UnsimulatedLimit = cmp.Or(out.UnsimulatedLimit, all[i].UnsimulatedLimit)
	}

	never := new(math.Inf(1))
	for field, target := range out.judgedFields() {
		values := make([]*float64, len(all))
		for i := range all {
			values[i] = *all[i].judgedFields()[field]
		}
		slices.SortFunc(values, func(a, b *float64) int { return cmp.Compare(*cmp.Or(a, never), *cmp.Or(b, never)) })
		*target = values[rank]
	}
	return out
}

// judgedFields returns the address of each figure by which a prediction is judged.
func (p *Prediction) judgedFields() []**float64 {
	return append(p.Fields(), &p.queueWait, &p.queueLength, &p.FinalUtilisation)
}

// PredictBadEnd estimates the pessimistic end of PredictRange by one simulation.
func PredictBadEnd(m *Model, e Episode) (Prediction, error) {
	p, err := Predict(m, m.atBadEnd(e))
	if usual := p.PeakReturnsPerSecond; usual != nil {
		p.PeakReturnsPerSecond = new(m.worstCasePeak(e, *usual))
	}
	return p, err
}
