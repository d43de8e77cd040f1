package builtin

import (
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/queueing"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/workers/retry"
)

// This file has the formulas for the attempts of one class: how many a message needs, and how long each takes.

// attemptsPerMessage returns the mean number of attempts of a message, with full batches.
func (m *model) attemptsPerMessage(class *profile.Workers) float64 {
	attempts := m.profile.Retry.Attempts
	_, timeoutShare := m.usualCall(class)
	callFails := class.Fail.Transient + (1-class.Fail.Transient)*timeoutShare
	if !poisonsBatches(class) {
		return queueing.Amplification(callFails, attempts)
	}
	return queueing.BatchAmplification(callFails, class.Fail.Permanent, int(messagesPerCall(m.profile)), attempts)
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

// chanceOfFailure returns the highest share of chance failures in a class that can succeed.
func chanceOfFailure(m *model) (share float64) {
	for i, class := range m.profile.WorkersByClass() {
		if !m.hopeless[i] {
			share = max(share, class.Fail.Transient)
		}
	}
	return share
}

// parkedPerDay returns how many messages of one queue fail every attempt by chance in a day.
func parkedPerDay(m *model) float64 {
	return meanOverClasses(m.profile, func(class *profile.Workers) float64 {
		if class.Fail.Transient >= 1 { // that is no chance
			return 0
		}
		return plan.ParkedIn(plan.Day, m.req.Rate/m.totalQueues(), class.Fail.Transient, m.profile.Retry.Attempts)
	})
}

// innocentParkedPerDay estimates how many valid messages meet a poison message in every one of their batches. That is
// too rare to show in a short simulation, which does show how often their attempts fail.
func innocentParkedPerDay(m *model, f *Forecast) float64 {
	if !hasPoisonedBatches(m.profile) || m.req.Outage > 0 {
		return 0
	}

	attempts := m.profile.AttemptsInEffect()
	o := f.FirstRun
	poison := o.Parked[retry.PermanentFailure]
	failures := max(0, o.Retries-poison*int64(attempts-1))
	failShare := float64(failures) / float64(max(1, o.Offered-poison+failures))
	return max(0, plan.ParkedIn(plan.Day, m.req.Rate, failShare, attempts)-m.totalQueues()*parkedPerDay(m))
}

// callSeconds is handlerSeconds for one class.
func (m *model) callSeconds(class *profile.Workers) float64 {
	usual, _ := m.usualCall(class)
	fail := &class.Fail
	if fail.Time == 0 {
		return usual
	}

	share := fail.Transient + fail.Unknown + fail.Permanent
	return (1-share)*usual + share*min(fail.Time, class.HandlerTimeout).Seconds()
}

// usualCall returns the mean seconds of a call with its commit, and the fraction of the calls that time out.
func (m *model) usualCall(class *profile.Workers) (mean, timeoutShare float64) {
	return m.calls.of(class, batchWorkTime(m.profile)+m.calibration.Database.Mean().Seconds())
}

// callTimes remembers the results of workWithinTimeout, which integrates a distribution, and which every formula needs.
type callTimes map[callKind]struct{ mean, timeoutShare float64 }

type callKind struct {
	service profile.ServiceTime
	timeout time.Duration
	extra   float64
}

func (known callTimes) of(class *profile.Workers, extra float64) (mean, timeoutShare float64) {
	kind := callKind{class.Service, class.HandlerTimeout, extra}
	call, isKnown := known[kind]
	if !isKnown {
		call.mean, call.timeoutShare = workWithinTimeout(class, extra)
		known[kind] = call
	}
	return call.mean, call.timeoutShare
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
func retryRounds(m *model) (rounds int) {
	const negligible = 0.01
	most := m.profile.Retry.Attempts - 1
	for _, class := range m.profile.WorkersByClass() {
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
func (m *model) steadyState() (maxDelay, buildUp time.Duration) {
	const delayInCalls = 10          // the jitter of a delay then spans several calls
	const minDelay = 2 * time.Second // a quota refills in half of that
	topology := &m.profile.Topology
	rounds := retryRounds(m)
	if rounds == 0 {
		return 0, 0
	}

	limit := maxLoadDuration
	if topology.Strategy != profile.StrategySleep && topology.Strategy != profile.StrategyMessageTTL && !holdsRetriesUnacked(m.profile) {
		maxDelay = max(minDelay, seconds(delayInCalls*m.handlerSeconds()))
		limit = maxDelay
	}
	age := time.Duration(0)
	for failures := 1; failures <= rounds && age < m.profile.Retry.MaxAge; failures++ {
		delay := m.retryDelay(failures)
		age += delay
		buildUp += min(limit, delay)
	}
	return maxDelay, buildUp
}

func (m *model) retryDelay(failures int) time.Duration {
	return scaleDuration(m.profile.Topology.RetryDelay(failures), m.profile.Topology.TimeScale)
}

// sleepSeconds returns the mean time for which a call holds its handler for a retry delay.
func (m *model) sleepSeconds() float64 {
	if m.profile.Topology.Strategy != profile.StrategySleep {
		return 0
	}
	return m.retryDelaySeconds()
}

// retryDelaySeconds returns the mean retry delay that follows an attempt, outside an outage.
func (m *model) retryDelaySeconds() float64 {
	perMessage := meanOverClasses(m.profile, func(class *profile.Workers) (sum float64) {
		for failures := 1; failures < m.profile.AttemptsInEffect(); failures++ {
			sum += math.Pow(class.Fail.Transient, float64(failures)) * m.retryDelay(failures).Seconds()
		}
		return sum
	})
	return perMessage / m.attemptRate(1)
}
