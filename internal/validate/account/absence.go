package account

import "slices"

// A confirmed message that the audit has not found is absent. Most absent messages are classified together, by
// counts. This file handles those with evidence of their own, which takes precedence.

// Dropped records that a consumer gave a message back to the broker. If the audit does not find the message, the
// broker has dropped it, so it is lost even after Unchecked or Inconclusive. Call Dropped only if every queue was read.
func (t *Truth) Dropped(seq int64) { t.dropped.Set(seq, true) }

// WasDropped reports whether Dropped was called for a message.
func (t *Truth) WasDropped(seq int64) bool { return t.dropped.At(seq) }

// Undecided records why a message need not be lost if it is not found. It then counts as not audited.
// Unlike Inconclusive, that leaves the other missing messages lost.
func (t *Truth) Undecided(seq int64, reason string) {
	t.undecided.Set(seq, true)
	if !slices.Contains(t.whyUndecided, reason) {
		t.whyUndecided = append(t.whyUndecided, reason)
	}
}

// provesDropped is WasDropped, unless a place that may have the message's effect could not be read.
func (t *Truth) provesDropped(seq int64) bool {
	return t.dropped.At(seq) && len(t.unaudited) == 0
}

// knownAbsences counts the missing messages that have evidence of their own.
type knownAbsences struct {
	dropped, undecided int64
	droppedSamples     []int64
}

// countAbsent counts a confirmed message that was not found.
func (a *Account) countAbsent(seq int64, entry Entry, truth *Truth, waiting *absentWaiting) {
	switch {
	case truth.undecided.At(seq):
		a.known.undecided++
	case truth.provesDropped(seq):
		a.known.dropped++
		if truth.undelivered.At(seq) {
			a.Drops.Lost++
		}
		a.known.droppedSamples = appendSample(a.known.droppedSamples, seq)
	default:
		a.countLost(seq, entry, waiting)
	}
}

// addKnownAbsences adds the absent messages with evidence of their own. It must be the last step of Log.Account,
// because the earlier steps reclassify what is counted as lost.
func (a *Account) addKnownAbsences(truth *Truth) {
	a.Lost += a.known.dropped
	a.Absent += a.known.dropped
	for _, seq := range a.known.droppedSamples {
		a.LostSamples = appendSample(a.LostSamples, seq)
	}
	if a.known.undecided > 0 {
		a.NotAudited += a.known.undecided
		a.Unaudited = slices.Concat(a.Unaudited, truth.whyUndecided)
	}
}

// absenceOf returns how the account classified an absent message.
func (a *Account) absenceOf(seq int64, entry Entry, truth *Truth) Problem {
	switch {
	case truth.undecided.At(seq):
		return NotAudited
	case truth.provesDropped(seq):
		return Lost
	default:
		return a.inferAbsence(entry, truth)
	}
}
