package servicemodel

import (
	"math"
	"slices"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/result"
	"spillway/loadgen/arrival"
)

// simulatedAttempts returns roughly how many attempts simulateBundles should simulate: a few for
// each sample, or the maximum if the traffic has short bursts.
func simulatedAttempts(s Episode) float64 {
	const fewest, most, perSample = 20_000, 150_000, 3
	if s.hasShortBursts() {
		return most
	}
	return max(fewest, min(most, perSample*s.Traffic.End()/s.Step))
}

// simulateBundles simulates any episode at a cost that does not depend on its size. One handler
// does the work of all instances, and each simulated message stands for a bundle of real ones. The
// effects of chance failures and random arrivals are then added by formula.
func simulateBundles(m *Model, s Episode) (p Prediction, err error) {
	p.BundleSize = realAttempts(m, s) / simulatedAttempts(s)
	config := bundleConfig(m, s, p.BundleSize)
	scaler := &autoscaler{rule: s.Scaler, outage: s.Outage}
	if s.Scaler != nil {
		config.Speed = func(now time.Duration, queued int) float64 {
			return m.Curve.CapacityOf(scaler.readyInstances(now.Seconds(), float64(queued)*p.BundleSize)) / m.Curve.CapacityOf(s.Instances)
		}
	}

	simulated, err := sim.Run(config)
	if err != nil {
		return p, err
	}

	p.Samples = slices.DeleteFunc(simulated.Steps, isUnsampled)
	p.Replicas = scaler.replicas
	p.retrying = simulated.MostWaiting
	p.measureBundles(m, s, simulated)
	return p, nil
}

// outageUntilResumed returns the outage, lengthened by the time that the service takes to resume.
func outageUntilResumed(m *Model, s Episode) sim.Outage {
	return sim.Outage{
		From:   model.Seconds(s.Outage.From),
		For:    model.Seconds(s.Outage.For + m.Outage.ResumeSeconds),
		Blocks: waitsOutOutage(s),
	}
}

// waitsOutOutage reports whether messages keep their place until the outage ends. A service that blocks or
// requeues does that, and its episode has no retry settings.
func waitsOutOutage(s Episode) bool { return s.Retries.Attempts == 0 }

func retriesInOutage(s Episode) bool { return s.Outage.For > 0 && !waitsOutOutage(s) }

// realAttempts estimates the attempts of the real service: one for each message, and those that fail in the outage.
func realAttempts(m *Model, s Episode) float64 {
	if !retriesInOutage(s) {
		return s.Traffic.Messages()
	}
	arrivedInOutage := s.Traffic.MeanRate(s.Outage.From, s.Outage.End()) * s.Outage.For
	failuresEach := min(s.Retries.Attempts, s.Retries.FailuresIn(outageUntilResumed(m, s).For))
	mostFailuresPossible := s.Capacity * s.Outage.For / m.Attempts.failCost()
	return s.Traffic.Messages() + min(arrivedInOutage*float64(failuresEach), mostFailuresPossible)
}

// bundleConfig returns a system whose one handler takes as long for a message as all instances do for a bundle.
func bundleConfig(m *Model, s Episode, bundleSize float64) sim.Config {
	bundleSeconds := bundleSize / s.Capacity
	config := sim.Config{
		Seed:          s.Seed + 1,
		Load:          s.Traffic.Times(1 / bundleSize),
		Arrivals:      arrival.Constant,
		Workers:       1,
		Concurrency:   1,
		Prefetch:      1,
		AckBatch:      1,
		Database:      sim.Constant(max(time.Nanosecond, model.Seconds(bundleSeconds))),
		FailedAttempt: sim.Constant(max(time.Nanosecond, model.Seconds(bundleSeconds*m.Attempts.failCost()))),
		Budget:        s.Retries.AsBudget(),
		DrainTimeout:  model.DrainTimeout,
		Step:          model.Seconds(s.Step),
	}

	if s.Outage.For > 0 {
		config.Outages = []sim.Outage{outageUntilResumed(m, s)}
	}
	return config
}

// measureBundles derives the figures of real messages from simulated bundles. The oldest age is the sum of:
//   - the longest wait behind a backlog, or in retries;
//   - the time to handle the message, and its wait behind slow ones;
//   - the wait that random arrivals cause, and the episode's margin.
func (p *Prediction) measureBundles(m *Model, s Episode, simulated *sim.Result) {
	bundleSeconds := p.BundleSize / s.Capacity
	p.measureQueue(p.Samples) // sets queueWait and queueLength
	ageByChance, parkedByChance := outcomeByChance(s, p.Samples)
	age := max(sim.OldestAge(p.Samples).Seconds(), ageByChance)

	// An age up to the time of one bundle is an artefact of bundling: no real message waited.
	if age <= bundleSeconds {
		age = 0
	}

	backlog := p.largestBacklog()
	if s.hasShortBursts() { // the samples may miss a burst, and the bundles may blur it
		calculated := s.Traffic.BacklogAt(s.Capacity)
		*p.queueWait = max(*p.queueWait, burstWait(s, calculated, outageUntilResumed(m, s)))
		*p.queueLength = max(*p.queueLength, calculated.Largest)
		age = max(age, simulated.LongestSojourn.Seconds()-bundleSeconds, *p.queueWait)
		backlog = max(backlog, calculated.Largest)
	}

	age += m.Attempts.Latency + waitBySlowMessages(m, s, backlog)
	randomWait := waitByRandomArrivals(m, s)
	*p.queueWait += randomWait + s.AgeMargin
	*p.queueLength += randomWait * s.Capacity
	p.OldestAgeMaxSeconds = result.Number(age + randomWait + s.AgeMargin)
	p.BacklogMessages = result.Number(math.Round(backlog))

	if s.Outage.For > 0 {
		// Without a backlog, the oldest age stays below the time of this many bundles.
		const idleBundles = 3
		p.DrainSeconds = drainTime(p.Samples, s.Outage.End(), max(idleBundles*bundleSeconds, s.DrainedShare*age))
	} else {
		p.DrainSeconds = model.DrainOfLongestQueue(p.Samples)
	}

	if retriesInOutage(s) {
		p.Parked = result.Number(math.Round(float64(simulated.TotalParked())*p.BundleSize) + parkedByChance)
	}
}

func isUnsampled(step sim.Step) bool { return step.At == 0 }

// burstWait returns the seconds that the last message of the largest backlog waits. That includes
// the outage, if it begins while this message is waiting.
func burstWait(s Episode, b model.Backlog, outage sim.Outage) float64 {
	wait := b.Largest / s.Capacity
	if s.Outage.From >= b.LargestAt && s.Outage.From <= b.LargestAt+wait {
		wait += outage.For.Seconds()
	}
	return wait
}

// BacklogAt returns the messages that wait at a sample.
func (p *Prediction) BacklogAt(sample sim.Step) float64 {
	return float64(sample.Ready+sample.Waiting) * p.BundleSize
}

func (p *Prediction) largestBacklog() (backlog float64) {
	for _, sample := range p.Samples {
		backlog = max(backlog, p.BacklogAt(sample))
	}
	return backlog
}

// drainTime returns the seconds from a time until no message is older than maxAge, or nil if that
// never happens.
func drainTime(samples []sim.Step, from, maxAge float64) *float64 {
	i := slices.IndexFunc(samples, func(s sim.Step) bool { return s.At.Seconds() >= from && s.Age.Seconds() <= maxAge })
	if i < 0 {
		return nil
	}
	return result.Number(samples[i].At.Seconds() - from)
}
