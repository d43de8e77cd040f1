package servicemodel

import (
	"time"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/result"
)

// Episode is the input of one prediction: a load with at most one outage, and the instances that handle it. Its times are in
// seconds from the start of the load.
type Episode struct {
	Traffic  model.Traffic // a constant rate has one step
	Peak     float64       // rate of the busiest minute
	Until    float64       // end of the traffic in question; the rest only lets a backlog drain
	Arrivals string        // arrival.Poisson adds the waits that random arrivals cause
	// AgeMargin is added to each wait, for bursts that are shorter than the steps of Traffic.
	AgeMargin float64
	Backlog   int64 // messages that wait at the start, for a constant rate without an outage
	Outage    Outage
	FailShare float64 // share of the attempts that fail outside the outage
	WorstCase bool    // count chance failures and slow messages as in the worst of 100 such episodes

	Instances int
	Capacity  float64 // messages per second that they handle together
	Retries   model.Retries
	Scaler    *model.Scaler // if not nil, it varies the instances up to Instances

	IsBrief bool // a coarser simulation will do, as for comparing settings
	Seed    uint64
	Step    float64 // seconds between two samples of the queue
	// DrainedShare ends the drain time of varying traffic once the oldest age is down to this share
	// of its peak. With 0, the drain lasts until no message waits.
	DrainedShare float64
}

// Outage is a period in which every attempt fails or blocks. The zero value is no outage.
type Outage struct{ From, For float64 }

// End returns the second at which the outage ends.
func (o Outage) End() float64 { return o.From + o.For }

// NewEpisode returns an episode without an outage, in which n instances handle the traffic at
// their measured speed.
func (m *Model) NewEpisode(n int, traffic model.Traffic, arrivals string) Episode {
	return Episode{
		Traffic:   traffic,
		Peak:      traffic.Mean(),
		Until:     traffic.End(),
		Arrivals:  arrivals,
		FailShare: m.Attempts.FailShare,
		Instances: n,
		Capacity:  m.Curve.CapacityOf(n),
		Retries:   m.Outage.Retries,
		Step:      model.SamplingInterval.Seconds(),
	}
}

// EpisodeOfRun returns the episode that reproduces a run with a steady load and one outage (see
// outageOf). retries must be in production time, and are scaled as in the run.
func (m *Model) EpisodeOfRun(r model.Run, retries model.Retries) Episode {
	load := &r.Profile.Load
	fault := &r.Result.Faults[0]
	scale, _ := r.Result.TimeScale()
	s := m.NewEpisode(r.Profile.Service.Count, model.ConstantTraffic(load.Rate, load.Warmup+load.Duration), load.Arrivals)
	s.Outage = Outage{From: (load.Warmup + r.Profile.Faults[0].From).Seconds(), For: fault.EndSeconds - fault.StartSeconds}
	s.Retries = retries.ScaledBy(scale)
	return s
}

// Prediction is the outcome of an episode. A null figure is not predicted for it.
type Prediction struct {
	model.Figures

	Episode Episode

	FinalUtilisation       *float64 // utilisation at the final rate of the traffic
	limits                 queueLimits
	queueWait, queueLength *float64                // the longest wait in the work queue, and its most messages
	retrying               map[time.Duration]int64 // by retry delay, the peak number of simulated messages waiting in it
	UnsimulatedLimit       string                  // see findUnsimulatedLimit

	BundleSize float64 // messages that each simulated one stands for

	// These come from simulateBundles.
	Samples  []sim.Step
	Replicas []int // number of instances in each period of Scenario.Scaler
}

