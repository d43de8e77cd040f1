package writes

import (
	"math"
	"slices"

	"spillway/internal/validate/account"
)

// judgeSilent decides about messages that left the queues without a commit, if no reference run
// can. A service may mean to ignore some messages, so they stay lost only with further evidence:
// expect.without_effect is exceeded, all of them are invalid, or they form a burst that a fault may
// have reached. Otherwise loss is unknown.
func (j *Judgement) judgeSilent(absent []int64, offered int64, truth *account.Truth) {
	valid := slices.DeleteFunc(slices.Clone(absent), j.evidence.IsBad)
	allowed := j.evidence.Profile.Expect.WithoutEffect
	isAllowed := allowed != nil && int64(len(absent)) <= *allowed
	switch {
	case isAllowed && truth.MayHideDrops(): // that limit is for messages that the service got
		j.silent = absent
		truth.Unchecked()
	case isAllowed:
		for _, seq := range absent {
			truth.Effects(seq, 1, 0)
			truth.NoEffect(seq)
		}
	case allowed != nil, len(valid) == 0: // they stay lost
	case j.evidence.Tally == nil && valid[len(valid)-1] <= j.evidence.LastExposed && isBurst(valid, offered): // likewise
	default:
		j.silent = absent
		truth.Unchecked()
	}
}

// judgePartial decides about a message that no queue holds, and that lacks a table which most messages wrote.
// If the service has settled it, it may have refused it. If the broker has dropped it, the service has either
// only noted its arrival, or has stored it for a job. In a drill, the comparison of rows tells which.
func (j *Judgement) judgePartial(seq int64, truth *account.Truth) {
	if truth.WasDropped(seq) && j.evidence.References == nil {
		truth.Undecided(seq, "the broker dropped messages that the service had begun and given back, so they are lost unless a job finishes them; "+
			"give the queue a dead-letter exchange with a queue bound to it, or set service.done.sql to tell which are finished")
		return
	}
	truth.Effects(seq, 1, 0)
}

// isBurst reports whether the given messages, out of n, lie too close together for a service that
// ignores messages at a steady rate. At the rate within the burst, it would be all but impossible
// that none is ignored before it, and that none is ignored after it.
func isBurst(seqs []int64, n int64) bool {
	const chance = 1e-6
	first := seqs[0]
	last := seqs[len(seqs)-1]
	rate := float64(len(seqs)-1) / float64(last-first+1)
	shorterSide := min(first, n-1-last) // the number of messages before the burst, or after it
	return math.Pow(1-rate, float64(shorterSide)) < chance
}
