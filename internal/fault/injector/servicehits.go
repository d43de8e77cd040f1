package injector

import (
	"context"
	"sync/atomic"
	"time"

	"spillway/internal/fault"
	"spillway/internal/profile"
	"spillway/internal/stack"
)

// This file takes the evidence of a server's fault from what happened to the user's service. What happened to the run's own
// publishers is then only information.

// watchService gives a fault of the broker, or of one of its nodes, the evidence of the user's service, if there is one.
func (r *Runner) watchService(h *fault.HeldFault, f profile.Fault, d stack.Disruption) {
	if !r.Profile.Service.Configured() {
		return
	}
	h.Counters = informative(h.Counters)
	stopsAll := f.Kind == profile.FaultBrokerRestart || f.Kind == profile.FaultBrokerKill
	published := r.watchPublishes(h)
	switch {
	case r.Tap != nil && stopsAll:
		r.watchConnections(h)
		return
	case published != nil:
		r.outlastPauses(h, func() bool { return published() > 0 })
	default:
		r.watchConsumer(h, d)
	}
	if r.Tap != nil && d == stack.Killed { // a node, to which the service may not be connected
		addEvidence(h, fault.Evidence{Name: profile.CounterConnectionsClosed}, fromInjection(h, r.disconnects.Load))
	}
}

// informative returns counters that prove no effect, apart from the redeliveries, which the service gets.
func informative(counters func() []fault.Evidence) func() []fault.Evidence {
	return func() []fault.Evidence {
		all := counters()
		for i := range all {
			all[i].Informative = all[i].Informative || all[i].Name != profile.CounterRedelivered
		}
		return all
	}
}

// watchConnections makes the service's connections the evidence of a stopped broker. Refused ones cannot be counted,
// so a service that connects only on demand is hit by an outage that it has had work in, and cannot have slept through.
func (r *Runner) watchConnections(h *fault.HeldFault) {
	closed := fromInjection(h, r.disconnects.Load)
	addEvidence(h, fault.Evidence{Name: profile.CounterConnectionsClosed}, closed)
	if r.Producer != nil { // it may not notice a closed connection until its next publish
		requests := whileHeld(h, func() int64 { return r.Messages.Counts().Offered })
		addEvidence(h, fault.Evidence{Name: profile.CounterRequestsMeanwhile}, requests)
		r.outlastPauses(h, func() bool { return closed()+requests() > 0 })
		return
	}
	r.watchSilence(h, profile.CounterServiceSilentSeconds)
	outlasted := h.HasHit
	h.HasHit = func(ctx context.Context) bool { return closed() > 0 || outlasted(ctx) }
}

// watchConsumer makes a consumer's work the evidence: either that stops, or it goes on and needs the disrupted broker.
// An alarm lets acks pass, so there the work must include a publish.
func (r *Runner) watchConsumer(h *fault.HeldFault, d stack.Disruption) {
	r.watchSilence(h, profile.CounterServiceSilentSeconds)
	switch {
	case d != stack.MemoryAlarm && d != stack.DiskAlarm:
		addEvidence(h, fault.Evidence{Name: profile.CounterHandledMeanwhile}, whileHeld(h, r.evidence.handled.Load))
	case r.Tap != nil:
		addEvidence(h, fault.Evidence{Name: profile.CounterEventsPublished}, whileHeld(h, r.publishes.Load))
	}
}

// minSleep is the shortest pause of a user's service that is taken for one of its own, and not for a busy machine.
const minSleep = 2 * time.Second

// watchSilence adds the time in which the service completed no message. That is evidence only if the service cannot have
// slept through the fault.
func (r *Runner) watchSilence(h *fault.HeldFault, name profile.Counter) {
	o := r.outlastPauses(h, func() bool { return true })
	others := h.Counters
	h.Counters = func() []fault.Evidence {
		silence := r.handlerSilence(name)
		silence.Informative = o.period() >= minSleep && o.length() < o.period()
		return append(others(), silence)
	}
}

// watchClosing makes the service's connections the evidence of a fault that closes those of the run too.
func (r *Runner) watchClosing(c *fault.Repeated) {
	own := informative(c.Counters)
	closeAll := c.Do
	closed := &r.disconnects
	if r.Tap == nil {
		closed = new(atomic.Int64)
		c.Do = func(ctx context.Context) (bool, error) {
			n, _ := r.Broker.CloseExternalClients(ctx) // after an error they are closed with the others, but not counted
			closed.Add(int64(n))
			return closeAll(ctx)
		}
	}
	c.Counters = func() []fault.Evidence {
		return append(own(), fault.Evidence{Name: profile.CounterConnectionsClosed, Value: float64(closed.Load())})
	}
}
