package injector

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/fault"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
)

// evidence counts effects of faults that no other part counts. It observes only runs with faults,
// because it adds a cost to every message. It implements event.WorkObserver and is safe for
// concurrent use.
type evidence struct {
	event.NopWork
	transient     atomic.Int64 // attempts with a real, transient database error
	handled       atomic.Int64 // finished handler calls
	copiesRefused atomic.Int64 // retry and parking publishes that were returned or nacked
	confirms      responseGaps // gaps between the broker's responses to publishes
	handlerCalls  responseGaps // gaps between finished handler calls, which wait for the database

	// onlyDatabaseCalls keeps calls that end before they need the database out of handlerCalls. Simulated failures and malformed
	// messages would otherwise hide that it is frozen.
	onlyDatabaseCalls bool
}

// canTellDatabaseCalls reports whether a pause in the calls that need the database is due to the database. The calls of a user's
// service have no database times, and the fault workers.fail may end every call before it gets there.
func canTellDatabaseCalls(p *profile.Profile) bool {
	failsCalls := func(f profile.Fault) bool { return f.Kind == profile.FaultWorkersFail }
	return !p.Service.Configured() && !slices.ContainsFunc(p.Faults, failsCalls)
}

// Handled implements event.WorkObserver. It counts transient errors, and records when the call
// finished.
func (e *evidence) Handled(h event.Handled) {
	if h.Result == event.Transient && !h.Simulated {
		e.transient.Add(1)
	}
	e.handled.Add(1)
	if h.PoolWait+h.Database > 0 || !e.onlyDatabaseCalls {
		e.handlerCalls.observe(h.Finished)
	}
}

// Republished implements event.WorkObserver.
func (e *evidence) Republished(outcome broker.Outcome, _ time.Duration) {
	if outcome == broker.Returned || outcome == broker.Nacked {
		e.copiesRefused.Add(1)
	}
}

// fromHandlers reports whether e is evidence that needs the results of handlers.
func fromHandlers(e fault.Evidence) bool {
	return e.Name == profile.CounterTransientFailures || e.Name == profile.CounterMessagesInHand || e.Name == profile.CounterServiceSilentSeconds
}

// databaseEvidence returns the evidence of an unresponsive database.
func (r *Runner) databaseEvidence() []fault.Evidence {
	return append(r.transientEvidence(), r.handlerSilence(profile.CounterSilentSeconds))
}

func (r *Runner) transientEvidence() []fault.Evidence {
	return []fault.Evidence{{Name: profile.CounterTransientFailures, Value: float64(r.evidence.transient.Load())}}
}

// handlerSilence returns the total time in which no handler call finished.
func (r *Runner) handlerSilence(name profile.Counter) fault.Evidence {
	return fault.Evidence{Name: name, Value: r.evidence.handlerCalls.total(r.Base.Now()).Seconds()}
}

// brokerEvidence returns the evidence of an unresponsive broker.
func (r *Runner) brokerEvidence() []fault.Evidence {
	silent := fault.Evidence{Name: profile.CounterSilentSeconds, Value: r.confirmSilence(r.Base.Now()).Seconds()}
	return append([]fault.Evidence{silent}, r.reconnectEvidence()...)
}

// confirmSilence returns the total time in which the broker responded to no publish. Once the load
// has ended and every message is confirmed or shed, no response is due, so the time after the last
// one does not count, even if a node is still restarting.
func (r *Runner) confirmSilence(now time.Duration) time.Duration {
	l := &r.Profile.Load
	c := r.Messages.Counts()
	if now > lifecycle.LeadTime+l.Warmup+l.Duration && c.Offered > 0 && c.Confirmed-c.Repeated+c.Shed >= c.Offered {
		now = time.Duration(r.evidence.confirms.last.Load())
	}
	return r.evidence.confirms.total(now)
}

// blockedEvidence returns the evidence of a broker that blocks its publishers.
func (r *Runner) blockedEvidence() []fault.Evidence {
	return []fault.Evidence{{Name: profile.CounterBlockedSeconds, Value: r.Links.BlockedFor(r.Base.Now()).Seconds()}}
}

