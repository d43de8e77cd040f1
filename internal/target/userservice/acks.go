package userservice

import (
	"context"
	"time"

	"spillway/internal/broker"
	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/validate"
	"spillway/internal/validate/diagnosis"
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
	if u.unchecked() { // the count is then unknown, not 0
		return
	}
	acks := validate.Acks{Account: &o.Account, Drain: o.Drain}
	seesWire := u.seesWire()
	u.recorder.Read(func(w *diagnosis.Wire) {
		acks.TimedOut = w.TimedOut(o.Exceptions)
		if seesWire {
			acks.HeldIdle = new(w.NeverAcked(o.Exceptions))
		}
	})
	acks.Count(u.Profile, m)
}
