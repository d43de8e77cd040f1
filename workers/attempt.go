package workers

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/postgres"
	"spillway/workers/effect"
	"spillway/workers/inbox"
	"spillway/workers/retry"
	"spillway/workers/service"
)

// attempt runs one delivery through gate and handler and finds its settlement, after several attempts where they are made in place. abort is
// the hard stop, channel ends with the delivery's channel; commit is called before the COMMIT, nil is nobody.
func (s *Service) attempt(abort, channel context.Context, d *broker.Delivery, commit func()) settlement {
	for {
		if how := s.attemptOnce(abort, channel, d, commit); how != inPlace {
			return how
		}
		d.Headers.Retries++
	}
}

func (s *Service) attemptOnce(abort, channel context.Context, d *broker.Delivery, commit func()) settlement {
	taken := s.cfg.Base.Now()
	permit, err := s.admission.enter(channel)
	if err != nil {
		return s.notAdmitted(d, taken)
	}
	started := taken
	if s.admission.limits() {
		started = s.cfg.Base.Now()
	}
	if d.Headers.Retries == 0 && d.Headers.WaitingSince == 0 {
		s.tokens.First(started)
	}
	// The handler goes on when the channel ends: it may still commit, and the inbox absorbs the redelivery.
	h := s.handle(inbox.BeforeCommit(abort, commit), d)
	finished := s.cfg.Base.Now()
	permit.leave(fared(h.result))
	if h.dead {
		return requeue
	}
	if abort.Err() != nil && h.class != 0 {
		return release // cut off by the hard stop: no attempt of the message's own
	}
	s.cfg.Observer.Handled(event.Handled{
		Seq: d.Headers.Seq, Attempt: d.Headers.Attempt(), Scheduled: s.cfg.Base.FromMicros(d.Headers.ScheduledAt),
		SentAt: s.cfg.Base.FromMicros(d.Headers.SentAt), Delivered: s.cfg.Base.Offset(d.ReceivedAt), Started: started, Finished: finished, Result: h.result, Simulated: h.simulated,
		Conflict: h.class == retry.Transient && postgres.NotSerializable(h.err),
		Error:    errorText(h.err, d.MessageID),
		Warmup:   s.cfg.Base.FromMicros(d.Headers.ScheduledAt) < s.cfg.MeasureFrom,
		Redriven: d.Headers.RedrivenAt != 0, Admission: started - taken, PoolWait: h.poolWait, Database: h.database(finished),
	})
	if h.class == 0 {
		s.atPoint(AfterCommit, d.Headers.Seq)
	}
	return s.settle(channel, d, h)
}

// notAdmitted releases a delivery whose channel has ended before its attempt, and reports how long it waited.
func (s *Service) notAdmitted(d *broker.Delivery, taken time.Duration) settlement {
	if !s.admission.limits() {
		return release
	}
	now, owner := s.cfg.Base.Now(), session{service: s}
	event.LetGo(s.cfg.Observer, event.Released{
		Seq: d.Headers.Seq, Attempt: d.Headers.Attempt(), Delivered: s.cfg.Base.Offset(d.ReceivedAt), At: now, Admission: now - taken,
	}, owner.parkedFor(d))
	return released
}

// handled is what came of one call.
type handled struct {
	result event.Result
	class  retry.Class  // of a failure
	reason retry.Reason // of a permanent failure
	err    error
	// simulated says that the failure model asked for the failure.
	simulated bool
	dead      bool            // the handler ended without a result
	order     *envelope.Order // of a failure, as far as it could be read

	applying time.Duration // when the inbox was called; 0 if it was not, or has no database
	poolWait time.Duration
}

// database returns how long an attempt that has finished was at the database.
func (h *handled) database(finished time.Duration) time.Duration {
	if h.applying == 0 {
		return 0
	}
	return max(0, finished-h.applying-h.poolWait)
}

// handle is the business code of a worker: it turns one delivery into an effect in the database, or into a classed
// failure, within the handler's time-out. It settles nothing.
func (s *Service) handle(ctx context.Context, d *broker.Delivery) handled {
	order, err := envelope.Decode(d.Body)
	var out handled
	switch {
	case d.MessageID == "":
		out = permanent(retry.EmptyID, errEmptyID)
	case order.Type != "" && !envelope.KnownType(order.Type): // before its schema is judged: it is not for this service
		out = s.apply(ctx, d, &order, inbox.Claim{Ignore: true})
	case err != nil:
		out = permanent(decodeReason(err), err)
	case s.cfg.HandlerTimeout == 0:
		out = s.work(ctx, d, &order)
	default:
		bounded, cancel := context.WithTimeoutCause(ctx, s.cfg.HandlerTimeout, errHandlerTimeout)
		defer cancel()
		out = s.work(bounded, d, &order)
	}
	if out.class != 0 {
		out.order = new(order) // a copy, so that the order of a success stays on the stack
	}
	return out
}

