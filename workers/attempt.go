package workers

import (
	"context"
	"errors"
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

// attempt runs one delivery through admission and the handler, and returns its settlement. With
// in-place retries it makes several attempts. hardStopCtx is cancelled by a hard stop, and
// channelCtx when the delivery's channel ends. beforeCommit may be nil.
func (s *Pool) attempt(hardStopCtx, channelCtx context.Context, d *broker.Delivery, beforeCommit func()) settlement {
	for {
		if settleAs := s.attemptOnce(hardStopCtx, channelCtx, d, beforeCommit); settleAs != inPlace {
			return settleAs
		}
		d.Headers.Retries++
	}
}

func (s *Pool) attemptOnce(hardStopCtx, channelCtx context.Context, d *broker.Delivery, beforeCommit func()) settlement {
	dequeuedAt := s.cfg.Base.Now()
	permit, err := s.admission.acquire(channelCtx)
	if err != nil {
		return s.notAdmitted(d, dequeuedAt)
	}

	started := dequeuedAt
	if s.admission.canBlock() {
		started = s.cfg.Base.Now()
	}

	s.earnTokens(d, started)
	// The handler continues when the channel ends. If it still commits, the inbox recognises the
	// redelivery as a duplicate.
	h := s.handle(inbox.BeforeCommit(hardStopCtx, beforeCommit), d)
	times := callTimes{dequeued: dequeuedAt, started: started, finished: s.cfg.Base.Now()}
	permit.release(healthOf(h.result))
	return s.conclude(hardStopCtx, channelCtx, d, &h, times)
}

// earnTokens adds a first attempt to the worker's retry budget.
func (s *Pool) earnTokens(d *broker.Delivery, at time.Duration) {
	if d.Headers.Retries == 0 && d.Headers.WaitingSince == 0 {
		s.tokens.First(at)
	}
}

// callTimes are when a handler took a message, was admitted, and returned.
type callTimes struct{ dequeued, started, finished time.Duration }

// conclude reports a finished attempt, and returns its settlement.
func (s *Pool) conclude(hardStopCtx, channelCtx context.Context, d *broker.Delivery, h *handled, t callTimes) settlement {
	if h.crashed {
		return requeue
	}
	if hardStopCtx.Err() != nil && h.class != 0 {
		return release // interrupted by the hard stop, which does not count as an attempt
	}

	s.cfg.Observer.Handled(event.Handled{
		Seq: d.Headers.Seq, Attempt: d.Headers.Attempt(), Worker: s.index, Scheduled: s.cfg.Base.FromMicros(d.Headers.ScheduledAt),
		SentAt: s.cfg.Base.FromMicros(d.Headers.SentAt), Delivered: s.cfg.Base.Offset(d.ReceivedAt), Started: t.started, Finished: t.finished, Result: h.result, Simulated: h.simulated,
		Conflict: h.class == retry.Transient && postgres.NotSerializable(h.err),
		Error:    errorText(h.err, d.MessageID),
		Warmup:   s.cfg.Base.FromMicros(d.Headers.ScheduledAt) < s.cfg.MeasureFrom,
		Redriven: d.Headers.RedrivenAt != 0, Admission: t.started - t.dequeued, PoolWait: h.poolWait, Database: h.databaseTime(t.finished),
		Batch: h.batch, Innocent: h.innocent, OverQuota: h.class != 0 && errors.Is(h.err, errOverQuota), NoCall: h.noCall,
	})

	if h.class == 0 {
		s.callKillHook(AfterCommit, d.Headers.Seq)
		return ack
	}
	return s.settle(channelCtx, d, *h)
}

// notAdmitted releases a delivery whose channel ended before admission let it start, and reports
// how long it waited for admission.
func (s *Pool) notAdmitted(d *broker.Delivery, dequeuedAt time.Duration) settlement {
	if !s.admission.canBlock() {
		return release
	}
	now := s.cfg.Base.Now()
	owner := session{pool: s}
	event.Release(s.cfg.Observer, event.Released{
		Seq: d.Headers.Seq, Attempt: d.Headers.Attempt(), Delivered: s.cfg.Base.Offset(d.ReceivedAt), At: now, Admission: now - dequeuedAt,
	}, owner.brokerParkReason(d))
	return releaseReported
}

// handled is the outcome of one handler call. class is 0 unless the call failed.
type handled struct {
	result event.Result
	class  retry.Class  // the kind of failure
	reason retry.Reason // set for a permanent failure
	err    error
	// simulated is true if the failure model injected the failure.
	simulated bool
	crashed   bool            // the failure model simulated a crash of the handler
	order     *envelope.Order // for a failure: the message, as far as it could be decoded

	batch    int // see event.Handled
	innocent bool
	noCall   bool

	inboxCalledAt time.Duration // when the inbox was called; 0 if it was not, or if it has no database
	poolWait      time.Duration
}

// databaseTime returns the time that a finished attempt spent in the database.
func (h *handled) databaseTime(finished time.Duration) time.Duration {
	if h.inboxCalledAt == 0 {
		return 0
	}
	return max(0, finished-h.inboxCalledAt-h.poolWait)
}

// handle is a worker's business logic: within the handler timeout, it turns one delivery into a
// database effect or a classified failure. It does not settle the delivery.
func (s *Pool) handle(ctx context.Context, d *broker.Delivery) handled {
	order, err := d.Order()
	c := s.callFor(d.Headers.Seq)
	var out handled
	switch {
	case d.MessageID == "":
		out = permanent(retry.EmptyID, errEmptyID)
		out.noCall = true
	case order.Type != "" && !envelope.KnownType(order.Type): // the message is for another service, so a decoding error does not matter
		out = s.apply(ctx, d, &order, inbox.Claim{Ignore: true})
		out.noCall = true
	case err != nil:
		out = permanent(decodeReason(err), err)
		out.noCall = true
	case !s.canTimeOut(&c.shares.Shares):
		out = s.work(ctx, d, &order, c)
	default:
		handlerCtx, cancel := context.WithTimeoutCause(ctx, s.cfg.HandlerTimeout, errHandlerTimeout)
		defer cancel()
		out = s.work(handlerCtx, d, &order, c)
	}

	if out.class != 0 {
		out.order = new(order) // copied so that order stays on the stack on the success path
	}
	return out
}

// canTimeOut is false for a handler that never blocks, whose cost the timer would dominate.
func (s *Pool) canTimeOut(shares *service.Shares) bool {
	canBlock := s.hasWork || shares.Time > 0 || shares.Delay > 0
	return canBlock && s.cfg.HandlerTimeout != 0
}

// work calls the simulated dependency (see Failing), and then applies the message.
func (s *Pool) work(ctx context.Context, d *broker.Delivery, o *envelope.Order, c call) handled {
	attempt := d.Headers.Attempt()
	var called response
	if s.cfg.InTransaction { // the call comes later, but the stock update needs to know of a refusal
		called.result = service.Draw(c.shares.OfMessage(), s.cfg.Failing.seed, d.Headers.Seq, attempt)
	} else {
		called = s.callDependency(ctx, c, d.Headers.Seq, attempt)
		if failure, isFailure := dependencyFailure(called); isFailure {
			return failure
		}
	}

	refuse := called.result == service.Refused
	if s.cfg.Effect != nil && !refuse {
		answer := s.cfg.Effect.Do(ctx, effect.Call{MessageID: d.MessageID, Attempt: attempt, Body: d.Body, TraceParent: d.Headers.TraceParent})
		if failure, isFailure := effectFailure(answer); isFailure {
			failure.noCall = s.cfg.InTransaction
			return failure
		}
		refuse = answer.Outcome == effect.Refused
	}

	if s.cfg.InTransaction {
		return s.applyAroundCall(ctx, d, o, c, inbox.Claim{Refuse: refuse})
	}
	return s.apply(ctx, d, o, inbox.Claim{Refuse: refuse, Hold: called.hold})
}

// dependencyFailure classifies what callDependency has returned. A refusal is no failure.
func dependencyFailure(r response) (handled, bool) {
	if r.err != nil {
		h := failed(retry.Transient, r.err)
		h.simulated = errors.Is(r.err, errOverQuota)
		return h, true
	}

	switch r.result {
	case service.Transient:
		return simulated(failed(retry.Transient, errSimulatedTransient)), true
	case service.Permanent:
		return simulated(permanent(retry.ForbiddenTransition, errSimulatedPermanent)), true
	case service.Unknown:
		return simulated(failed(retry.Unknown, errSimulatedUnknown)), true
	case service.Dies:
		return handled{crashed: true}, true
	default:
		return handled{}, false
	}
}

// applyAroundCall is apply with a call of the dependency inside the transaction.
func (s *Pool) applyAroundCall(ctx context.Context, d *broker.Delivery, o *envelope.Order, c call, claim inbox.Claim) handled {
	var failure handled
	var wasCalled, hasFailed bool
	h := s.apply(inbox.AfterUpdate(ctx, func() error {
		wasCalled = true
		failure, hasFailed = dependencyFailure(s.callDependency(ctx, c, d.Headers.Seq, d.Headers.Attempt()))
		if hasFailed {
			return errCallFailed
		}
		return nil
	}), d, o, claim)

	if !hasFailed {
		h.noCall = !wasCalled // as for a duplicate
		return h
	}

	failure.inboxCalledAt = h.inboxCalledAt
	failure.poolWait = h.poolWait
	return failure
}

// apply passes a message to the inbox, which applies it to the database. c has what the message does not say.
func (s *Pool) apply(ctx context.Context, d *broker.Delivery, o *envelope.Order, c inbox.Claim) handled {
	fillClaim(&c, d, o)
	calledAt := s.inboxCallTime()
	result, poolWait, err := inbox.ApplyTimed(ctx, s.cfg.Inbox, c)
	h := handled{result: result}
	if err != nil {
		h = databaseFailure(err)
	}
	h.inboxCalledAt = calledAt
	h.poolWait = poolWait
	return h
}

func fillClaim(c *inbox.Claim, d *broker.Delivery, o *envelope.Order) {
	c.MessageID = d.MessageID
	c.Seq = d.Headers.Seq
	c.Instance = d.Headers.Instance
	c.SKU = o.Data.SKU
	c.Count = o.Data.Count
	c.OrderID = o.Aggregate.ID
	c.Version = o.Aggregate.Version
	c.CorrelationID = o.CorrelationID
}

// inboxCallTime returns handled.inboxCalledAt for a call that starts now.
func (s *Pool) inboxCallTime() time.Duration {
	if _, none := s.cfg.Inbox.(inbox.None); none {
		return 0
	}
	return s.cfg.Base.Now()
}

// effectFailure classifies the result of an external effect. Done and Refused are not failures.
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
	errHandlerTimeout = errors.New("the handler timed out")
	errCallFailed     = errors.New("the call inside the transaction failed")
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

// databaseFailure classifies an inbox error.
func databaseFailure(err error) handled {
	if _, early := errors.AsType[*inbox.GapError](err); early {
		return handled{result: event.Early, class: retry.NotYet, err: err}
	}

	switch postgres.Classify(err) {
	case postgres.Transient: // includes a COMMIT without a response: if it succeeded, the retry is a duplicate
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
