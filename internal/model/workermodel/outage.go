package workermodel

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/queueing"
	"spillway/internal/profile"
)

// This file says what the outage of a request does to a call.

// OutageFault returns the outage of a request as a fault. A dependency of which nothing is known refuses
// every call at once, which uses up attempts the fastest.
func OutageFault(req *model.Scenario) profile.Fault {
	fault := profile.Fault{Kind: profile.FaultPostgresStop}
	if req.OutageOf == model.OfDependency {
		refusesAtOnce := profile.Fault{Kind: profile.FaultWorkersFail, Fail: profile.Fail{Transient: 1, Time: time.Millisecond}}
		fault = *cmp.Or(req.Dependency, &refusesAtOnce)
	}
	// A long outage is sampled coarsely, so it starts later, to have enough samples of the normal load before it.
	const leadTimeDivisor = 20
	fault.From = max(model.BeforeOutage, req.Outage/leadTimeDivisor)
	fault.For = req.Outage
	return fault
}

// FaultItem returns the outage of a request as an item of faults, for --set.
func FaultItem(req *model.Scenario, from, length time.Duration) string {
	return faultText(new(OutageFault(req)), from, length)
}

// WorkerFaultItem is FaultItem for Scenario.WorkerFault, from the start of the load. It is "" if there is none.
func WorkerFaultItem(req *model.Scenario, length time.Duration) string {
	if !req.WorkerFault.HitsSomeWorkers() {
		return ""
	}
	return faultText(&req.WorkerFault, 0, length)
}

func faultText(fault *profile.Fault, from, length time.Duration) string {
	keys := ""
	switch fail := fault.Fail; {
	case fault.Factor > 0:
		keys = fmt.Sprintf(", factor: %g", fault.Factor)
	case fault.Kind == profile.FaultWorkersSlow:
		keys = fmt.Sprintf(", delay: %s", fault.Delay)
	case fault.Kind == profile.FaultWorkersFail:
		keys = fmt.Sprintf(", fail: {transient: %g, time: %s}", fail.Transient, fail.Time)
	}

	if fault.Class != "" {
		keys += ", class: " + fault.Class
	}
	if fault.HitsSomeWorkers() {
		keys += fmt.Sprint(", workers: ", fault.Workers)
	}
	return fmt.Sprintf("{kind: %s, from: %s, for: %s%s}", fault.Kind, from, length, keys)
}

// OutageFailsEveryCall reports whether no attempt succeeds in the outage.
func OutageFailsEveryCall(m *Model) bool {
	switch fault := OutageFault(&m.Scenario); fault.Kind {
	case profile.FaultWorkersSlow:
		return fault.CallTime() >= m.Profile.Workers.HandlerTimeout
	case profile.FaultWorkersFail:
		return fault.Fail.Transient >= 1
	default:
		return m.Scenario.Outage > 0
	}
}

// FaultsFailCalls reports whether attempts fail in the outage, or in some of the workers.
func FaultsFailCalls(m *Model) bool {
	failsInOutage := OutageFailsEveryCall(m) || (m.Scenario.Outage > 0 && OutageFault(&m.Scenario).Fail.Transient > 0)
	return failsInOutage || m.Scenario.WorkerFault.Fail.Transient > 0
}

// outageStops reports whether no attempt at a message of a class succeeds in the outage. The class "" is any.
func outageStops(m *Model, class string) bool {
	hit := OutageFault(&m.Scenario).Class
	hitsClass := hit == "" || class == "" || hit == class
	return hitsClass && OutageFailsEveryCall(m)
}

// shortestHeldCall is the time from which a call holds its handler noticeably.
const shortestHeldCall = 10 * time.Millisecond

// HoldsCalls reports whether the outage makes calls hang or slow down, instead of failing them at
// once. topology.time_scale cannot shorten that time.
func HoldsCalls(req *model.Scenario) bool {
	fault := OutageFault(req)
	return fault.CallTime() > shortestHeldCall || fault.Factor > 0
}

// CallSecondsInOutage returns the mean time of a call that the outage hits.
func CallSecondsInOutage(m *Model) float64 {
	fault := OutageFault(&m.Scenario)
	call := fault.CallTime().Seconds()
	if fault.Fail.Time == 0 {
		call += max(1, fault.Factor) * MeanWorkTime(m.Profile)
	}
	return min(call, m.Profile.Workers.HandlerTimeout.Seconds())
}

// OutageUsesTiers reports whether an outage sends messages through the retry tiers. With a breaker they
// stay in the work queue.
func OutageUsesTiers(m *Model) bool {
	return OutageFailsEveryCall(m) && !m.Profile.HasBreaker()
}

// MaxFailureRate returns the maximum failed attempts per second of one queue in the outage.
func MaxFailureRate(m *Model) float64 {
	failureSeconds := CallSecondsInOutage(m) + retryTime(m.Profile, m.Calibration).Seconds()
	return float64(m.Profile.TotalHandlers()) * MessagesPerCall(m.Profile) / failureSeconds
}

// MaxDeadLetterRate returns the maximum messages per second that one retry tier can dead-letter. Only at-least-once
// dead-lettering has a limit, since it waits for confirms.
func MaxDeadLetterRate(m *Model) float64 {
	if m.Profile.Broker != profile.BrokerRabbitMQ || m.Profile.Topology.DeadLetterStrategy != "at-least-once" {
		return math.Inf(1)
	}
	queues := max(1, m.Profile.Topology.Shards) * len(m.Profile.Topology.Delays(0)) // one per shard and jittered delay
	return queueing.DeadLetterCeiling(queues, m.Calibration.brokerLatency().Seconds())
}

// FailuresOfWorker returns how many calls per second the breaker of one worker sees fail in the outage. m is the model of one
// item. They are few if calls hang: 4 handlers with a timeout of 10 s fail only 0.4 calls per second.
func FailuresOfWorker(m *Model) float64 {
	messages := MaxFailureRate(m)
	if rate := m.Profile.Load.Rate; rate > 0 && !m.HasCampaign() {
		messages = min(rate, messages)
	}
	return messages / MessagesPerCall(m.Profile) / float64(m.Profile.Workers.Count)
}