// work spends the service time, meets the fate that the profile gave the attempt, and applies the message.
func (s *Service) work(ctx context.Context, d *broker.Delivery, o *envelope.Order) handled {
	seq, attempt := d.Headers.Seq, d.Headers.Attempt()
	if t := s.cfg.ServiceTime.Draw(seq, attempt); t > 0 && !broker.Wait(ctx, s.capacity.Call(s.cfg.Base.Now(), t)) {
		return failed(retry.Transient, context.Cause(ctx))
	}
	fate := s.cfg.Failing.draw(seq, attempt)
	switch fate {
	case service.Transient:
		return simulated(failed(retry.Transient, errSimulatedTransient))
	case service.Permanent:
		return simulated(permanent(retry.ForbiddenTransition, errSimulatedPermanent))
	case service.Unknown:
		return simulated(failed(retry.Unknown, errSimulatedUnknown))
	case service.Dies:
		return handled{dead: true}
	}
	refuse := fate == service.Refused
	if s.cfg.Effect != nil && !refuse {
		answer := s.cfg.Effect.Do(ctx, effect.Call{MessageID: d.MessageID, Attempt: attempt, Body: d.Body, TraceParent: d.Headers.TraceParent})
		if failure, isFailure := effectFailure(answer); isFailure {
			return failure
		}
		refuse = answer.Outcome == effect.Refused
	}
	return s.apply(ctx, d, o, inbox.Claim{Refuse: refuse})
}

// apply completes the claim of a message and hands it to the inbox.
func (s *Service) apply(ctx context.Context, d *broker.Delivery, o *envelope.Order, c inbox.Claim) handled {
	c.MessageID, c.Seq, c.Instance = d.MessageID, d.Headers.Seq, d.Headers.Instance
	c.SKU, c.Count = o.Data.SKU, o.Data.Count
	c.OrderID, c.Version, c.CorrelationID = o.Aggregate.ID, o.Aggregate.Version, o.CorrelationID
	var applying time.Duration
	if _, none := s.cfg.Inbox.(inbox.None); !none {
		applying = s.cfg.Base.Now()
	}
	result, poolWait, err := inbox.ApplyTimed(ctx, s.cfg.Inbox, c)
	h := handled{result: result}
	if err != nil {
		h = databaseFailure(err)
	}
	h.applying, h.poolWait = applying, poolWait
	return h
}

// effectFailure classes an answer from outside the database; done and refused are none.
func effectFailure(a effect.Answer) (handled, bool) {
	switch a.Outcome {
	case effect.Done, effect.Refused:
		return handled{}, false
	case effect.Transient:
		return failed(retry.Transient, a.Err), true
	case effect.Permanent:
		return permanent(retry.ForbiddenTransition, a.Err), true
	default:
		return failed(retry.Unknown, a.Err), true
	}
}

var (
	errEmptyID        = errors.New("the message id is empty")
	errHandlerTimeout = errors.New("the handler's time is up")
)

func decodeReason(err error) retry.Reason {
	switch {
	case errors.Is(err, envelope.ErrUnknownSchema):
		return retry.UnknownSchema
	case errors.Is(err, envelope.ErrMissingField):
		return retry.MissingField
	default:
		return retry.BadJSON
	}
}

// databaseFailure classes an error of the inbox.
func databaseFailure(err error) handled {
	if _, early := errors.AsType[*inbox.GapError](err); early {
		return handled{result: event.Early, class: retry.NotYet, err: err}
	}
	switch postgres.Classify(err) {
	case postgres.Transient: // also a COMMIT without an answer: if it happened, the retry is a duplicate
		return failed(retry.Transient, err)
	case postgres.Permanent:
		return permanent(retry.Constraint, err)
	default:
		return failed(retry.Unknown, err)
	}
}

func simulated(h handled) handled {
	h.simulated = true
	return h
}

func permanent(reason retry.Reason, err error) handled {
	return handled{result: event.Permanent, class: retry.Permanent, reason: reason, err: err}
}

func failed(class retry.Class, err error) handled {
	result := event.Transient
	if class == retry.Unknown {
		result = event.UnknownError
	}
	return handled{result: result, class: class, err: err}
}

// Failures that the profile asks for. They stand for what a real handler meets.
var (
	errSimulatedTransient = errors.New("simulated: a downstream service timed out")
	errSimulatedPermanent = errors.New("simulated: the order is in a state that forbids this transition")
	errSimulatedUnknown   = errors.New("simulated: an error of no known class")
)

// Failing is the failure model: shares that hold all the time and, while a fault window is open, others in their place.
// It is safe for concurrent use.
type Failing struct {
	usual     service.Shares
	seed      uint64
	window    atomic.Pointer[service.Shares]
	simulated atomic.Int64
}

// NewFailing returns the model with its usual shares.
func NewFailing(usual service.Shares, seed uint64) *Failing {
	return &Failing{usual: usual, seed: seed}
}

// Open puts other shares in place of the usual ones, until Close.
func (f *Failing) Open(s service.Shares) { f.window.Store(&s) }

// Close ends the window.
func (f *Failing) Close() { f.window.Store(nil) }

// Simulated returns how many attempts failed or were refused by the model so far: the mark that a window leaves.
func (f *Failing) Simulated() int64 { return f.simulated.Load() }

// draw returns the fate of one attempt.
func (f *Failing) draw(seq int64, attempt int) service.SimulatedResult {
	shares := f.usual
	if w := f.window.Load(); w != nil {
		shares = *w
	}
	fate := service.Draw(shares, f.seed, seq, attempt)
	if fate != service.None {
		f.simulated.Add(1)
	}
	return fate
}
