package load

import (
	"fmt"

	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/measure/ledger"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
	"spillway/loadgen/publish"
)

// badOf returns the ways in which messages are to be bad. An id can be missing where message.id has it, which may be a field, too.
func badOf(p *profile.Profile) (all []publish.Bad) {
	for _, b := range p.Load.Bad {
		at := "body:" + b.Field
		if b.Kind == publish.EmptyID {
			at = p.Message.ID
		}
		place, _ := envelope.ParseIDPlace(at) // the profile has a rule for it
		all = append(all, publish.Bad{Kind: b.Kind, Share: b.Share, Field: place.Body})
	}
	return all
}

// canSpoil sees that each message of the user's can be bad in a way.
func canSpoil(b *publish.Bad, bodies []publish.Body) error {
	if b.Kind != publish.BadJSON && b.Field == nil {
		return nil // the profile has a rule for it
	}
	for i, body := range bodies {
		_, err := b.Spoil(body.Text.Append(nil, anyMessage()))
		switch {
		case err != nil && len(bodies) > 1:
			return fmt.Errorf("message %d: %w", i+1, err)
		case err != nil:
			return err
		}
	}
	return nil
}

// judgeBad holds the account to what may become of messages that are bad on purpose: they are refused or parked, and none takes effect.
func (r *Load) judgeBad(a *ledger.Account, res *result.Result, f *verdict.Findings) {
	p := r.cfg.Profile
	if len(p.Load.Bad) == 0 {
		return
	}
	var all, applied int64
	first, parked := int64(0), map[string]int64{}
	for seq := range a.Offered {
		kind := r.orders.BadKind(seq)
		if kind == "" {
			continue
		}
		all++
		switch {
		case r.truth.TookEffect(seq), r.truth.Settled(seq): // what left the queues may have taken effect
			if applied++; applied == 1 {
				first = seq
			}
		case r.truth.Parked(seq):
			parked[kind]++
		}
	}
	if reasons := res.Messages.ParkedByReason; p.Service.Given() { // it tells nobody why it parks a message
		for kind, n := range parked {
			reasons[kind] = n
			reasons[event.ReasonUnseen] = max(0, reasons[event.ReasonUnseen]-n) // where they were seen in the queue
		}
	}
	switch {
	case applied == 0:
	case p.Service.Given() && p.Service.Done.Effects == "":
		f.Warn("bad-not-judged", "%d of %d messages that were bad on purpose are among those that the service has handled, the first of them message %d; "+
			"whether it refused them shows only with service.done.effects", applied, all, first)
	default:
		f.Missed(result.CodeExpectation, "%d of %d messages that were bad on purpose took effect, the first of them message %d (%s); none may",
			applied, all, first, r.orders.BadKind(first))
	}
}
