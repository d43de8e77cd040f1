package validate

import (
	"spillway/internal/event"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/account"
	"spillway/workers/retry"
)

// CountValidParked counts the parked and expired messages that could have been handled. invalid is the
// number of parked messages that were deliberately invalid.
func CountValidParked(p *profile.Profile, m *result.Messages, invalid int64) {
	excused := countUnprocessable(p, m, invalid)
	parked := max(0, m.Parked-excused)
	m.ParkedValid = &parked
	m.ExpiredValid = new(max(0, m.Parked+m.Expired-excused) - parked)
}

// countUnprocessable returns how many parked messages no consumer could have handled: the deliberately
// invalid ones, those with an unknown schema version, and those that waited in vain for an earlier
// event.
func countUnprocessable(p *profile.Profile, m *result.Messages, invalid int64) int64 {
	if p.Load.Schemas.V3 > 0 {
		invalid += m.ParkedByReason[string(retry.UnknownSchema)]
	}
	if invalid > 0 || m.Confirmed < m.Offered { // if an event is missing, later events of the same order wait for it and time out
		invalid += m.ParkedByReason[string(retry.VersionMissing)]
	}
	return invalid
}

// Discards decides which messages may be found nowhere, and still not be lost.
type Discards struct {
	Profile *profile.Profile
	IsBad   func(seq int64) bool // whether load.bad made a message invalid
	GaveUp  func(seq int64) bool // whether the service rejected it to a dead-letter route with a queue, or terminated it
}

// Allows reports whether the service may discard a message.
func (d Discards) Allows(seq int64) bool {
	switch stated := d.Profile.Service.DiscardsInvalid; {
	case !d.IsBad(seq):
		return false
	case stated != nil:
		return *stated
	default:
		return d.GaveUp(seq)
	}
}

// Mark marks the messages that the service has discarded as ignored. It must be the last step of the audit. It returns
// those that deserve a warning, since the profile does not say that they may be discarded.
func (d Discards) Mark(offered int64, truth *account.Truth) (unstated []int64) {
	if len(d.Profile.Load.Bad) == 0 || !truth.Complete() || !truth.ChecksEffects() {
		return nil
	}
	for seq := range offered {
		if truth.Found(seq) || !d.Allows(seq) {
			continue
		}
		truth.Ignored(seq, 1)
		if d.Profile.Service.DiscardsInvalid == nil {
			unstated = append(unstated, seq)
		}
	}
	return unstated
}

// Poison judges the outcome of the deliberately invalid messages: they may be rejected or parked,
// but none may take effect. kindOf returns the kind of load.bad that a message has, or "".
func (f *Findings) Poison(kindOf func(seq int64) string, truth *account.Truth, a *account.Account, res *result.Result, p *profile.Profile) {
	if len(p.Load.Bad) == 0 {
		return
	}
	var invalid, applied int64
	var first int64 // the first invalid message that was applied
	parked := map[string]int64{}
	for seq := range a.Offered {
		kind := kindOf(seq)
		if kind == "" {
			continue
		}
		invalid++
		switch {
		case wronglyApplied(seq, kind, truth, &res.Messages):
			applied++
			if applied == 1 {
				first = seq
			}
		case truth.Parked(seq):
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
		f.Warn(result.CodeBadNotJudged, "the service recorded %d of %d deliberately invalid messages as handled, starting with message %d",
			applied, invalid, first).
			WithFix("set %s to check whether it rejected them", EffectsKey(res, p))
	default:
		f.Missed(result.CodeExpectation, "%d of %d deliberately invalid messages took effect, starting with message %d (%s)",
			applied, invalid, first, kindOf(first)).
			WithFix("validate a message before its effect, and dead-letter an invalid one")
	}
}

// wronglyApplied reports whether an invalid message took effect. If effects were not counted, a message that left the
// queues may have. A message with a NUL character is exempt, since a service that can store one has not failed.
func wronglyApplied(seq int64, kind string, truth *account.Truth, m *result.Messages) bool {
	if kind == profile.BadNULCharacter {
		return false
	}
	mayHaveTakenEffect := truth.Settled(seq) && m.WithoutEffect == nil
	return truth.TookEffect(seq) || mayHaveTakenEffect
}
