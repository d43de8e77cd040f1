package userservice

import (
	"cmp"
	"math"
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/result"
)

// Scenario is a load, with at most one outage, and the instances that handle it. Its times are in
// seconds from the start of the load.
type Scenario struct {
	Traffic   plan.Traffic // a constant rate has one step
	Peak      float64      // rate of the busiest minute
	Until     float64      // end of the traffic in question; the rest only lets a backlog drain
	Arrivals  string       // arrival.Poisson adds the waits that random arrivals cause
	Backlog   int64        // messages that wait at the start, for a constant rate without an outage
	Outage    Outage
	FailShare float64 // of the attempts outside the outage

	Instances int
	Capacity  float64 // messages per second that they handle together
	Retries   Retries
	Scaler    *plan.Scaler // if not nil, it varies the instances up to Instances

	Seed uint64
	Step float64 // between two samples of the queue
	// DrainedShare ends the drain time of varying traffic once the oldest age is down to this share
	// of its peak. With 0, the drain lasts until no message waits.
	DrainedShare float64
}

// Outage is a period in which every attempt fails or blocks. The zero value is no outage.
type Outage struct{ From, For float64 }

func (o Outage) end() float64 { return o.From + o.For }

// scenario returns the scenario in which n instances, as they were measured, handle some traffic.
func (m *Model) scenario(n int, traffic plan.Traffic, arrivals string) Scenario {
	return Scenario{
		Traffic: traffic, Peak: traffic.Mean(), Until: traffic.End(), Arrivals: arrivals, FailShare: m.attempts.failShare,
		Instances: n, Capacity: m.curve.capacity(n), Retries: m.outage.retries, Step: plan.SamplingInterval.Seconds(),
	}
}

// scenarioOfRun returns the scenario of a run for which outageOf is not "". retries are in
// production time.
func (m *Model) scenarioOfRun(r plan.Run, retries Retries) Scenario {
	load := &r.Profile.Load
	fault := &r.Result.Faults[0]
	scale, _ := r.Result.TimeScale()
	s := m.scenario(r.Profile.Service.Count, plan.ConstantTraffic(load.Rate, load.Warmup+load.Duration), load.Arrivals)
	s.Outage = Outage{From: (load.Warmup + r.Profile.Faults[0].From).Seconds(), For: fault.EndSeconds - fault.StartSeconds}
	s.Retries = retries.scaled(scale)
	return s
}

// Prediction is the outcome of a scenario. A null figure is not predicted for it.
type Prediction struct {
	plan.Figures

	Scenario Scenario

	// These come from simulateBatches.
	samples   []sim.Step
	batchSize float64 // messages that each simulated one stands for
	replicas  []int   // in each period of Scenario.Scaler
}

// Predict returns the outcome of a scenario. The same arguments give the same prediction.
func Predict(m *Model, s Scenario) (p Prediction, err error) {
	switch {
	case s.Traffic.IsConstant() && s.Outage.For == 0:
		p = calculateSteadyState(s)
	case m.followsEachMessage(s):
		p, err = simulateMessages(m, s)
	default:
		p, err = simulateBatches(m, s)
	}
	p.Scenario = s
	p.Utilisation = result.Number(s.Peak / s.Capacity)
	if m.attempts.failShareKnown && m.retries.current.Attempts > 0 && s.Retries.Attempts > 0 {
		p.ParkedPerDay = result.Number(plan.ParkedIn(plan.Day, s.Traffic.FinalRate(), s.FailShare, s.Retries.Attempts))
	}
	return p, err
}

// followsEachMessage reports whether a scenario is simulated message by message. That shows the
// storm of retries and what chance does to them, but it is too slow for hours of traffic.
func (m *Model) followsEachMessage(s Scenario) bool {
	return s.Traffic.IsConstant() && s.Outage.For > 0 && m.outage.behaviour == returnsAfterDelays
}

// calculateSteadyState predicts the drain time of a backlog, which is null if it never drains.
func calculateSteadyState(s Scenario) (p Prediction) {
	if s.Backlog > 0 && s.Capacity > s.Peak {
		p.DrainSeconds = result.Number(float64(s.Backlog) / (s.Capacity - s.Peak))
	}
	return p
}

// Range has the predictions for a scenario in the usual, the best and the worst case.
type Range struct{ Median, Least, Greatest Prediction }

const (
	// seedsPerRange is the number of simulations that show what chance does.
	seedsPerRange = 9
	// capacityNoise is how much the capacity of a service differs between two quiet runs. Near full
	// utilization, that moves a drain time a lot.
	capacityNoise = 0.04
)

// PredictRange predicts a scenario several times. If each message is simulated, the range covers
// chance and the highest capacity that the service may have. Otherwise it covers capacityNoise.
func PredictRange(m *Model, s Scenario) (Range, error) {
	if !m.followsEachMessage(s) {
		all, err := predictAll(m, s, s.withSpeed(1+capacityNoise), s.withSpeed(1-capacityNoise))
		return Range{all[0], all[1], all[2]}, err
	}
	scenarios := slices.Repeat([]Scenario{s}, seedsPerRange)
	for i := range scenarios {
		scenarios[i].Seed += uint64(i)
	}
	all, err := predictAll(m, scenarios...)
	r := Range{atRank(all, seedsPerRange/2), atRank(all, 0), atRank(all, seedsPerRange-1)}
	if best := m.bestCapacity(s.Instances); err == nil && best > s.Capacity {
		s.Capacity = best
		err = r.cover(m, s)
	}
	return r, err
}

// hasShortBursts reports whether the rate may rise and fall again within a few samples.
func (s Scenario) hasShortBursts() bool {
	const minSamples = 10
	return s.Traffic.ShortestStep() < minSamples*s.Step
}

// withSpeed returns the scenario with instances that are faster by a factor.
func (s Scenario) withSpeed(factor float64) Scenario {
	s.Capacity *= factor
	return s
}

// predictAll returns a prediction for each scenario, even with an error.
func predictAll(m *Model, scenarios ...Scenario) (all []Prediction, err error) {
	all = make([]Prediction, len(scenarios))
	for i := 0; i < len(all) && err == nil; i++ {
		all[i], err = Predict(m, scenarios[i])
	}
	return all, err
}

// cover widens the range to the predictions for further scenarios.
func (r *Range) cover(m *Model, scenarios ...Scenario) error {
	all, err := predictAll(m, scenarios...)
	r.Least = atRank(append([]Prediction{r.Least}, all...), 0)
	r.Greatest = atRank(append([]Prediction{r.Greatest}, all...), len(all))
	return err
}

// atRank sorts each figure over the predictions, and takes the one at a rank. A null, such as a
// drain that never ends, sorts last. The scenario is that of the first prediction.
func atRank(all []Prediction, rank int) Prediction {
	out := Prediction{Scenario: all[0].Scenario}
	never := new(math.Inf(1))
	for field, into := range out.Fields() {
		values := make([]*float64, len(all))
		for i := range all {
			values[i] = *all[i].Fields()[field]
		}
		slices.SortFunc(values, func(a, b *float64) int { return cmp.Compare(*cmp.Or(a, never), *cmp.Or(b, never)) })
		*into = values[rank]
	}
	return out
}
