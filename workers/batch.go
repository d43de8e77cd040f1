package workers

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/workers/inbox"
	"spillway/workers/retry"
	"spillway/workers/service"
)

// Batch makes a handler take several messages of one class in one call. The call lasts one service time, plus PerMessage
// for each, and their effects commit together. Config.Concurrency, admission, the timeout and transient failures count
// calls. The zero value disables batches.
type Batch struct {
	Size       int
	Linger     time.Duration // how long a free handler waits for a batch to fill
	PerMessage time.Duration
	Isolate    bool // a permanent failure fails only its message; otherwise the whole batch is retried
}

var errOtherMessage = errors.New("another message of the batch failed permanently")

// member is a message in a batch.
type member struct {
	delivery *broker.Delivery
	order    envelope.Order
	handled
}

// attemptBatch is attempt for a batch. It passes each settlement to done, which must be safe for concurrent use.
func (s *Pool) attemptBatch(hardStopCtx, channelCtx context.Context, batch []*broker.Delivery, done func(handlerResult)) {
	members := s.decodeBatch(hardStopCtx, channelCtx, batch, done)
	if len(members) == 0 {
		return
	}

	times := callTimes{dequeued: s.cfg.Base.Now()}
	permit, err := s.admission.acquire(channelCtx)
	if err != nil {
		done(handlerResult{members[0].delivery, s.notAdmitted(members[0].delivery, times.dequeued)}) // reports the handler's wait, once
		for _, m := range members[1:] {
			done(handlerResult{m.delivery, release})
		}
		return
	}

	times.started = s.cfg.Base.Now()
	for _, m := range members {
		s.earnTokens(m.delivery, times.started)
	}

	permit.release(s.handleBatch(hardStopCtx, members))
	times.finished = s.cfg.Base.Now()

	var failures sync.WaitGroup // each waits for the confirm of its copy, or sleeps
	for _, m := range members {
		m.batch = len(members)
		m.handled.order = &m.order
		conclude := func() {
			done(handlerResult{m.delivery, s.conclude(hardStopCtx, channelCtx, m.delivery, &m.handled, times)})
		}

		if m.class == 0 {
			conclude()
		} else {
			failures.Go(conclude)
		}
	}

	failures.Wait()
}

// decodeBatch returns the messages for the call. Each of the others, such as one that cannot be decoded, gets an attempt of its own.
func (s *Pool) decodeBatch(hardStopCtx, channelCtx context.Context, batch []*broker.Delivery, done func(handlerResult)) (members []*member) {
	for _, d := range batch {
		order, err := d.Order()
		switch {
		case channelCtx.Err() != nil:
			done(handlerResult{d, release})
		case err == nil && d.MessageID != "" && envelope.KnownType(order.Type):
			members = append(members, &member{delivery: d, order: order})
		default:
			done(handlerResult{d, s.attempt(hardStopCtx, channelCtx, d, nil)})
		}
	}
	return members
}

// handleBatch is handle for a batch. It sets the outcome of each member, and returns what the call says about the
// dependencies.
func (s *Pool) handleBatch(ctx context.Context, members []*member) health {
	first := &members[0].delivery.Headers
	c := s.callFor(first.Seq)
	c.batch = len(members)

	if s.canTimeOut(&c.shares.Shares) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, s.cfg.HandlerTimeout, errHandlerTimeout)
		defer cancel()
	}

	called := s.callDependency(ctx, c, first.Seq, first.Attempt())
	if failure, isFailure := dependencyFailure(called); isFailure {
		for _, m := range members {
			m.handled = failure
		}
		return healthOf(failure.result)
	}

	sound, claims := s.drawMembers(members, c.class)
	if len(sound) == len(members) || (s.cfg.Batch.Isolate && len(sound) > 0) {
		claims[0].Hold = called.hold
		s.applyBatch(ctx, sound, claims)
	}

	if !s.cfg.Batch.Isolate && retryAll(members) {
		return inconclusive
	}
	if i := slices.IndexFunc(members, func(m *member) bool { return healthOf(m.result) != inconclusive }); i >= 0 {
		return healthOf(members[i].result)
	}
	return inconclusive
}

// drawMembers sets the simulated failures of single messages, and returns the other members with their claims.
func (s *Pool) drawMembers(members []*member, class int) (sound []*member, claims []inbox.Claim) {
	shares := *s.cfg.Failing.current(s.index, class)
	shares.Shares = shares.OfMessage()

	for _, m := range members {
		result := s.cfg.Failing.draw(&shares, m.delivery.Headers.Seq, m.delivery.Headers.Attempt())
		var isFailure bool
		if m.handled, isFailure = dependencyFailure(response{result: result}); isFailure {
			continue
		}
		claim := inbox.Claim{Refuse: result == service.Refused}
		fillClaim(&claim, m.delivery, &m.order)
		sound = append(sound, m)
		claims = append(claims, claim)
	}
	return sound, claims
}

func (s *Pool) applyBatch(ctx context.Context, members []*member, claims []inbox.Claim) {
	calledAt := s.inboxCallTime()
	outcomes, poolWait := inbox.ApplyTogether(ctx, s.cfg.Inbox, claims, s.cfg.Batch.Isolate)
	for i, m := range members {
		m.result = outcomes[i].Result
		if err := outcomes[i].Err; err != nil {
			m.handled = databaseFailure(err)
		}
		m.inboxCalledAt = calledAt
		m.poolWait = poolWait
	}
}

// retryAll turns a permanent failure of any member into a retry of every member that was not applied, and reports whether
// there was one.
func retryAll(members []*member) bool {
	if !slices.ContainsFunc(members, func(m *member) bool { return m.class == retry.Permanent || m.crashed }) {
		return false
	}

	for _, m := range members {
		if isCommitted := m.class == 0 && m.result != 0; isCommitted {
			continue
		}
		m.innocent = (m.class == 0 && !m.crashed) || errors.Is(m.err, inbox.ErrOtherClaim)
		if m.innocent || m.crashed {
			m.err = errOtherMessage
		}
		m.crashed = false
		m.class = retry.Transient
		m.result = event.Transient
	}
	return true
}