func (r *Runner) reconnectEvidence() []fault.Evidence {
	return []fault.Evidence{{Name: profile.CounterReconnects, Value: float64(r.Links.Reconnects())}}
}

// redelivered returns the number of redeliveries as evidence.
func (r *Runner) redelivered() fault.Evidence {
	return fault.Evidence{Name: profile.CounterRedelivered, Value: float64(r.Messages.Counts().Redelivered), Informative: redeliversAnyway(r.Profile)}
}

// redeliversAnyway reports whether the profile causes redeliveries even without a fault, in which
// case they do not prove that a fault had an effect. That holds for a strategy that requeues failed
// messages, and for handlers that crash.
func redeliversAnyway(p *profile.Profile) bool {
	return !p.Topology.RetriesByCopy() || p.WorstFail().Dies > 0
}

// minSilence is the shortest gap between responses that counts as silence. It is several times the
// gap at a low rate, and shorter than any fault.
const minSilence = 250 * time.Millisecond

// responseGaps sums the gaps between responses that last at least minSilence. It shows the effect
// of a fault even if no reconnect succeeds while the fault lasts. The zero value starts counting at
// the first response. It is safe for concurrent use; responses observed out of order make the sum
// slightly inaccurate.
type responseGaps struct {
	last atomic.Int64 // time of the last response in nanoseconds; 0 if none
	sum  atomic.Int64

	first, longest atomic.Int64
}

// observe records a response.
func (g *responseGaps) observe(at time.Duration) {
	last := g.last.Swap(int64(at))
	if gap := int64(at) - last; last != 0 && gap >= int64(minSilence) {
		g.sum.Add(gap)
		g.longest.Store(max(gap, g.longest.Load()))
	}
	if last == 0 {
		g.first.Store(int64(at))
	}
}

// period returns how long the responses may pause without a fault. A single burst may have ended a pause that
// began before the load, so the wait for it counts twice.
func (g *responseGaps) period(now time.Duration) time.Duration {
	first := cmp.Or(time.Duration(g.first.Load()), now)
	last := cmp.Or(time.Duration(g.last.Load()), now)
	period := max(time.Duration(g.longest.Load()), now-last)
	if last-first < minSilence {
		return max(period, 2*(first-lifecycle.LeadTime))
	}
	return period
}

// total returns the sum so far, including a gap that is still open.
func (g *responseGaps) total(now time.Duration) time.Duration {
	sum := g.sum.Load()
	last := g.last.Load()
	if gap := int64(now) - last; last != 0 && gap >= int64(minSilence) {
		sum += gap
	}
	return time.Duration(sum)
}

// confirmObserver passes the times of the broker's responses to responseGaps.
type confirmObserver struct {
	event.NopLoad
	*responseGaps
}

// Settled implements event.LoadObserver. It skips unknown outcomes, which mean that the broker did
// not respond.
func (c confirmObserver) Settled(e event.Settled) {
	if e.Outcome != broker.Unknown {
		c.observe(e.At)
	}
}

// slowCounter counts durations above a bound. It is safe for concurrent use.
type slowCounter struct {
	bound time.Duration
	n     atomic.Int64
}

func (s *slowCounter) observe(d time.Duration) {
	if d > s.bound {
		s.n.Add(1)
	}
}

// slowResponses counts slow confirms and slow handler calls, with bounds that the network faults
// register before the run starts. It observes only runs that use the fault proxy.
type slowResponses struct {
	event.NopLoad
	event.NopWork
	confirms, handlers []*slowCounter // read-only once the run starts
}

// Settled implements event.LoadObserver.
func (s *slowResponses) Settled(e event.Settled) {
	if e.Outcome != broker.Confirmed {
		return
	}
	for _, counter := range s.confirms {
		counter.observe(e.At - e.Sent)
	}
}

// Handled implements event.WorkObserver.
func (s *slowResponses) Handled(e event.Handled) {
	for _, counter := range s.handlers {
		counter.observe(e.Finished - e.Started)
	}
}
