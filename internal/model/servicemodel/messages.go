package servicemodel

import (
	"cmp"
	"math"
	"slices"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/result"
	"spillway/workers/service"
)

// maxSimulatedPrefetch is the largest prefetch count of AMQP 0-9-1, which has 16 bits.
const maxSimulatedPrefetch = 1<<16 - 1

// simulateMessages simulates an outage at a constant rate. All instances are one worker, which has
// as many handlers as their capacity needs.
//
// With a capacity of C messages per second, and T seconds for the shortest successful attempt,
// H = C·T handlers are busy (Little's law). H is rounded, so a simulated success takes H/C seconds,
// which keeps the capacity at C. The difference H/C - T counts as time outside the handler, such as
// the ack, and is added to a failed attempt too.
func simulateMessages(m *Model, s Episode) (p Prediction, err error) {
	measured := &m.Attempts
	outage := sim.Outage{From: model.Seconds(s.Outage.From), For: model.Seconds(s.Outage.For)}
	handlers := int(math.Round(s.Capacity * measured.SuccessTime.Seconds()))
	handlers = min(max(1, handlers), maxSimulatedPrefetch)
	prefetch := cmp.Or(m.totalPrefetch(s.Instances), maxSimulatedPrefetch)
	prefetch = min(max(handlers, prefetch), maxSimulatedPrefetch)
	successTime := model.Seconds(float64(handlers) / s.Capacity)
	overhead := successTime - measured.SuccessTime
	// The overhead is negative if H was rounded down. Half the measured time is a chosen floor.
	failureTime := max(measured.failureTime+overhead, measured.failureTime/2, model.MinCallTime)

	// Simulating every event could take hours. So the simulator gets only a share of the messages and handlers, which
	// fits a budget of events. The estimate lets every message of the outage fail as often as the first.
	failuresPerMessage := min(s.Retries.Attempts, s.Retries.FailuresIn(outage.For))
	failedAttempts := s.Peak * s.Outage.For * float64(failuresPerMessage)
	estimatedEvents := model.EventsPerMessage * (s.Traffic.Messages() + failedAttempts)

	// A slice keeps at least one real handler. A coarse run may go further, at the price of the short latencies.
	run := sim.RunSlice
	eventBudget := model.SearchEvents
	if outage.For >= model.LongOutage {
		run = sim.RunCoarse
		eventBudget /= 8 // a chosen factor; all attempts take equally long, so fewer messages lose little
	}
	if s.IsBrief {
		eventBudget = model.FluidEvents
	}
	realPerSimulated := estimatedEvents / eventBudget

	longestDelay := slices.Max(append([]time.Duration{0}, s.Retries.Delays...))
	// The number of samples is bounded, also if a retry delay far outlasts the load.
	shortestStep := max(s.Traffic.Span(), longestDelay/2) / model.MaxSteps
	simulated, err := run(sim.Config{
		Seed:              s.Seed + 1,
		Load:              s.Traffic,
		Arrivals:          s.Arrivals,
		Workers:           1,
		Concurrency:       handlers,
		Prefetch:          prefetch,
		AckBatch:          1,
		Database:          sim.Constant(successTime),
		FailedAttempt:     sim.Constant(failureTime),
		Fail:              service.Shares{Transient: s.FailShare},
		Outages:           []sim.Outage{outage},
		Budget:            s.Retries.AsBudget(),
		ReturnsAtDelivery: true,
		DrainTimeout:      model.DrainTimeoutFor(longestDelay),
		Step:              max(model.Seconds(s.Step), shortestStep),
		Bin:               time.Second,
	}, realPerSimulated)
	if err != nil {
		return p, err
	}

	samples := slices.DeleteFunc(simulated.Steps, isUnsampled)
	var ageByChance, parkedByChance float64

	// The simulation shows only typical luck, so calculate the worst case.
	if s.WorstCase {
		ageByChance, parkedByChance = outcomeByChance(s, samples)
	}

	p.BundleSize = 1
	p.retrying = simulated.MostWaiting
	p.measureQueue(samples)
	p.Parked = result.Number(max(float64(simulated.TotalParked()), parkedByChance))
	p.OldestAgeMaxSeconds = result.Number(max(sim.OldestAge(samples).Seconds(), ageByChance))
	p.PeakReturnsPerSecond = result.Number(float64(slices.Max(append(simulated.Returned, 0))) / simulated.Bin.Seconds())

	// The outage has drained once the oldest message is one that arrived after its end.
	end := outage.From + outage.For
	if i := slices.IndexFunc(samples, func(x sim.Step) bool { return x.At-x.Age > end }); i >= 0 {
		p.DrainSeconds = result.Seconds(samples[i].At - end)
	}
	return p, nil
}
