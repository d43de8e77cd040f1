package userservice

import (
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/result"
	"spillway/loadgen/arrival"
)

// simulatedAttempts returns roughly how many attempts simulateBatches should simulate: a few for
// each sample, or the maximum if the traffic has short bursts.
func simulatedAttempts(s Scenario) float64 {
	const fewest, most, perSample = 20_000, 150_000, 3
	if s.hasShortBursts() {
		return most
	}
	return max(fewest, min(most, perSample*s.Traffic.End()/s.Step))
}

// simulateBatches simulates any scenario at a cost that does not depend on its size. One handler
// does the work of all instances, and each simulated message stands for a batch of real ones. The
// effects of chance failures and random arrivals are then added by formula.
func simulateBatches(m *Model, s Scenario) (p Prediction, err error) {
	outage := sim.Outage{
		From:   seconds(s.Outage.From),
		For:    seconds(s.Outage.For + m.outage.resumeSeconds),
		Blocks: s.Retries.Attempts == 0, // see keepsOrder
	}
	failCost := m.attempts.failCost()
	// Choose the batch size from an estimate of the real attempts, including the failed ones of the outage.
	attempts := s.Traffic.Messages()
	retriesInOutage := s.Outage.For > 0 && !outage.Blocks
	if retriesInOutage {
		failures := s.Traffic.Between(s.Outage.From, s.Outage.end()) * s.Outage.For * float64(min(s.Retries.Attempts, s.Retries.FailuresIn(outage.For)))
		attempts += min(failures, s.Capacity*s.Outage.For/failCost)
	}
	p.batchSize = attempts / simulatedAttempts(s)
	batchSeconds := p.batchSize / s.Capacity
	config := sim.Config{
		Seed:          s.Seed + 1,
		Load:          s.Traffic.Times(1 / p.batchSize),
		Arrivals:      arrival.Constant,
		Workers:       1,
		Concurrency:   1,
		Prefetch:      1,
		AckBatch:      1,
		Database:      sim.Constant(max(1, seconds(batchSeconds))),
		FailedAttempt: sim.Constant(max(1, seconds(batchSeconds*failCost))),
		Budget:        s.Retries.AsBudget(),
		DrainTimeout:  plan.DrainTimeout,
		Step:          seconds(s.Step),
	}
	if s.Outage.For > 0 {
		config.Outages = []sim.Outage{outage}
	}
	scaler := &autoscaler{rule: s.Scaler, outage: s.Outage}
	if s.Scaler != nil {
		config.Speed = func(now time.Duration, queued int) float64 {
			return m.curve.capacityOf(scaler.readyInstances(now.Seconds(), float64(queued)*p.batchSize)) / m.curve.capacityOf(s.Instances)
		}
	}
	simulated, err := sim.Run(config)
	if err != nil {
		return p, err
	}
	p.samples = slices.DeleteFunc(simulated.Steps, isUnsampled)
	p.replicas = scaler.replicas
	p.retrying = simulated.MostWaiting
	p.measureQueue(p.samples)
	ageByChance, parkedByChance := outcomeByChance(s, p.samples)
	age := max(sim.OldestAge(p.samples).Seconds(), ageByChance)
	// An age up to the time of one batch is an artefact of batching: no real message waited.
	if age <= batchSeconds {
		age = 0
	}
	backlog := p.largestBacklog()
	if s.hasShortBursts() { // the samples may miss a burst, and the batches may blur it
		calculated := s.Traffic.BacklogAt(s.Capacity)
		*p.queueWait = max(*p.queueWait, burstWait(s, calculated, outage))
		*p.queueLength = max(*p.queueLength, calculated.Largest)
		age = max(age, simulated.LongestSojourn.Seconds()-batchSeconds, *p.queueWait)
		backlog = max(backlog, calculated.Largest)
	}
	age += m.attempts.latency + waitBySlowMessages(m, s, backlog)
	randomWait := waitByRandomArrivals(m, s)
	*p.queueWait += randomWait + s.AgeMargin
	*p.queueLength += randomWait * s.Capacity
	p.OldestAgeMaxSeconds = result.Number(age + randomWait + s.AgeMargin)
	p.BacklogMessages = result.Number(math.Round(backlog))
	if s.Outage.For > 0 {
		// Without a backlog, the oldest age stays below the time of this many batches.
		const idleBatches = 3
		p.DrainSeconds = drainTime(p.samples, s.Outage.end(), max(idleBatches*batchSeconds, s.DrainedShare*age))
	}
	if retriesInOutage {
		p.Parked = result.Number(math.Round(float64(simulated.TotalParked())*p.batchSize) + parkedByChance)
	}
	return p, nil
}

func isUnsampled(step sim.Step) bool { return step.At == 0 }

// burstWait returns the seconds that the last message of the largest backlog waits. That includes
// the outage, if it begins while this message is waiting.
func burstWait(s Scenario, b plan.Backlog, outage sim.Outage) float64 {
	wait := b.Largest / s.Capacity
	if s.Outage.From >= b.LargestAt && s.Outage.From <= b.LargestAt+wait {
		wait += outage.For.Seconds()
	}
	return wait
}

// backlogAt returns the messages that wait at a sample.
func (p *Prediction) backlogAt(sample sim.Step) float64 {
	return float64(sample.Ready+sample.Waiting) * p.batchSize
}

func (p *Prediction) largestBacklog() (backlog float64) {
	for _, sample := range p.samples {
		backlog = max(backlog, p.backlogAt(sample))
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
