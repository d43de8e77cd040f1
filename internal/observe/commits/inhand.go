package commits

import (
	"time"

	"spillway/internal/observe/attribution"
	"spillway/internal/validate/account"
)

// This file finds the message of a commit that names only its order.

// attribute gives such a commit to that order's message in hand, if there is just one. It returns the type of any
// commit's message, or attribution.AnyType.
func (o *Observer) attribute(at time.Time) (messageType int) {
	if len(o.cfg.Profile.Message.Versions) < 2 {
		return attribution.AnyType
	}
	messages := o.tx.Messages()
	if o.tx.NamesOnlyOrders() {
		if messages = o.inHand(messages, at); len(messages) != 1 || o.wiring.IsBad(messages[0]) {
			return attribution.AnyType
		}
		o.tx.AttributeTo(messages[0])
	}
	if len(messages) != 1 {
		return attribution.AnyType
	}
	return o.wiring.TypeOf(messages[0])
}

// inHand returns and records what the service held of the orders with these first messages.
func (o *Observer) inHand(firsts []int64, at time.Time) (held []int64) {
	if o.wiring.InHand == nil || o.tally == nil {
		return nil
	}
	if len(firsts) == 1 {
		held = o.wiring.InHand(firsts[0], at)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.tally.AddInHand(held)
	return held
}

// wasOnlyInHand reports whether no row names a message that has a commit.
func (o *Observer) wasOnlyInHand(seq int64) bool {
	return o.tally != nil && o.tally.Named[o.tally.Order.DrillSeq(seq)] == nil
}

// markInHand adds such messages to truth, unless the service gave them back: the commit may have been that of a job.
func (o *Observer) markInHand(truth *account.Truth) {
	for p := range o.log.Named() {
		if !p.Partial && o.wasOnlyInHand(p.Seq) && !truth.Found(p.Seq) && !truth.WasDropped(p.Seq) {
			truth.Effects(p.Seq, 1, 0)
		}
	}
}