// Predict returns the outcome of an episode. The same arguments give the same prediction.
func Predict(m *Model, s Episode) (p Prediction, err error) {
	switch {
	case s.Traffic.IsConstant() && s.Outage.For == 0:
		p = calculateSteadyState(s)
	case m.FollowsEachMessage(s):
		p, err = simulateMessages(m, s)
	default:
		p, err = simulateBundles(m, s)
	}

	p.Episode = s
	p.Utilisation = result.Number(s.Peak / s.Capacity)
	p.FinalUtilisation = result.Number(s.Traffic.FinalRate() / s.Capacity)
	p.limits = m.Queues.Limits

	if m.Outage.Behaviour == ReturnsAfterDelays {
		p.UnsimulatedLimit = m.Queues.findUnsimulatedLimit(&p)
	}

	givesUp := s.Retries.Attempts < model.MaxAttempts || m.Retries.Current.Attempts > 0
	if m.Attempts.FailShareKnown && givesUp && s.Retries.Attempts > 0 {
		p.ParkedPerDay = result.Number(model.ParkedIn(model.Day, s.Traffic.FinalRate(), s.FailShare, s.Retries.Attempts))
	}
	return p, err
}

// fallsBehind reports whether the instances do not keep up even with the load after the peak.
func (p *Prediction) fallsBehind() bool { return result.OrZero(p.FinalUtilisation) >= 1 }

// measureQueue sets queueWait and queueLength from the samples of a simulation.
func (p *Prediction) measureQueue(samples []sim.Step) {
	var wait, length float64
	for _, sample := range samples {
		wait = max(wait, sample.WorkAge.Seconds())
		length = max(length, float64(sample.Ready)*p.BundleSize)
	}
	p.queueWait = &wait
	p.queueLength = &length
}

// FollowsEachMessage reports whether an episode is simulated message by message. That shows the
// storm of retries and what chance does to them, but it is too slow for hours of traffic.
func (m *Model) FollowsEachMessage(s Episode) bool {
	return s.Traffic.IsConstant() && s.Outage.For > 0 && m.Outage.Behaviour == ReturnsAfterDelays
}

// calculateSteadyState predicts the drain time of a backlog, which is null if it never drains.
func calculateSteadyState(s Episode) (p Prediction) {
	if s.Backlog > 0 && s.Capacity > s.Peak {
		p.DrainSeconds = result.Number(float64(s.Backlog) / (s.Capacity - s.Peak))
		p.queueWait = result.Number(float64(s.Backlog) / s.Capacity)
		p.queueLength = result.Number(float64(s.Backlog))
	}
	return p
}

// hasShortBursts reports whether the rate may rise and fall again within a few samples.
func (s Episode) hasShortBursts() bool {
	const minSamples = 10
	return s.Traffic.ShortestStep() < minSamples*s.Step
}

// WithSpeed returns the episode with instances that are faster by a factor.
func (s Episode) WithSpeed(factor float64) Episode {
	s.Capacity *= factor
	return s
}

// OutageEpisode returns an outage at the request's rate, for n instances with their current retry
// settings.
func OutageEpisode(m *Model, req *model.Scenario, n int, outage time.Duration) Episode {
	length := model.BeforeOutage + (1+model.LoadAfterFactor)*outage + model.ExtraLoadTime
	s := m.NewEpisode(n, model.ConstantTraffic(req.Rate, length), req.Arrivals)
	s.Outage = Outage{From: model.BeforeOutage.Seconds(), For: outage.Seconds()}
	s.Retries = m.Retries.CurrentWithKnownAttempts()
	return s
}

// SteadyEpisode returns the request's rate and backlog for n instances.
func SteadyEpisode(m *Model, req *model.Scenario, n int) Episode {
	s := m.NewEpisode(n, model.ConstantTraffic(req.Rate, time.Second), req.Arrivals)
	s.Backlog = req.Backlog
	return s
}

// PredictSteady predicts the steadyEpisode for n instances. speed is a factor on their measured capacity.
func PredictSteady(m *Model, req *model.Scenario, n int, speed float64) Prediction {
	p, _ := Predict(m, SteadyEpisode(m, req, n).WithSpeed(speed)) // only a simulation can fail, and this is calculated
	return p
}
