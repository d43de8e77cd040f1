package userservice

import (
	"cmp"
	"math"
	"slices"

	"spillway/loadgen/arrival"
)

// Range has the predictions for a scenario in the usual, the best and the worst case.
type Range struct{ Median, Least, Greatest Prediction }

// seedsPerRange is the number of simulations that show what chance does.
const seedsPerRange = 9

// PredictRange predicts a scenario as it is, at its good end and at its bad end. If each message is
// simulated, the range also covers other seeds.
func PredictRange(m *Model, s Scenario) (Range, error) {
	scenarios := []Scenario{s}
	goodEnd := s.withSpeed(1 + m.curve.noise)
	if m.followsEachMessage(s) {
		scenarios = slices.Repeat(scenarios, seedsPerRange)
		for i := range scenarios {
			scenarios[i].Seed += uint64(i)
		}
		goodEnd.Capacity = max(goodEnd.Capacity, m.bestCapacity(s.Instances))
	}

	all, err := predictAll(m, scenarios...)
	if err != nil {
		return Range{}, err
	}

	r := Range{figuresAtRank(all, len(all)/2), figuresAtRank(all, 0), figuresAtRank(all, len(all)-1)}
	if usual := r.Median.PeakReturnsPerSecond; usual != nil && s.Arrivals == arrival.Poisson {
		r.Greatest.PeakReturnsPerSecond = new(max(*r.Greatest.PeakReturnsPerSecond, worstCasePeak(*usual)))
	}
	err = r.widenTo(m, goodEnd, m.atBadEnd(s))
	return r, err
}

// worstCasePeak converts the usual peak of retries per second to that of about the worst of 100 outages, which a few
// seeds are unlikely to include. The highest of many Poisson counts has a Gumbel distribution, whose scale grows with
// the square root of the count: a usual peak of 400 becomes 425.
func worstCasePeak(usual float64) float64 {
	const deviations = 1.25
	return math.Round(usual + deviations*math.Sqrt(usual))
}

// atBadEnd returns a scenario with the lowest capacity that the runs allow, in its worst case.
func (m *Model) atBadEnd(s Scenario) Scenario { return m.worstCaseOf(s.withSpeed(1 - m.curve.noise)) }

// worstCaseOf returns the worst case of a scenario. It has the highest failure share that the
// runs allow, and counts rare sequences of failures. For a service with retry delays, the outage is
// also slightly longer, so that a retry that is due just as it ends fails too.
func (m *Model) worstCaseOf(s Scenario) Scenario {
	if s.Outage.For > 0 && m.outage.behaviour == returnsAfterDelays {
		s.Outage.For += outageSlackSeconds
	}
	s.FailShare = min(1, s.FailShare*(1+m.attempts.failShareError))
	s.WorstCase = true
	return s
}

// predictAll returns a prediction for each scenario. After an error the slice still has its full
// length, with zero values for the rest.
func predictAll(m *Model, scenarios ...Scenario) (all []Prediction, err error) {
	all = make([]Prediction, len(scenarios))
	for i := 0; i < len(all) && err == nil; i++ {
		all[i], err = Predict(m, scenarios[i])
	}
	return all, err
}

// widenTo widens the range to the predictions for further scenarios.
func (r *Range) widenTo(m *Model, scenarios ...Scenario) error {
	all, err := predictAll(m, scenarios...)
	r.Least = figuresAtRank(append([]Prediction{r.Least}, all...), 0)
	r.Greatest = figuresAtRank(append([]Prediction{r.Greatest}, all...), len(all))
	return err
}

// figuresAtRank combines predictions figure by figure: it sorts the values of each figure, and
// takes the one at index rank. Rank 0 therefore gives the minima. A null, such as a drain that
// never ends, sorts last. It keeps a limit that any of them reaches, and the other fields of the first.
func figuresAtRank(all []Prediction, rank int) Prediction {
	out := all[0]
	for i := range all {
		out.unsimulatedLimit = cmp.Or(out.unsimulatedLimit, all[i].unsimulatedLimit)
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
	return append(p.Fields(), &p.queueWait, &p.queueLength, &p.finalUtilisation)
}
