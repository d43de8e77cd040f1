package workermodel

import (
	"fmt"
	"slices"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/profile"
)

// This file checks that workers ack before the broker takes a delivery back; see profile.Profile.HoldLimit.

// missedHoldLimit returns the items whose workers exceed the limit once they are full, whatever the load. Any backlog fills them.
func missedHoldLimit(m *Model) (misses []model.Miss) {
	limit, name := m.Calibration.holdLimit(m.Profile)
	if limit == 0 {
		return nil
	}

	for i, q := range m.ByQueue() {
		workers := &q.Profile.Workers
		held := LongestUnacked(q, limit.Seconds())
		if held < limit.Seconds() {
			continue
		}

		key := workers.PrefetchKey()
		if !workers.Polls() {
			key = KeyOfItem(m.Profile, i, key)
		}
		miss := model.NewMiss(model.HeldTooLong, held, limit.Seconds(), model.CauseAt(sim.InWorker, i))
		miss.Subject = name
		miss.Setting = fmt.Sprint(key, "=", workers.Prefetch)
		misses = append(misses, miss)
	}
	return misses
}

// LongestUnacked estimates how many seconds a delivery stays unacked when the prefetch buffer or the round is
// full: the wait in the worker plus a slow handler. It returns 0 if that cannot reach a limit.
func LongestUnacked(m *Model, limit float64) float64 {
	workers := &m.Profile.Workers
	waiting := max(0, effectiveWorkers(m)*float64(workers.Prefetch)/m.AttemptCapacity()-m.HandlerSeconds())
	if m.Scenario.WorkerFault.Kind == profile.FaultWorkersSlow {
		waiting = max(waiting, SecondsInHitWorker(m))
	}
	for _, c := range m.Profile.Load.Classes {
		if c.RateLimit > 0 && c.Share+float64(c.Backlog) > 0 { // its messages may fill the prefetch
			waiting = max(waiting, float64(workers.Prefetch)/c.RateLimit)
		}
	}
	if workers.Polls() && workers.Prefetch == workers.Concurrency && m.AttemptCapacity() == m.WorkerBound().Rate { // all start at once
		waiting = 0
	}
	if waiting+workers.HandlerTimeout.Seconds() < limit {
		return 0
	}
	return waiting + LongestCall(m).Seconds()
}

// LongestCall returns the time of a slow call, or 0 if the handler times are invalid, which a simulation reports.
func LongestCall(m *Model) time.Duration {
	times, err := handlerTimes(m)
	if err != nil {
		return 0
	}
	return min(slices.Max(times), m.Profile.Workers.HandlerTimeout)
}

// CallBeyondHandlerTimeout returns how long the longest call would take without the handler's timeout. It returns 0 unless
// that timeout ends at least a share of the calls of a class.
func CallBeyondHandlerTimeout(m *Model, least float64) time.Duration {
	timesOut := func(class profile.Workers) bool {
		_, share := m.usualCall(&class)
		return share >= least
	}
	times, err := handlerTimes(m)
	if err != nil || !slices.ContainsFunc(m.Profile.WorkersByClass(), timesOut) {
		return 0
	}
	return slices.Max(times) + model.Seconds(batchWorkTime(m.Profile))
}

// missedByOverdue returns a miss for what the formula does not see, such as an open breaker or a handler that sleeps.
func missedByOverdue(m *Model, f *Forecast) []model.Miss {
	overdue := f.FirstRun.Overdue
	if overdue == 0 || len(missedHoldLimit(m)) > 0 {
		return nil
	}

	limit, name := m.Calibration.holdLimit(m.Profile)
	miss := model.NewMiss(model.Overdue, float64(overdue), limit.Seconds(), model.CauseAt(sim.InWorker, 0))
	miss.Subject = name
	return []model.Miss{miss}
}

// holdLimit is profile.Profile.HoldLimit on the measured broker. Since RabbitMQ 4.3, only quorum queues have a consumer timeout.
func (c *Calibration) holdLimit(p *profile.Profile) (limit time.Duration, name string) {
	if p.Broker == profile.BrokerRabbitMQ && p.Topology.QueueType != profile.QueueQuorum && c.isSince43() {
		return 0, ""
	}
	return p.HoldLimit()
}

// maxInFlight is about how many messages a queue at Amazon SQS may have received and not deleted ("Amazon SQS message quotas").
const maxInFlight = 120_000

// missedInFlight returns a miss if SQS would refuse further receives, which its emulator does not.
func missedInFlight(m *Model, f *Forecast) []model.Miss {
	if m.Profile.Broker != profile.BrokerSQS {
		return nil
	}
	most := MostUnacked(m, f)
	if most <= maxInFlight {
		return nil
	}

	cause := model.Cause{}
	cause.At[sim.InRetryDelay] = 1 // no workers hold so many
	return []model.Miss{model.NewMiss(model.TooManyInFlight, most, maxInFlight, cause)}
}

// MostUnacked returns the most messages that the broker has delivered without an ack. A retry that it delays is one of them.
func MostUnacked(m *Model, f *Forecast) (most float64) {
	countsRetries := returnModeOf(m.Profile.Topology.Strategy) == sim.ByBroker
	if countsRetries { // by Little's law, since the simulation of a steady state shortens the delays
		most = m.AttemptRate(m.HighestRate()/m.TotalQueues()) * retryDelaySeconds(m)
	}

	for i := range f.FirstRun.Steps {
		step := &f.FirstRun.Steps[i]
		most = max(most, float64(step.Unacked))
		if countsRetries {
			most = max(most, float64(step.Unacked+step.Waiting))
		}
	}
	return most
}
