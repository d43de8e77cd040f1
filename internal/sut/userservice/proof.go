package userservice

import (
	"context"
	"slices"

	"spillway/internal/broker/admin"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/diagnosis"
)

// This file has what keeps a run from reporting a failure without proof.

// missing implements sut.Consumers.Missing.
func (u *System) missing(ctx context.Context) int {
	if u.producer != nil {
		if n := u.producer.Outstanding(ctx); n > 0 || u.Profile.EndsAtQueue() {
			return n
		}
	}
	if u.unchecked() || u.mayIgnoreRest() || u.effects.Load().Failing() {
		return 0
	}
	n := u.unfinished() - u.withoutResult()
	if n > 0 && u.vhost != nil {
		n -= u.parkedInVhost(ctx)
	}
	if u.mayHaveDiscarded(n) {
		return 0
	}
	return n
}

// withoutResult counts the open messages that a drill need not wait for, since no row names their type.
func (u *System) withoutResult() int {
	if u.Pairing == nil || len(u.Pairing.UnnamedTypes) == 0 || !u.Profile.Unchecked() || !u.commits.Names() {
		return 0
	}
	return u.watcher.Load().CountUnresolved(func(seq int64) bool { return slices.Contains(u.Pairing.UnnamedTypes, u.wiring.Load().TypeOf(seq)) })
}

// mayHaveDiscarded reports whether a drain need not wait for n messages, since they may be invalid ones that
// the service has dropped, and it has stopped finishing any.
func (u *System) mayHaveDiscarded(n int) bool {
	if !u.Profile.Service.DiscardsInvalid || len(u.Profile.Load.Bad) == 0 || u.wiring.Clock.Now()-u.watcher.Load().LastHandled() < result.StallTime {
		return false
	}
	for seq := range u.wiring.Messages.Counts().Offered {
		if u.wiring.Load().IsBad(seq) {
			n--
		}
	}
	return n <= 0
}

// unfinished returns the number of confirmed messages that no event has reported as applied or parked.
func (u *System) unfinished() int {
	c := u.wiring.Messages.Counts()
	if u.producer != nil { // a confirm does not prove that an event was enqueued
		_, delivered := u.producer.Traffic()
		return int(delivered - c.Applied - c.Parked)
	}
	return int(c.Confirmed - c.Repeated - c.Applied - c.Parked)
}

// timer implements sut.Consumers.Timer. A stall of the database pauses a service as a rebalance does.
func (u *System) timer(ctx context.Context) (admin.Progress, error) {
	if timeout := u.Profile.Service.PendingTimeout; timeout > 0 && u.producer.InOutbox() > 0 {
		return admin.Progress{Timer: "service.pending_timeout", Hold: timeout, Hidden: u.producer.InOutbox()}, nil
	}
	p, err := u.brokerTimer(ctx)
	if err == nil && !p.Paused && u.db != nil && !u.Plan.InUse && u.db.Stalled(ctx) {
		p.Timer = "a stall of PostgreSQL"
		p.Paused = true
	}
	return p, err
}

// brokerTimer returns the broker's timer. On RabbitMQ that is the TTL of a retry queue. It matters only
// in a run without faults: after a fault or an invalid message, retries are expected to wait.
func (u *System) brokerTimer(ctx context.Context) (p admin.Progress, err error) {
	if namespace, ok := u.Namespace.(admin.Timed); ok {
		return namespace.Progress(ctx, u.Plan.Work)
	}
	if len(u.Profile.Faults)+len(u.Profile.Load.Bad) > 0 {
		return p, nil
	}
	p.Timer = "the TTL of a retry queue"
	waiting := u.view().InTier
	for _, tier := range u.Plan.Tiers {
		for _, q := range tier.Queues {
			if waiting[tier.Name] > 0 && q.Delay > p.Hold {
				p.Hold = q.Delay
				p.Hidden = waiting[tier.Name]
			}
		}
	}
	return p, nil
}

// doubtLosses records why messages that the audit has not found need not be lost, and which of them are.
func (u *System) doubtLosses(facts *lifecycle.Facts, truth *account.Truth) {
	p := u.Profile
	if u.Unobserved || p.EndsAtQueue() {
		return
	}
	isSuspect := !facts.Interrupted && !u.effects.Load().Failing() && validate.SetupIsSuspect(p, u.wiring.Messages.Counts().Confirmed, truth)
	if !u.unchecked() {
		u.doubtUnreported(facts, isSuspect, truth)
		return
	}
	u.markDropped(diagnosis.Requeued, truth)           // a consumer whose channel closed may have had an unseen effect
	switch written, read := u.commits.FirstWrites(); { // loss is unknown anyway, and the effects may be elsewhere
	case !isSuspect || !read:
	case len(written) > 0:
		u.suspicion = result.CodeNoKnownID
	case validate.IsCalm(p) && !u.commits.HasUnlogged():
		u.suspicion = result.CodeSetupSuspect
	}
}

// doubtUnreported is doubtLosses for a run that knows which messages were handled.
func (u *System) doubtUnreported(facts *lifecycle.Facts, isSuspect bool, truth *account.Truth) {
	if !isSuspect {
		u.markDropped(diagnosis.Requeued|diagnosis.Released, truth)
	}
	validate.DoubtUnfinished(facts.Drain, u.Profile.Drain.Timeout, truth)
	switch {
	case isSuspect:
		u.suspicion = result.CodeSetupSuspect
		truth.Inconclusive(validate.NoEffect)
	case !u.Profile.Unchecked() && u.producer == nil:
		u.overdue = u.watcher.Load().Stored(u.stoppedAt).Doubt(truth, u.JobLimit)
	}
}

// markLate records the events of a drill that the service may have skipped as outdated.
func (u *System) markLate(truth *account.Truth) {
	cameLate := u.cameLate()
	if cameLate == nil || u.Effects == nil {
		return
	}
	for seq := range truth.Span() {
		if cameLate(seq) {
			truth.Late[seq] = true
		}
	}
}

// markDropped records the messages that no queue has, although their last delivery ended in one of the ways.
func (u *System) markDropped(ways diagnosis.Flag, truth *account.Truth) {
	if !u.seesWire() || !u.tapNamesDeliveries() || u.producer != nil || !truth.Complete() {
		return
	}
	u.recorder.Read(func(w *diagnosis.Wire) {
		for seq := range w.Returned(ways) {
			if !truth.Found(seq) {
				truth.Dropped(seq)
			}
		}
	})
}

// refusal returns the error with which the broker first refused the service, or "".
func (u *System) refusal() string {
	if u.tap == nil {
		return ""
	}
	return u.tap.Refusal()
}
