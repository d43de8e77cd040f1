package userservice

import (
	"context"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
)

// ackPoll is how often the run checks whether a service has settled what it holds.
const ackPoll = 20 * time.Millisecond

// awaitAcks waits until a drained service has settled what it holds.
func (u *System) awaitAcks(ctx context.Context) {
	if !u.seesWire() {
		broker.Wait(ctx, result.AckGrace)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, max(result.AckGrace, u.Profile.Drain.Timeout))
	defer cancel()
	for ctx.Err() == nil && u.recorder.Busy(time.Now(), result.AckGrace) {
		broker.Wait(ctx, ackPoll)
	}
}

// countAcks counts the applied messages that the broker requeued when the run stopped the service.
func (u *System) countAcks(o *lifecycle.Outcome, m *result.Messages) {
	mayBeHidden := o.Account.Unacked == 0 && o.Account.Hidden > o.Account.Unreadable
	if u.unchecked() || len(o.Account.Unaudited) > 0 || mayBeHidden { // the count is then unknown, not 0
		return
	}
	m.Unacked = &o.Account.Unacked
	var heldIdle *int64
	if u.seesWire() {
		heldIdle = new(u.recorder.NeverAcked(o.Exceptions))
	}
	timedOut := u.recorder.TimedOut(o.Exceptions)
	never := neverAcked(u.Profile, o.Account.Unacked-timedOut, m.Applied, o.Drain, heldIdle)
	if timedOut == 0 || never != nil && *never > 0 { // a service that never acks runs into the timeout too, so that is no pass
		m.NeverAcked = never
	}
}

// neverAcked returns how many of the applied messages that are back in the work queue the service
// failed to ack, or nil if that is unknown.
//
// After a drain timeout, a fault or a replay, they may be duplicates that the service had not reached
// yet. The proof is then heldIdle, the number that the proxy saw the idle service holding, which is nil
// without a proxy; or that all of them are back; or that the service stopped making progress.
func neverAcked(p *profile.Profile, back, applied int64, d *result.Drain, heldIdle *int64) *int64 {
	faults := len(p.Faults) > 0
	switch {
	case back == 0:
		return &back
	case d == nil, faults && d.TooShort(): // a process that was killed may still hold them
		return nil
	case d.Completed && !faults && p.Publish.Replay.Share == 0, back >= applied:
		return &back
	case heldIdle != nil:
		return heldIdle
	case !d.Completed && d.Waiting == 0 && d.IdleSeconds >= result.StallTime.Seconds():
		return &back
	default:
		return nil
	}
}
