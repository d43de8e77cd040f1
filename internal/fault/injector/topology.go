package injector

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/fault"
	"spillway/internal/profile"
)

// bindingRemoved unbinds the work queues or the retry tiers, so that messages for them are
// unroutable.
func (r *Runner) bindingRemoved(f profile.Fault) fault.Fault {
	target := admin.WorkQueues
	if f.Binding == profile.BindingRetry {
		target = admin.RetryTiers
	}
	if r.Profile.Service.Configured() && target == admin.RetryTiers {
		return r.blockQueues(f, target)
	}
	unbound := r.Broker.Unbind(target)
	if r.Producer != nil {
		return r.unrouteEvents(f, unbound)
	}
	return &fault.HeldFault{
		Name: f.Kind, Unavailable: Unsupported(r.Profile, f), Ping: unbound.Ping,
		Hold: func(ctx context.Context) (func(context.Context) error, error) {
			restore, err := unbound.Inject(ctx)
			if err != nil {
				return nil, err
			}
			return func(ctx context.Context) error { return errors.Join(restore(ctx), r.awaitConfirms(ctx)) }, nil
		},
		Counters: func() []fault.Evidence {
			return []fault.Evidence{
				{Name: profile.CounterReturned, Value: float64(r.Messages.Counts().Returned)},
				{Name: profile.CounterCopiesRefused, Value: float64(r.evidence.copiesRefused.Load())},
			}
		},
	}
}

// awaitConfirms waits until the broker has responded to as many publishes as have been sent so far.
// On a busy machine the broker's returns of unroutable messages arrive late, and without the wait
// they would be missing from the fault's evidence.
func (r *Runner) awaitConfirms(ctx context.Context) error {
	publishes := r.Messages.Counts().Publishes
	for {
		c := r.Messages.Counts()
		if c.Confirmed+c.Returned+c.Nacked+c.Unknown >= publishes {
			return nil
		}
		if !broker.Wait(ctx, confirmPoll) {
			return ctx.Err()
		}
	}
}

const confirmPoll = 5 * time.Millisecond

// parkingUnavailable prevents messages from reaching the parking queue. With topology.park_via
// reject, the broker holds the messages that it cannot dead-letter, and their number is the
// evidence.
func (r *Runner) parkingUnavailable(f profile.Fault) fault.Fault {
	if r.Profile.Service.Configured() {
		return r.blockQueues(f, admin.Parking)
	}
	var held atomic.Int64
	disruption := r.Broker.Unbind(admin.Parking)
	if f.By == profile.ByLength {
		disruption = r.Broker.FillParking()
	}
	return &fault.HeldFault{
		Name: f.Kind, Unavailable: Unsupported(r.Profile, f), Ping: disruption.Ping,
		Hold: beforeRelease(disruption.Inject, func(ctx context.Context) { held.Store(r.Broker.Stuck(ctx)) }),
		Counters: func() []fault.Evidence {
			return []fault.Evidence{
				{Name: profile.CounterCopiesRefused, Value: float64(r.evidence.copiesRefused.Load())},
				{Name: profile.CounterDeadLettersHeld, Value: float64(held.Load())},
			}
		},
	}
}

// holdFunc is the type of fault.HeldFault.Hold.
type holdFunc = func(ctx context.Context) (func(context.Context) error, error)

// beforeRelease wraps hold so that sample is called just before the release.
func beforeRelease(hold holdFunc, sample func(context.Context)) holdFunc {
	return func(ctx context.Context) (func(context.Context) error, error) {
		release, err := hold(ctx)
		if err != nil {
			return nil, err
		}
		return func(ctx context.Context) error {
			sample(ctx)
			return release(ctx)
		}, nil
	}
}

// policyRemoved removes the broker policies that set the delays of the retry tiers. Messages in the
// tiers have no TTL until the policies are restored.
func (r *Runner) policyRemoved(f profile.Fault) fault.Fault {
	var overdue atomic.Int64
	removal := r.Broker.RemoveDelays()
	return &fault.HeldFault{
		Name: f.Kind, Unavailable: Unsupported(r.Profile, f), Ping: removal.Ping,
		Hold: beforeRelease(removal.Inject, func(ctx context.Context) { overdue.Store(r.overdueRetries(ctx)) }),
		Counters: func() []fault.Evidence {
			return []fault.Evidence{{Name: profile.CounterOverdueRetries, Value: float64(overdue.Load())}}
		},
	}
}

// overdueRetries returns how many more messages the broker reports in the retry tiers than the
// ledger expects from their delays. It returns 0 if the broker does not respond.
func (r *Runner) overdueRetries(ctx context.Context) int64 {
	ready, err := r.Depths(ctx)
	if err != nil {
		return 0
	}
	queued := 0
	for _, q := range r.Plan.TierQueues() {
		queued += ready[q.Queue]
	}

	v := r.Messages.View(r.Base.Now())
	withinDelay := v.RetryDebt - v.Overdue
	return max(0, int64(queued-withinDelay))
}
