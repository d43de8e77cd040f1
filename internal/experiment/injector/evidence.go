package injector

import (
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/experiment/part"
	"spillway/internal/fault"
	"spillway/internal/profile"
)

// evidence counts what shows that a fault had an effect, and that nobody else counts. It hears a run only if that has faults: each event
// would cost every message. It implements event.WorkObserver and is safe for concurrent use.
type evidence struct {
	event.NopWork
	transient     atomic.Int64 // attempts that failed with a transient error of the database's own
	copiesRefused atomic.Int64 // publishes of the workers that were returned or nacked
	confirms      answerGaps   // of the broker towards the producer
	effects       answerGaps   // of the database towards the handlers
}

// Handled implements event.WorkObserver.
func (s *evidence) Handled(e event.Handled) {
	if e.Result == event.Transient && !e.Simulated {
		s.transient.Add(1)
	}
	s.effects.heard(e.Finished)
}

// Republished implements event.WorkObserver.
func (s *evidence) Republished(outcome broker.Outcome, _ time.Duration) {
	if outcome == broker.Returned || outcome == broker.Nacked {
		s.copiesRefused.Add(1)
	}
}

const evidenceTransient = "transient_failures"

// ofDatabase reports whether a mark is one that handlers leave when the database does not answer.
func ofDatabase(e fault.Evidence) bool { return e.Name == evidenceTransient }

// databaseEvidence are what a database that does not answer leaves behind.
func (r *Runner) databaseEvidence() []fault.Evidence {
	return []fault.Evidence{
		{Name: evidenceTransient, Value: float64(r.evidence.transient.Load())},
		{Name: "silent_seconds", Value: r.evidence.effects.total(r.Base.Now()).Seconds()},
	}
}

// answerGapEvidence are what a broker that does not answer leaves behind.
func (r *Runner) answerGapEvidence() []fault.Evidence {
	silent := fault.Evidence{Name: "silent_seconds", Value: r.confirmSilence(r.Base.Now()).Seconds()}
	return append([]fault.Evidence{silent}, r.reconnectEvidence()...)
}

// confirmSilence returns the time without an answer to a publish. It ends with the last confirm of the load, even if a node is still restarting.
func (r *Runner) confirmSilence(now time.Duration) time.Duration {
	l, c := &r.Profile.Load, r.Messages.Counts()
	if now > part.LeadTime+l.Warmup+l.Duration && c.Offered > 0 && c.Confirmed-c.Repeated+c.Shed >= c.Offered {
		now = time.Duration(r.evidence.confirms.last.Load())
	}
	return r.evidence.confirms.total(now)
}

// blockedEvidence are what a broker leaves behind that does not want to hear of more.
func (r *Runner) blockedEvidence() []fault.Evidence {
	return []fault.Evidence{{Name: "blocked_seconds", Value: r.Links.BlockedFor(r.Base.Now()).Seconds()}}
}

func (r *Runner) reconnectEvidence() []fault.Evidence {
	return []fault.Evidence{{Name: "reconnects", Value: float64(r.Links.Reconnects())}}
}

// redelivered is the mark of deliveries that the broker had made before.
func (r *Runner) redelivered() fault.Evidence {
	return fault.Evidence{Name: "redelivered", Value: float64(r.Messages.Counts().Redelivered), Informative: redeliversAnyway(r.Profile)}
}

// redeliversAnyway reports whether messages go back to the broker without any fault, so that their coming again proves none: a strategy
// that returns what failed, or handlers that die.
func redeliversAnyway(p *profile.Profile) bool {
	return !p.Topology.Copies() || p.Workers.Fail.Dies > 0
}

// minSilence is how long nothing must be heard for it to be a silence: several times what passes between two answers at a
// low rate, less than any fault lasts.
const minSilence = 250 * time.Millisecond

// answerGaps adds up the time in which nothing was heard. It is the evidence of a fault during which nobody can reconnect, so
// that no reconnect is counted. The zero value has heard nothing yet, and counts from the first time it does. It is safe for
// concurrent use; answers that overtake each other make it short by as much.
type answerGaps struct {
	last atomic.Int64 // when something was heard last, in nanoseconds; 0 never
	sum  atomic.Int64
}

// heard notes that something was heard.
func (s *answerGaps) heard(at time.Duration) {
	last := s.last.Swap(int64(at))
	if gap := int64(at) - last; last != 0 && gap >= int64(minSilence) {
		s.sum.Add(gap)
	}
}

// total returns the sum so far, with the silence of now.
func (s *answerGaps) total(now time.Duration) time.Duration {
	sum, last := s.sum.Load(), s.last.Load()
	if gap := int64(now) - last; last != 0 && gap >= int64(minSilence) {
		sum += gap
	}
	return time.Duration(sum)
}

// confirmsHeard lets evidence hear the load side: of all its events only that an answer has come.
type confirmsHeard struct {
	event.NopLoad
	*answerGaps
}

// Settled implements event.LoadObserver. That an outcome is unknown is no answer.
func (c confirmsHeard) Settled(e event.Settled) {
	if e.Outcome != broker.Unknown {
		c.heard(e.At)
	}
}

// slow counts what took longer than a bound. It is safe for concurrent use.
type slow struct {
	bound time.Duration
	n     atomic.Int64
}

func (s *slow) took(d time.Duration) {
	if d > s.bound {
		s.n.Add(1)
	}
}

// slowAnswers counts slow confirms and slow handler calls, by the bounds that the faults of the run ask for before anything runs. It
// hears a run only if there is such a fault.
type slowAnswers struct {
	event.NopLoad
	event.NopWork
	confirms, handlers []*slow // not written to once the run goes on
}

// Settled implements event.LoadObserver.
func (s *slowAnswers) Settled(e event.Settled) {
	if e.Outcome != broker.Confirmed {
		return
	}
	for _, one := range s.confirms {
		one.took(e.At - e.Sent)
	}
}

// Handled implements event.WorkObserver.
func (s *slowAnswers) Handled(e event.Handled) {
	for _, one := range s.handlers {
		one.took(e.Finished - e.Started)
	}
}
