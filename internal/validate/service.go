package validate

import (
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// maxIdleWhileWorking returns for how long a service may be idle, and still count as working on the
// messages that it has stored for later. The limit grows with the drain, since a service that has
// worked through most of a long drain may just be slow. It is a fifth of the timeout, but from 1 to 5 s.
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

// SetupIsSuspect reports whether no confirmed message took effect, although the profile lets some succeed.
// The profile then probably does not fit the service, and the run says nothing about its guarantees.
func SetupIsSuspect(p *profile.Profile, confirmed int64, truth *account.Truth) bool {
	invalidShare := 0.0
	for _, bad := range p.Load.Bad {
		invalidShare += bad.Share
	}
	refusedShare := p.Service.Dependency.Refused() // of the service's calls to the stand-in
	someShouldSucceed := len(p.Faults) == 0 && invalidShare < 1 && refusedShare < 1
	return confirmed > 0 && truth.HandledCount() == 0 && someShouldSucceed
}

// Acks is the evidence about the applied messages that the broker requeued when the run stopped a service.
type Acks struct {
	Account  *account.Account
	Drain    *result.Drain
	HeldIdle *int64 // how many of them the wire observer saw the idle service holding; nil without that observer
	TimedOut int64  // how many of them the broker had taken back at its consumer timeout
}

// Count sets m.Unacked, the applied messages that are back in the work queue, and m.NeverAcked, those of them that the
// service provably failed to ack. Each stays nil if it is unknown.
func (e Acks) Count(p *profile.Profile, m *result.Messages) {
	a := e.Account
	// Hidden counts all messages that the broker holds but the audit could not read, and Unreadable those of them that
	// are taken to be unhandled. The rest may be applied ones, so finding no unacked message proves nothing.
	mayBeHidden := a.Unacked == 0 && a.Hidden > a.Unreadable
	isAuditIncomplete := len(a.Unaudited) > 0
	if isAuditIncomplete || mayBeHidden {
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
// reached yet. They then count only with further proof, such as heldIdle (see Acks.HeldIdle).
func neverAcked(p *profile.Profile, requeued, applied int64, drain *result.Drain, heldIdle *int64) *int64 {
	if requeued == 0 {
		return &requeued
	}
	if drain == nil {
		return nil
	}
	hasFaults := len(p.Faults) > 0
	mayBeDuplicates := !drain.Completed || hasFaults || p.Publish.Replay.Share != 0
	hasStalled := !drain.Completed && drain.IdleSeconds >= result.StallTime.Seconds()
	switch {
	case hasFaults && drain.TooShort(): // the broker's timer had not yet taken them back from a killed process
		return nil
	case !mayBeDuplicates:
		return &requeued
	case requeued >= applied: // every applied message is back
		return &requeued
	case heldIdle != nil:
		return heldIdle
	case hasStalled && drain.Waiting == 0: // no unfinished message kept the service from reaching them
		return &requeued
	default:
		return nil
	}
}
