package userservice

import (
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/result"
)

// Scenario is a load, with at most one outage, and the instances that handle it. Its times are in
// seconds from the start of the load.
type Scenario struct {
	Traffic  plan.Traffic // a constant rate has one step
	Peak     float64      // rate of the busiest minute
	Until    float64      // end of the traffic in question; the rest only lets a backlog drain
	Arrivals string       // arrival.Poisson adds the waits that random arrivals cause
	// AgeMargin is added to each wait, for bursts that are shorter than the steps of Traffic.
	AgeMargin float64
	Backlog   int64 // messages that wait at the start, for a constant rate without an outage
	Outage    Outage
	FailShare float64 // share of the attempts that fail outside the outage
	WorstCase bool    // count chance failures and slow messages as in the worst of 100 such scenarios

	Instances int
	Capacity  float64 // messages per second that they handle together
	Retries   plan.Retries
	Scaler    *plan.Scaler // if not nil, it varies the instances up to Instances

	Seed uint64
	Step float64 // seconds between two samples of the queue
	// DrainedShare ends the drain time of varying traffic once the oldest age is down to this share
	// of its peak. With 0, the drain lasts until no message waits.
	DrainedShare float64
}

// Outage is a period in which every attempt fails or blocks. The zero value is no outage.
type Outage struct{ From, For float64 }

func (o Outage) end() float64 { return o.From + o.For }

// newScenario returns a scenario without an outage, in which n instances handle the traffic at
// their measured speed.
func (m *Model) newScenario(n int, traffic plan.Traffic, arrivals string) Scenario {
	return Scenario{
		Traffic:   traffic,
		Peak:      traffic.Mean(),
		Until:     traffic.End(),
		Arrivals:  arrivals,
		FailShare: m.attempts.failShare,
		Instances: n,
		Capacity:  m.curve.capacityOf(n),
		Retries:   m.outage.retries,
		Step:      plan.SamplingInterval.Seconds(),
	}
}

// scenarioOfRun returns the scenario that reproduces a run with a steady load and one outage (see
// outageOf). retries must be in production time, and are scaled as in the run.
func (m *Model) scenarioOfRun(r plan.Run, retries plan.Retries) Scenario {
	load := &r.Profile.Load
	fault := &r.Result.Faults[0]
	scale, _ := r.Result.TimeScale()
	s := m.newScenario(r.Profile.Service.Count, plan.ConstantTraffic(load.Rate, load.Warmup+load.Duration), load.Arrivals)
	s.Outage = Outage{From: (load.Warmup + r.Profile.Faults[0].From).Seconds(), For: fault.EndSeconds - fault.StartSeconds}
	s.Retries = retries.ScaledBy(scale)
	return s
}

// Prediction is the outcome of a scenario. A null figure is not predicted for it.
type Prediction struct {
	plan.Figures

	Scenario Scenario

	finalUtilisation       *float64 // utilisation at the final rate of the traffic
	limits                 queueLimits
	queueWait, queueLength *float64                // the longest wait in the work queue, and its most messages
	retrying               map[time.Duration]int64 // by retry delay, the peak number of simulated messages waiting in it
	unsimulatedLimit       string                  // see findUnsimulatedLimit

	bundleSize float64 // messages that each simulated one stands for

	// These come from simulateBundles.
	samples  []sim.Step
	replicas []int // number of instances in each period of Scenario.Scaler
}

// Predict returns the outcome of a scenario. The same arguments give the same prediction.
func Predict(m *Model, s Scenario) (p Prediction, err error) {
	switch {
	case s.Traffic.IsConstant() && s.Outage.For == 0:
		p = calculateSteadyState(s)
	case m.followsEachMessage(s):
		p, err = simulateMessages(m, s)
	default:
		p, err = simulateBundles(m, s)
	}

	p.Scenario = s
	p.Utilisation = result.Number(s.Peak / s.Capacity)
	p.finalUtilisation = result.Number(s.Traffic.FinalRate() / s.Capacity)
	p.limits = m.queues.limits

	if m.outage.behaviour == returnsAfterDelays {
		p.unsimulatedLimit = m.queues.findUnsimulatedLimit(&p)
	}

	givesUp := s.Retries.Attempts < plan.MaxAttempts || m.retries.current.Attempts > 0
	if m.attempts.failShareKnown && givesUp && s.Retries.Attempts > 0 {
		p.ParkedPerDay = result.Number(plan.ParkedIn(plan.Day, s.Traffic.FinalRate(), s.FailShare, s.Retries.Attempts))
	}
	return p, err
}

// fallsBehind reports whether the instances do not keep up even with the load after the peak.
func (p *Prediction) fallsBehind() bool { return result.OrZero(p.finalUtilisation) >= 1 }

// measureQueue sets queueWait and queueLength from the samples of a simulation.
func (p *Prediction) measureQueue(samples []sim.Step) {
	var wait, length float64
	for _, sample := range samples {
		wait = max(wait, sample.WorkAge.Seconds())
		length = max(length, float64(sample.Ready)*p.bundleSize)
	}
	p.queueWait = &wait
	p.queueLength = &length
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
		p.queueWait = result.Number(float64(s.Backlog) / s.Capacity)
		p.queueLength = result.Number(float64(s.Backlog))
	}
	return p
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
