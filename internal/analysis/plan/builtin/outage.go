package builtin

import (
	"cmp"
	"fmt"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file says what the outage of a request does to a call.

// outageFault returns the outage of a request as a fault. A dependency of which nothing is known refuses
// every call at once, which uses up attempts the fastest.
func outageFault(req *plan.Request) profile.Fault {
	fault := profile.Fault{Kind: profile.FaultPostgresStop}
	if req.OutageOf == plan.OfDependency {
		refusesAtOnce := profile.Fault{Kind: profile.FaultWorkersFail, Fail: profile.Fail{Transient: 1, Time: time.Millisecond}}
		fault = *cmp.Or(req.Dependency, &refusesAtOnce)
	}
	// A long outage is sampled coarsely, so it starts later, to have enough samples of the normal load before it.
	const leadTimeDivisor = 20
	fault.From = max(plan.BeforeOutage, req.Outage/leadTimeDivisor)
	fault.For = req.Outage
	return fault
}

// FaultItem returns the outage of a request as an item of faults, for --set.
func FaultItem(req *plan.Request, from, length time.Duration) string {
	fault := outageFault(req)
	keys := ""
	switch fail := fault.Fail; fault.Kind {
	case profile.FaultWorkersSlow:
		keys = fmt.Sprintf(", delay: %s", fault.Delay)
	case profile.FaultWorkersFail:
		keys = fmt.Sprintf(", fail: {transient: %g, time: %s}", fail.Transient, fail.Time)
	}

	if fault.Class != "" {
		keys += ", class: " + fault.Class
	}
	return fmt.Sprintf("{kind: %s, from: %s, for: %s%s}", fault.Kind, from, length, keys)
}

// outageFailsEveryCall reports whether no attempt succeeds in the outage.
func (m *model) outageFailsEveryCall() bool {
	switch fault := outageFault(&m.req); fault.Kind {
	case profile.FaultWorkersSlow:
		return fault.Delay >= m.profile.Workers.HandlerTimeout
	case profile.FaultWorkersFail:
		return fault.Fail.Transient >= 1
	default:
		return m.req.Outage > 0
	}
}

// outageStops reports whether no attempt at a message of a class succeeds in the outage. The class "" is any.
func (m *model) outageStops(class string) bool {
	hit := outageFault(&m.req).Class
	hitsClass := hit == "" || class == "" || hit == class
	return hitsClass && m.outageFailsEveryCall()
}

// holdsCalls reports whether the outage makes calls hang or slow down, by more than 10 ms, instead of failing them at
// once. topology.time_scale cannot shorten that time.
func holdsCalls(req *plan.Request) bool {
	return outageFault(req).CallTime() > minWorkerDelay/plan.MinDelayAttempts
}

// callSecondsInOutage returns the mean time of a call that the outage hits.
func (m *model) callSecondsInOutage() float64 {
	fault := outageFault(&m.req)
	call := fault.CallTime().Seconds()
	if fault.Fail.Time == 0 {
		call += meanWorkTime(m.profile)
	}
	return min(call, m.profile.Workers.HandlerTimeout.Seconds())
}

// outageText describes the outage, or returns "".
func outageText(m *model) string {
	fault := outageFault(&m.req)
	calls := "every call fails"
	if !m.outageFailsEveryCall() {
		calls = "with a chance of " + format.Percent(fault.Fail.Transient) + ", a call fails"
	}

	source := " (" + fault.Kind + ")"
	if fault.Class != "" {
		source = " (" + fault.Kind + ", only for " + fault.Class + ")"
	}

	switch {
	case m.req.Outage == 0:
		return ""
	case fault.HitsHandlers() && m.req.Dependency == nil:
		return "every call fails at once (assumed; for a hang, add --outage-calls hang)"
	case fault.Kind == profile.FaultWorkersSlow && m.outageFailsEveryCall():
		return "every call hangs until its timeout of " + format.RoundDuration(m.profile.Workers.HandlerTimeout.Seconds()) + source
	case fault.Kind == profile.FaultWorkersSlow:
		return "every call takes " + format.RoundDuration(fault.Delay.Seconds()) + " longer" + source
	case fault.Fail.Time > 0 && fault.Fail.Time <= time.Millisecond:
		return calls + " at once" + source
	case fault.Fail.Time > 0:
		return calls + " after " + result.DurationText(m.callSecondsInOutage()) + source
	default:
		return calls + " after its usual work" + source
	}
}
