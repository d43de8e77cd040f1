package sim

import (
	"time"

	"spillway/workers/breaker"
	"spillway/workers/retry"
)

// gate is the circuit breaker in front of one worker's handlers. The gate is open when the breaker admits handlers, which
// is the opposite of an open breaker.
type gate struct {
	breaker *breaker.Breaker // nil means no breaker
	armed   bool             // a gateOpens event is pending
}

func newGate(settings *breaker.Settings) gate {
	if settings == nil {
		return gate{}
	}
	return gate{breaker: breaker.New(*settings)}
}

// ask asks for permission to start one handler of a worker. If that must wait for a time, it adds the event that ends the wait.
func (g *gate) ask(now time.Duration, workerIndex int32, events *eventHeap) (breaker.Ticket, bool) {
	if g.breaker == nil {
		return breaker.Ticket{}, true
	}

	ticket, ok, wait := g.breaker.Allow(now)
	if wait > 0 && !g.armed {
		g.armed = true
		events.add(event{now + wait, tagOf(gateOpens, int(workerIndex), 0)})
	}
	return ticket, ok
}

// report passes a handler's result to the breaker. As in the real workers, a failure that the dependency did not cause
// cancels the ticket, so the breaker does not count it.
func (g *gate) report(now time.Duration, t breaker.Ticket, failure retry.Class) {
	if failure == noFailure || failure == retry.Transient {
		g.breaker.Done(t, failure == noFailure, now)
	} else {
		g.breaker.Cancel(t, now)
	}
}
