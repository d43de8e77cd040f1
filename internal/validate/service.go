package validate

import (
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// maxIdleWhileWorking returns for how long a service may be idle, and still count as working on the
// messages that it has stored for later. The limit grows with the drain, since a service that has
// worked through most of a long drain may just be slow.
func maxIdleWhileWorking(drainTimeout time.Duration) time.Duration {
	return max(time.Second, min(drainTimeout/5, result.StallTime))
}

// DoubtUnfinished records that the missing messages need not be lost, if a user's service was still at work
// when the drain ended. d may be nil.
func DoubtUnfinished(d *result.Drain, timeout time.Duration, truth *account.Truth) {
	if d != nil && !d.Completed && d.IdleSeconds < maxIdleWhileWorking(timeout).Seconds() {
		truth.Inconclusive("the service was still applying messages when the drain ended, so it may yet apply the missing ones; raise drain.timeout")
	}
}

// SetupIsSuspect reports whether no confirmed message took effect, although nothing was broken on purpose.
// Such a run says nothing about the service.
func SetupIsSuspect(p *profile.Profile, confirmed int64, truth *account.Truth) bool {
	invalid := 0.0
	for _, bad := range p.Load.Bad {
		invalid += bad.Share
	}
	return confirmed > 0 && truth.HandledCount() == 0 && len(p.Faults) == 0 && invalid < 1 && p.Service.Dependency.Refused() < 1
}

// Acks is the evidence about the applied messages that the broker requeued when the run stopped a service.
type Acks struct {
	Account  *account.Account
	Drain    *result.Drain
	HeldIdle *int64 // those that the proxy saw the idle service holding; nil without a proxy
	TimedOut int64  // those whose consumer the broker had stopped
}

// Count sets m.Unacked and m.NeverAcked, as far as they are known.
func (e Acks) Count(p *profile.Profile, m *result.Messages) {
	a := e.Account
	mayBeHidden := a.Unacked == 0 && a.Hidden > a.Unreadable // some messages that could not be read may be applied ones
	if len(a.Unaudited) > 0 || mayBeHidden {
		return
	}
	m.Unacked = &a.Unacked
	never := neverAcked(p, a.Unacked-e.TimedOut, m.Applied, e.Drain, e.HeldIdle)
	// A service that never acks also runs into the consumer timeout, so after a timeout a count of 0 proves nothing.
	if e.TimedOut == 0 || result.OrZero(never) > 0 {
		m.NeverAcked = never
	}
}

// neverAcked returns how many of the requeued messages, which were applied and are back in the work
// queue, the service failed to ack. It returns nil if that is unknown.
//
// After a drain timeout, a fault or a replay, they may be duplicates that the service had not
// reached yet. They then count only with further proof: all applied messages are back, or the proxy
// saw the idle service holding them (heldIdle, which is nil without a proxy), or the service
// stopped making progress.
func neverAcked(p *profile.Profile, requeued, applied int64, drain *result.Drain, heldIdle *int64) *int64 {
	faults := len(p.Faults) > 0
	switch {
	case requeued == 0:
		return &requeued
	case drain == nil, faults && drain.TooShort(): // a process that was killed may still hold them
		return nil
	case drain.Completed && !faults && p.Publish.Replay.Share == 0, requeued >= applied:
		return &requeued
	case heldIdle != nil:
		return heldIdle
	case !drain.Completed && drain.Waiting == 0 && drain.IdleSeconds >= result.StallTime.Seconds():
		return &requeued
	default:
		return nil
	}
}
