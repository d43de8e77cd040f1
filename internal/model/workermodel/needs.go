package workermodel

import (
	"math"

	"spillway/internal/model"
	"spillway/internal/profile"
)

// This file calculates how many workers a scenario needs at least, and how many may help.

// WorkersForLoad returns the workers that an item needs for its rate and its backlogs, with the spare ones.
func WorkersForLoad(m *Model, i int) int {
	item := m.OfQueue(i)
	rate := item.Profile.Load.Rate
	workers := max(WorkersFor(item, rate), workersForCampaign(item))
	if m.Scenario.Within > 0 && m.Scenario.Backlog > 0 {
		draining := ShareOfQueue(m.Profile, i) * float64(m.Scenario.Backlog) / m.TotalQueues() / m.Scenario.Within.Seconds()
		// A drain may use the workers fully, so multiply by the MaxUtilisation that workersFor divides by.
		workers = max(workers, WorkersFor(item, model.MaxUtilisation*(rate+draining)))
	}
	return workers + m.Scenario.Spare*QueueCount(m.Profile, i)
}

// WorkersFor returns the number of workers that the rate of an item needs at MaxUtilisation, if any can take any message.
func WorkersFor(m *Model, rate float64) int {
	perWorker := m.WorkerBound().Rate / effectiveWorkers(m.withoutSpare())
	sound := m.AttemptRate(rate) / (model.MaxUtilisation * perWorker)
	lost := float64(m.Scenario.WorkerFault.Workers) * (1 - speedOfHitWorker(m))
	return max(1, int(math.Ceil(min(sound+lost, math.MaxInt32))))
}

// WorkersFactor returns how far the search goes, as a multiple of the workers that the load alone needs. A peak, slow
// calls or a short drain can raise the usual factor.
func WorkersFactor(m *Model) int {
	const usualFactor = 16
	const spare = 2
	factor := 1.0
	if TrafficVaries(&m.Scenario) {
		factor = m.HighestRate() / m.TotalQueues() / m.Profile.Load.Rate
	}

	secondsToDrain := m.Scenario.LongestAllowedAge() - m.Scenario.Outage.Seconds()
	switch {
	case !OutageFailsEveryCall(m): // calls that take ten times as long need ten times the handlers
		factor *= max(1, CallSecondsInOutage(m)/m.HandlerSeconds())
	case secondsToDrain > 0: // an age limit of 11 minutes leaves 1 minute for the messages of a 10-minute outage
		factor *= max(1, m.Scenario.Outage.Seconds()/max(1, secondsToDrain))
	}

	// The rate alone needs few workers if their batches are full, but a short latency leaves no time to fill them.
	return max(usualFactor, int(spare*factor)) * int(MessagesPerCall(m.Profile))
}

// TotalWorkersFor is workersFor, summed over the items of topology.queues.
func TotalWorkersFor(m *Model, rate float64) (sum int) {
	for i, q := range m.ByQueue() {
		sum += max(QueueCount(m.Profile, i), WorkersFor(q, ShareOfQueue(m.Profile, i)*rate))
	}
	return sum
}

// workersForCampaign returns the fewest workers with which each campaign can meet its objective.
func workersForCampaign(m *Model) (workers int) {
	for _, c := range m.Profile.Load.Classes {
		limit := DrainObjective(&m.Scenario, c.Name)
		if limit == 0 || c.Backlog == 0 {
			continue
		}

		if outageStops(m, c.Name) && limit > m.Scenario.Outage.Seconds() {
			limit -= m.Scenario.Outage.Seconds()
		}

		alone := m.Clone()
		alone.Profile.Load.Classes = []profile.Class{c}

		// A drain may use the workers fully, so multiply by the MaxUtilisation that workersFor divides by.
		workers = max(workers, WorkersFor(alone, model.MaxUtilisation*float64(c.Backlog)/limit))
	}

	return workers
}
