package bottleneck

import (
	"fmt"
	"math"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// serviceRules explain waits for a user's service, which is observed only from outside. The first
// that applies wins.
var serviceRules = []rule{orRetries(serviceRowLock), orRetries(servicePrefetch), orRetries(serviceCapacity)}

// serviceRowLock applies if most of the service's sessions wait for a row lock.
func serviceRowLock(m *run) *finding {
	if !m.rowsContended() {
		return nil
	}
	return &finding{
		names: []string{result.BottleneckRowLock}, evidence: m.lockEvidence(),
		advice: advice{text: "More instances do not help. Take the lock later in the transaction, or spread the writes over more rows."},
	}
}

// servicePrefetch applies if a prefetch slot spends more time on the round trip to the broker than
// in the service.
func servicePrefetch(m *run) *finding {
	prefetch, inside := m.servicePrefetch(), value(m.r.Stages.Unseen)*(1-m.retried)
	if prefetch > 0 && m.done > 0 && m.ready >= 1 && m.roundTrip >= inside {
		return m.windowOrBroker(m.attempts*m.roundTrip, &finding{
			names: []string{result.BottleneckPrefetch}, byProfile: m.delay(profile.TargetBroker) >= dominant*m.roundTrip,
			evidence: fmt.Sprintf("The service's prefetch is %d while %s messages are ready. It acks a message after %s, and a round trip to the broker takes %s.",
				prefetch, number(math.Round(m.ready)), formatSeconds(inside), formatSeconds(m.roundTrip)),
			advice: advice{text: fmt.Sprintf("Try a prefetch of %.0f in the service.", math.Ceil(float64(prefetch)*m.target()/m.done))},
		})
	}
	return nil
}

// servicePrefetch returns the prefetch of the service's work queue, or 0 if it is unknown or
// unlimited.
func (r *run) servicePrefetch() int {
	if s := r.r.Service; s != nil {
		for _, c := range s.Consumers {
			if c.Queue == r.p.Service.Queue && !c.AutoAck {
				return c.Prefetch
			}
		}
	}
	return 0
}

// serviceCapacity applies if the service handles less than it is offered. Concurrency is the only
// candidate if the database, which all instances share, is mostly idle; otherwise there are
// several.
func serviceCapacity(m *run) *finding {
	if !m.behind && m.p.Load.Backlog == 0 {
		return nil
	}
	f := &finding{
		names:    []string{result.BottleneckConcurrency},
		evidence: fmt.Sprintf("The service handles %s msg/s%s.", number(m.done), m.whileWaiting()),
		advice:   advice{text: "Raise its concurrency and its prefetch together, or run more instances. That helps unless they share a limit."},
	}
	instances := max(1, m.p.Service.Count)
	if !m.p.ServiceAlreadyRunning() {
		f.advice.raise("service.count", instances, float64(instances)*m.target()/m.done)
	}
	switch {
	case m.r.Stages.Ready == nil:
		f.names = append(f.names, result.BottleneckPrefetch, result.BottleneckDatabase)
		f.evidence += " Its deliveries were not observed, so it is unknown where it spends its time."
	case m.sessions.all < dominant*float64(instances):
		f.evidence += " Its database sessions are mostly idle; its handlers and their other dependencies cannot be observed."
	case m.u.DatabaseWaits == nil:
		f.names = append(f.names, result.BottleneckRowLock, result.BottleneckDatabase)
		f.evidence = sentences(f.evidence, "Its handlers cannot be observed.", m.waitsUnknown())
	default:
		f.names = append(f.names, result.BottleneckPool)
		if m.sessions.active >= 1 {
			f.names = append(f.names, result.BottleneckDatabase)
		}
		f.evidence += fmt.Sprintf(" On average %s of its database sessions are busy (%s); its handlers and its pool cannot be observed.", number(m.sessions.all), m.topWait())
	}
	return f
}
