package workermodel

import (
	"slices"
	"time"

	"spillway/internal/broker/topology"
	"spillway/internal/model"
	"spillway/internal/model/queueing"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file predicts by queueing theory, as a check of the simulation.

// FormulaFigures returns the figures predicted by queueing theory, if it applies to the forecast.
func FormulaFigures(m *Model, f *Forecast) (model.Figures, error) {
	if m.Scenario.Backlog > 0 {
		return backlogFigures(m, result.Number(fluidDrain(m, float64(m.Scenario.Backlog)/m.TotalQueues()))), nil
	}
	if !formulasApply(m, f) {
		return model.Figures{}, nil
	}

	times, err := handlerTimes(m)
	if err != nil {
		return model.Figures{}, err
	}
	if m.Scenario.Outage > 0 {
		return outageFormulaFigures(m), nil
	}

	rate := m.Profile.Load.Rate
	station := queueing.Station{
		Arrivals:         m.AttemptRate(rate),
		Service:          m.HandlerSeconds(),
		Handlers:         m.Profile.TotalHandlers(),
		ServiceVariation: times.Variation(),
	}

	if m.Profile.Load.Arrivals == "poisson" {
		station.ArrivalVariation = 1 // variance / mean^2 of the gaps between arrivals; 0 if they are evenly spaced
	}

	// The oldest message has three worst cases: a long wait in the queue, the slowest handler and the most retries.
	oldest := station.WaitQuantile(0.999) + slices.Max(times).Seconds() + longestRetryWait(m.Profile).Seconds()
	return model.Figures{Utilisation: result.Number(m.UtilisationAt(rate)), OldestAgeMaxSeconds: result.Number(oldest)}, nil
}

// outageFormulaFigures returns the figures of an outage in which all arriving messages pile up, and after which the
// workers' spare capacity drains them.
func outageFormulaFigures(m *Model) model.Figures {
	rate := m.Profile.Load.Rate
	figures := model.Figures{Utilisation: result.Number(m.UtilisationAt(rate))}
	backlog := rate * m.Scenario.Outage.Seconds()
	drain := queueing.DrainTime(backlog, m.AttemptCapacity(), m.AttemptRate(rate))

	// Retries reorder the backlog, so the outage's first message may be handled last. New arrivals queue behind it, so it
	// waits for the outage, and then for the backlog at the workers' full capacity.
	oldest := m.Scenario.Outage + model.Seconds(backlog/m.AttemptCapacity())
	if !m.Profile.Workers.Breaker.Enabled {
		// Without a breaker, messages wait in the retry tiers, and a long delay may end after the queue has drained.
		pattern := RetryPatternOf(m.Profile, m.Scenario.Outage)
		oldest = max(pattern.oldest, oldest)
		drain = max(drain, pattern.lastReturn.Seconds())
		// At the end of the outage, first retries return at the arrival rate, as do second retries, and so on. But they
		// cannot return faster than the handlers fail them.
		figures.PeakReturnsPerSecond = result.Number(m.TotalQueues() * min(MaxFailureRate(m), rate*float64(pattern.retries)))
	}

	oldest = max(oldest, longestRetryWait(m.Profile))
	figures.OldestAgeMaxSeconds = result.Seconds(oldest)
	figures.DrainSeconds = result.Number(drain)
	figures.BacklogMessages = result.Number(backlog * m.TotalQueues())
	figures.DiskBytes = diskBytes(m, backlog*m.TotalQueues())
	return figures
}

// formulasApply reports whether the formulas describe the request. They assume a constant rate of one kind of message,
// and handlers that take one at a time from one queue, without a quota, a lock or rounds.
// They also assume that an outage only delays messages: every call fails, none hangs, and no message is parked.
func formulasApply(m *Model, f *Forecast) bool {
	workers := &m.Profile.Workers
	hasOneQueue := !HasQueues(m.Profile) && partitionsOf(m.Profile) <= 1
	hasPlainWorkers := hasPlainCalls(workers) && !workers.Polls() && m.Profile.JetStream.MaxAckPending == 0
	areWorkersFree := workers.UsableConnections() == workers.Concurrency && !m.Scenario.WorkerFault.HitsSomeWorkers()
	hasUniformLoad := !TrafficVaries(&m.Scenario) && len(m.Profile.Load.Classes) == 0
	if !hasUniformLoad || !hasOneQueue || !hasPlainWorkers || !areWorkersFree {
		return false
	}

	outageOnlyDelays := OutageFailsEveryCall(m) && !HoldsCalls(&m.Scenario) && parkedByOutage(m, f) == 0
	return m.Scenario.Outage == 0 || outageOnlyDelays
}

// RetryPattern describes how the messages of an outage return from the tiers if there is no
// queueing.
type RetryPattern struct {
	oldest          time.Duration // maximum age of a message at its first attempt after the outage
	lastReturn      time.Duration // from the end of the outage until all messages have returned
	retries         int           // retries during the outage of a message that failed at its start
	LastTierRetries int           // those of the retries that return from the last tier; at least 1
}

// RetryPatternOf follows the messages of an outage through the tiers. In each tier a message waits
// the shortest, middle or longest jittered delay. The oldest message is one whose delays add up to
// just less than the outage, so that it fails once more and waits another delay.
func RetryPatternOf(p *profile.Profile, outage time.Duration) RetryPattern {
	t := &p.Topology
	pattern := RetryPattern{}
	failureAges := map[time.Duration]bool{0: true} // ages at which an attempt can fail
	nominal := time.Duration(0)                    // age of a message that always gets the middle delay
	for i := 0; len(failureAges) > 0 && i < model.MaxAttempts; i++ {
		delays := t.Delays(i)
		if nominal += delays[len(delays)/2]; nominal <= outage {
			pattern.retries++
			if i >= len(t.Tiers)-1 {
				pattern.LastTierRetries++
			}
		}

		next := make(map[time.Duration]bool)
		for age := range failureAges {
			for _, wait := range delays {
				pattern.lastReturn = max(pattern.lastReturn, wait)
				if age+wait < outage {
					next[age+wait] = true
				} else {
					pattern.oldest = max(pattern.oldest, age+wait)
				}
			}
		}

		failureAges = next
	}

	pattern.LastTierRetries = max(1, pattern.LastTierRetries)
	return pattern
}

// longestRetryWait returns the total retry delay of the message that fails most often when there is
// no outage.
func longestRetryWait(p *profile.Profile) time.Duration {
	t := &p.Topology
	if t.Strategy == topology.Requeue {
		return 0
	}
	failures := queueing.MaxFailures(p.Load.Rate*p.Load.Duration.Seconds(), p.WorstFail().Transient)
	wait := time.Duration(0)
	for i := range int(min(failures, float64(p.Retry.Attempts-1))) {
		wait += slices.Max(t.Delays(i))
	}
	return wait
}
