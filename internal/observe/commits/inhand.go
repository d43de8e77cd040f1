package commits

import (
	"time"

	"spillway/internal/observe/attribution"
	"spillway/internal/validate/account"
)

// A commit may name only an order, which has several messages. This file finds the right one from the messages that
// the service had in hand (delivered, but not yet settled) at the time of the commit.

// attribute returns the type of the current commit's message, or attribution.AnyType. If the commit names only an
// order, and just one message of that order was in hand, it first attributes the commit to that message.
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

// inHand returns the messages of an order that the service had in hand, and adds them to the tally. firsts has the
// first message of each order that the commit names. If there are several orders, no message counts as in hand.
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

// markInHand marks as handled the messages that were only in hand at their commits. It skips a message that the
// service gave back, since a job may have made the commit.
func (o *Observer) markInHand(truth *account.Truth) {
	for p := range o.log.Named() {
		if p.Partial || !o.wasOnlyInHand(p.Seq) {
			continue
		}
		if !truth.Found(p.Seq) && !truth.WasDropped(p.Seq) {
			truth.Effects(p.Seq, 1, 0)
		}
	}
}
