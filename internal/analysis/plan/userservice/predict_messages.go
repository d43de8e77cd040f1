package userservice

import (
	"cmp"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/result"
	"spillway/workers/service"
)

const maxSimulatedPrefetch = 1<<16 - 1

// simulateMessages simulates an outage at a constant rate. All instances are one worker, which has
// as many handlers as their capacity needs.
func simulateMessages(m *Model, s Scenario) (p Prediction, err error) {
	attempts := &m.attempts
	outage := sim.Outage{From: seconds(s.Outage.From), For: seconds(s.Outage.For)}
	handlers := min(maxSimulatedPrefetch, max(1, int(math.Round(s.Capacity*attempts.successTime.Seconds()))))
	prefetch := min(maxSimulatedPrefetch, max(handlers, cmp.Or(m.totalPrefetch(s.Instances), maxSimulatedPrefetch)))
	success := seconds(float64(handlers) / s.Capacity)
	overhead := success - attempts.successTime // time outside the handler, such as the ack; failures have it too
	failures := s.Peak * s.Outage.For * float64(min(s.Retries.Attempts, s.Retries.FailuresIn(outage.For)))
	run := sim.RunSlice
	events := plan.SearchEvents
	if outage.For >= plan.LongOutage {
		run = sim.RunCoarse
		events /= 8 // all attempts take equally long, so batches lose little
	}
	longestDelay := slices.Max(append([]time.Duration{0}, s.Retries.Delays...))
	simulated, err := run(sim.Config{
		Seed:              s.Seed + 1,
		Load:              s.Traffic,
		Arrivals:          s.Arrivals,
		Workers:           1,
		Concurrency:       handlers,
		Prefetch:          prefetch,
		AckBatch:          1,
		Database:          sim.Constant(success),
		FailedAttempt:     sim.Constant(max(plan.MinCallTime, attempts.failureTime/2, attempts.failureTime+overhead)),
		Fail:              service.Shares{Transient: s.FailShare},
		Outages:           []sim.Outage{outage},
		Budget:            s.Retries.AsBudget(),
		ReturnsAtDelivery: true,
		DrainTimeout:      plan.DrainTimeoutFor(longestDelay),
		Step:              max(seconds(s.Step), max(s.Traffic.Span(), longestDelay/2)/plan.MaxSteps),
		Bin:               time.Second,
	}, plan.EventsPerMessage*(s.Traffic.Messages()+failures)/events)
	if err != nil {
		return p, err
	}
	samples := slices.DeleteFunc(simulated.Steps, func(sample sim.Step) bool { return sample.At == 0 })
	var ageByChance, parkedByChance float64
	// The simulation shows only typical luck, so calculate the worst case.
	if s.WorstCase {
		ageByChance, parkedByChance = outcomeByChance(s, samples)
	}
	p.batchSize = 1
	p.retrying = simulated.MostWaiting
	p.measureQueue(samples)
	p.Parked = result.Number(max(float64(simulated.TotalParked()), parkedByChance))
	p.OldestAgeMaxSeconds = result.Number(max(sim.OldestAge(samples).Seconds(), ageByChance))
	p.PeakReturnsPerSecond = result.Number(float64(slices.Max(append(simulated.Returned, 0))) / simulated.Bin.Seconds())
	end := outage.From + outage.For
	if i := slices.IndexFunc(samples, func(x sim.Step) bool { return x.At-x.Age > end }); i >= 0 {
		p.DrainSeconds = result.Seconds(samples[i].At - end)
	}
	return p, nil
}
