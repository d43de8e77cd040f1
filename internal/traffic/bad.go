package traffic

import (
	"fmt"

	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/loadgen/publish"
)

// badKinds converts load.bad, the kinds of deliberately invalid message, for the publishers. The
// kind empty-id empties the location that message.id names, which may be a field of the body.
func badKinds(p *profile.Profile) (kinds []publish.Bad) {
	for _, b := range p.Load.Bad {
		location := "body:" + b.Field
		if b.Kind == publish.EmptyID {
			location = p.Message.ID
		}
		place, _ := envelope.ParseIDPlace(location) // validated with the profile
		kinds = append(kinds, publish.Bad{Kind: b.Kind, Share: b.Share, Field: place.Body})
	}
	return kinds
}

// checkBadKind returns an error if a kind of load.bad cannot be applied to one of the user's
// messages.
func checkBadKind(b *publish.Bad, bodies []publish.Body) error {
	if b.Kind != publish.BadJSON && b.Field == nil {
		return nil // validated with the profile
	}
	for i, body := range bodies {
		_, err := b.Spoil(body.Text.Append(nil, testMessage()))
		switch {
		case err != nil && len(bodies) > 1:
			return fmt.Errorf("message %d: %w", i+1, err)
		case err != nil:
			return err
		}
	}
	return nil
}

// judgeBad checks the outcome of the deliberately invalid messages: they may be rejected or parked,
// but none may take effect.
func (ld *Load) judgeBad(a *ledger.Account, res *result.Result, f *validate.Findings) {
	p := ld.cfg.Profile
	if len(p.Load.Bad) == 0 {
		return
	}
	var invalid, applied int64
	first, parked := int64(0), map[string]int64{}
	for seq := range a.Offered {
		kind := ld.orderFactory.BadKind(seq)
		if kind == "" {
			continue
		}
		invalid++
		switch {
		case ld.truth.TookEffect(seq), ld.truth.Settled(seq) && res.Messages.WithoutEffect == nil: // a message that left the queues may have taken effect
			if applied++; applied == 1 {
				first = seq
			}
		case ld.truth.Parked(seq):
			parked[kind]++
		}
	}
	if reasons := res.Messages.ParkedByReason; p.Service.Configured() { // a service does not report why it parks a message
		for kind, n := range parked {
			reasons[kind] = n
			reasons[event.ReasonUnseen] = max(0, reasons[event.ReasonUnseen]-n) // the service's parked messages were counted as ReasonUnseen, if at all
		}
	}
	res.Messages.InvalidApplied = &applied
	switch {
	case applied == 0:
	case p.Service.Configured() && p.Service.Done.Effects == "" && res.Messages.WithoutEffect == nil:
		res.Messages.InvalidApplied = nil
		f.Warn(result.CodeBadNotJudged, "the service recorded %d of %d deliberately invalid messages as handled, starting with message %d", applied, invalid, first).
			WithFix("set %s to check whether it rejected them", validate.EffectsKey(res, p))
	default:
		f.Missed(result.CodeExpectation, "%d of %d deliberately invalid messages took effect, starting with message %d (%s)",
			applied, invalid, first, ld.orderFactory.BadKind(first)).
			WithFix("validate a message before its effect, and dead-letter an invalid one")
	}
}
