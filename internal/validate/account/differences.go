package account

// This file has what a comparison of a service's writes with those of a calm run adds to a Truth, and a
// count of its effects elsewhere.

// Repeated records that a message had a second effect. It counts once, however many writes show it.
func (t *Truth) Repeated(seq int64) {
	if t.marks.At(seq)&markDuplicateEffect == 0 {
		t.duplicateEffects++
		t.add(seq, markDuplicateEffect)
	}
}

// Incomplete records that a message lacks an effect.
func (t *Truth) Incomplete(seq int64) { t.add(seq, markIncomplete) }

// Differs records that a message wrote something else than in a calm run, which need not be an effect.
func (t *Truth) Differs(seq int64) { t.add(seq, markDiffers) }

// Unattributed records repeated and missing effects whose messages are unknown. They may be the same as
// those of another call, or of the marked messages, so the highest count stands.
func (t *Truth) Unattributed(repeated, missing int64) {
	t.unattributedRepeats, t.unattributedMissing = max(t.unattributedRepeats, repeated), max(t.unattributedMissing, missing)
}

// Complete reports whether every place was read, so that a message that was not found is nowhere.
func (t *Truth) Complete() bool {
	return len(t.unaudited)+len(t.inconclusive) == 0 && t.unreadable == 0
}

// Held reports whether a queue has a copy of a message.
func (t *Truth) Held(seq int64) bool { return t.marks.At(seq)&(markParked|markWork|markTier) != 0 }

// HadEffect withdraws NoEffect, since the message had an effect elsewhere.
func (t *Truth) HadEffect(seq int64) { t.marks.Set(seq, t.marks.At(seq)&^markNoEffect) }

// Flag records the problems that the account of requests has found with one.
func (t *Truth) Flag(seq int64, p Problem) { t.ofRequests.Set(seq, p) }

// Flags returns what Flag has recorded.
func (t *Truth) Flags(seq int64) Problem { return t.ofRequests.At(seq) }
