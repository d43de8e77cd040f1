package workermodel

import (
	"math"
	"slices"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/queueing"
	"spillway/internal/profile"
	"spillway/internal/settings"
)

// This file has the formulas for the attempts of one class: how many a message needs, and how long each takes.

// attemptsPerMessage returns the mean number of attempts of a message, with full batches.
func (m *Model) attemptsPerMessage(class *profile.Workers) float64 {
	attempts := m.Profile.Retry.Attempts
	_, timeoutShare := m.usualCall(class)
	callFails := class.Fail.Transient + (1-class.Fail.Transient)*timeoutShare
	if !poisonsBatches(class) {
		return queueing.Amplification(callFails, attempts)
	}
	return queueing.BatchAmplification(callFails, class.Fail.Permanent, int(MessagesPerCall(m.Profile)), attempts)
}

// poisonsBatches reports whether a message that fails permanently makes its whole batch repeat.
func poisonsBatches(class *profile.Workers) bool {
	return class.Batch.Size > 0 && class.Batch.OnFailure == profile.FailAll && class.Fail.Permanent > 0
}

func hasPoisonedBatches(p *profile.Profile) bool {
	return slices.ContainsFunc(p.WorkersByClass(), func(class profile.Workers) bool { return poisonsBatches(&class) })
}

// hopelessClasses returns for each class whether all of its calls fail or time out.
func hopelessClasses(p *profile.Profile) (hopeless []bool) {
	for _, class := range p.WorkersByClass() {
		_, timeoutShare := workWithinTimeout(&class, 0)
		hopeless = append(hopeless, class.Fail.Transient >= 1 || timeoutShare >= 1)
	}
	return hopeless
}

// ChanceOfFailure returns the highest share of chance failures in a class that can succeed.
func ChanceOfFailure(m *Model) (share float64) {
	for i, class := range m.Profile.WorkersByClass() {
		if !m.Hopeless[i] {
			share = max(share, failShareOf(m, &class))
		}
	}
	return share
}

// callSeconds is handlerSeconds for one class.
func (m *Model) callSeconds(class *profile.Workers) float64 {
	usual, _ := m.usualCall(class)
	fail := &class.Fail
	if fail.Time == 0 {
		return usual
	}

	share := fail.Transient + fail.Unknown + fail.Permanent
	return (1-share)*usual + share*min(fail.Time, class.HandlerTimeout).Seconds()
}

// usualCall returns the mean seconds of a call with its commit, and the fraction of the calls that time out.
func (m *Model) usualCall(class *profile.Workers) (mean, timeoutShare float64) {
	kind := callKind{class.Service, class.HandlerTimeout, batchWorkTime(m.Profile) + m.Calibration.Database.Mean().Seconds()}
	c, _ := m.calls.Get(kind, func() (c call, _ error) {
		c.mean, c.timeoutShare = workWithinTimeout(class, kind.extra)
		return c, nil
	})
	return c.mean, c.timeoutShare
}

// call is a result of workWithinTimeout, which integrates a distribution, and which every formula needs.
type call struct{ mean, timeoutShare float64 }

type callKind struct {
	service profile.ServiceTime
	timeout time.Duration
	extra   float64
}

// workWithinTimeout returns the mean seconds of a call's work, which ends at the handler's timeout, and the fraction of the
// calls that reach it. extra is added to each call.
func workWithinTimeout(class *profile.Workers, extra float64) (mean, timeoutShare float64) {
	const farBelow = 20 // an exponential time exceeds 20 times its mean in 2 of a billion calls
	mean = class.Service.MeanTime().Seconds() + extra
	timeout := class.HandlerTimeout.Seconds()
	if farBelow*mean < timeout {
		return mean, 0
	}
	work, err := settings.ServiceTime(class.Service, 1)
	if err != nil { // the simulation reports it
		return mean, 0
	}

	const draws = 512
	var whole, cut float64
	for i := range int64(draws) {
		call := work.Draw(i, 1).Seconds() + extra
		whole += call
		cut += min(call, timeout)
		if call > timeout {
			timeoutShare += 1.0 / draws
		}
	}
	return min(timeout, mean*(cut/whole)), timeoutShare
}

// retryRounds returns how many retry delays pass until the retries add all but 1 % of their final load.
func retryRounds(m *Model) (rounds int) {
	const negligible = 0.01
	most := m.Profile.Retry.Attempts - 1
	for _, class := range m.Profile.WorkersByClass() {
		failShare := 1 - 1/m.attemptsPerMessage(&class)
		switch {
		case poisonsBatches(&class):
			return most
		case failShare > negligible:
			rounds = max(rounds, int(math.Log(negligible)/math.Log(failShare)))
		}
	}
	return min(rounds, most)
}

// A simulation of the steady state lasts steadyStateFactor times as long as its retries take to build up.
const steadyStateFactor = 3

// steadyState returns the longest retry delay that a simulation of a constant rate should have, and how long the retries
// then take to build up. Both are 0 if there are hardly any retries. maxDelay is 0 if the delays cannot be shortened,
// since they block a handler, each other or new deliveries.
func steadyState(m *Model) (maxDelay, buildUp time.Duration) {
	const delayInCalls = 10          // the jitter of a delay then spans several calls
	const minDelay = 2 * time.Second // a quota refills in half of that
	topology := &m.Profile.Topology
	rounds := retryRounds(m)
	if rounds == 0 {
		return 0, 0
	}

	limit := maxLoadDuration
	if topology.Strategy != profile.StrategySleep && topology.Strategy != profile.StrategyMessageTTL && !HoldsRetriesUnacked(m.Profile) {
		maxDelay = max(minDelay, model.Seconds(delayInCalls*m.HandlerSeconds()))
		limit = maxDelay
	}
	age := time.Duration(0)
	for failures := 1; failures <= rounds && age < m.Profile.Retry.MaxAge; failures++ {
		delay := m.retryDelay(failures)
		age += delay
		buildUp += min(limit, delay)
	}
	return maxDelay, buildUp
}

func (m *Model) retryDelay(failures int) time.Duration {
	return scaleDuration(m.Profile.Topology.RetryDelay(failures), m.Profile.Topology.TimeScale)
}

// sleepSeconds returns the mean time for which a call holds its handler for a retry delay.
func (m *Model) sleepSeconds() float64 {
	if m.Profile.Topology.Strategy != profile.StrategySleep {
		return 0
	}
	return retryDelaySeconds(m)
}

// retryDelaySeconds returns the mean retry delay that follows an attempt, outside an outage.
func retryDelaySeconds(m *Model) float64 {
	perMessage := meanOverClasses(m.Profile, func(class *profile.Workers) (sum float64) {
		for failures := 1; failures < m.Profile.AttemptsInEffect(); failures++ {
			sum += math.Pow(class.Fail.Transient, float64(failures)) * m.retryDelay(failures).Seconds()
		}
		return sum
	})
	return perMessage / m.AttemptRate(1)
}

// RetriesOf returns the delays and the attempts of a profile.
func RetriesOf(p *profile.Profile) model.Retries {
	return model.Retries{Delays: p.Topology.Tiers, Attempts: p.Retry.Attempts}
}

// ShortestRetries returns the retries of a message that gets the shortest jittered delay in every tier.
func ShortestRetries(p *profile.Profile) model.Retries {
	r := model.Retries{Attempts: p.Retry.Attempts}
	for i := range p.Topology.Tiers {
		r.Delays = append(r.Delays, p.Topology.Delays(i)[0])
	}
	return r
}
