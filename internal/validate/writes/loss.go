package writes

import (
	"maps"
	"slices"

	"spillway/internal/validate/rows"
)

// absences is what became of the messages that neither a commit names nor a queue holds.
type absences struct {
	ignored   []int64 // they write nothing in a reference run either
	lost      []int64
	undecided []int64 // whether they write may depend on their order or on time; empty if any is lost
}

// judgeAbsent uses reference runs to decide whether the absent messages were ignored or lost. It
// may ask for another run.
//
// An absent message is a suspect unless the reference run ignores it too. Suspects count as lost only once the harmless
// explanations are ruled out: the sequence of their aggregate, the order of all messages, and a lack of time.
func (c *comparison) judgeAbsent(absent []int64) (judged absences, needs *Request) {
	if len(absent) == 0 {
		return judged, nil
	}
	reference := c.runWith(absent)
	if reference == nil {
		return judged, &Request{Order: c.Tally.Order, MayBeLonger: c.Tally.AllOwned()}
	}
	var suspects []int64
	for _, seq := range absent {
		switch {
		case c.Rejected(seq) && c.anyRun(func(t *Tally) bool { return t.Named[seq] != nil }):
			// The service rejected for good a message that it can handle.
			judged.lost = append(judged.lost, seq)
		case reference.ignoresMessage(seq):
			judged.ignored = append(judged.ignored, seq)
		case c.Tally.Named[seq] != nil:
			// Commits that name only its aggregate were credited to this message. The comparison of rows judges those.
			judged.ignored = append(judged.ignored, seq)
		default:
			suspects = append(suspects, seq)
		}
	}
	suspects, needs = c.excuseBySequence(suspects, &judged)
	if needs != nil {
		return judged, needs
	}
	if len(suspects) > 0 && len(judged.lost) == 0 { // once a loss is proven, the suspects need no further proof
		reversed := c.References.reverseOf(reference)
		if reversed == nil {
			return judged, reference.requestReversed()
		}
		if !c.wouldHaveWritten(suspects, reference, reversed) {
			judged.undecided = slices.Concat(suspects, judged.undecided)
			return judged, nil
		}
	}
	c.decideSuspects(suspects, &judged)
	return judged, nil
}

// lostInHand returns a test for lost messages, for a service whose commits name only the aggregate. Such a commit is
// traced to the messages that the service had in hand (delivered, but not settled) at the time. A message was lost if
// it has such a commit in the reference run, but none in the drill, and the rows of its aggregate differ.
func (c *comparison) lostInHand(reference *Tally, differences []rows.Difference) func(seq int64) bool {
	allCommitsTraced := reference != nil && !reference.Unheld && !c.Tally.Unheld
	hasAggregates := c.AggregateOf != nil
	if !allCommitsTraced || !hasAggregates {
		return func(int64) bool { return false }
	}
	irregular := c.irregularAggregates()
	differs := map[int64]bool{}
	for i := range differences {
		if d := &differences[i]; d.Doubt == "" {
			for _, seq := range slices.Concat(d.Missing, d.Repeated) {
				differs[c.AggregateOf(seq)] = true
			}
		}
	}
	return func(seq int64) bool {
		committedInReference := reference.InHand[seq] // it was the only message in hand at a commit
		_, mayHaveCommitted := c.Tally.InHand[seq]    // it was in hand at a commit, alone or not
		lacksCommit := committedInReference && !mayHaveCommitted
		return lacksCommit && differs[c.AggregateOf(seq)] && !irregular[c.AggregateOf(seq)]
	}
}

// runWith returns a reference run that has sent all of the given messages in their published
// sequence, or nil.
func (c *comparison) runWith(messages []int64) *Tally {
	for _, t := range c.References.Runs {
		allValid := !slices.ContainsFunc(t.Order, t.isInvalid) // this drill could not resend another's invalid messages
		isUnsent := func(seq int64) bool { return !t.hasSent(seq) }
		if allValid && t.isAsPublished() && !slices.ContainsFunc(messages, isUnsent) {
			return t
		}
	}
	return nil
}

// excuseBySequence reconsiders the suspects whose aggregate was incomplete or out of sequence, since a sound service
// may write nothing for those. It looks them up in a run in the drill's own order, moves the excused ones to judged,
// and returns the remaining suspects.
func (c *comparison) excuseBySequence(suspects []int64, judged *absences) (remaining []int64, needs *Request) {
	irregular := c.irregularAggregates()
	inIrregularAggregate := func(seq int64) bool { return len(irregular) > 0 && irregular[c.AggregateOf(seq)] }
	if !slices.ContainsFunc(suspects, inIrregularAggregate) {
		return suspects, nil
	}
	ordered := c.runInOwnOrder()
	if ordered == nil {
		return nil, c.Tally.requestRun(c.applied)
	}
	keptSequences := ordered.keepsSequences(c.applied)
	for _, seq := range suspects {
		writesInSameSequence := keptSequences && ordered.Named[seq] != nil
		switch {
		case !inIrregularAggregate(seq), writesInSameSequence:
			remaining = append(remaining, seq)
		case ordered.ignoresMessage(seq):
			judged.ignored = append(judged.ignored, seq)
		default:
			judged.undecided = append(judged.undecided, seq)
		}
	}
	return remaining, nil
}

// irregularAggregates returns the aggregates that have a late, invalid or unfinished event.
func (c *comparison) irregularAggregates() map[int64]bool {
	irregular := map[int64]bool{}
	for drillSeq, m := range c.Tally.sent {
		isIrregular := c.late[drillSeq] || m.invalid || m.unfinished
		if c.AggregateOf != nil && isIrregular {
			irregular[c.AggregateOf(drillSeq)] = true
		}
	}
	return irregular
}

// decideSuspects counts the suspects as lost, unless a run without faults has ignored them. If any message is lost, the
// undecided ones count as ignored: a single undecided message would make the whole check of loss unknown.
func (c *comparison) decideSuspects(suspects []int64, judged *absences) {
	for _, seq := range suspects {
		if c.anyRun(func(t *Tally) bool { return t.ignoresMessage(seq) && t.isAsPublished() }) {
			judged.ignored = append(judged.ignored, seq)
		} else {
			judged.lost = append(judged.lost, seq)
		}
	}
	if len(judged.lost) > 0 {
		judged.ignored = append(judged.ignored, judged.undecided...)
		judged.undecided = nil
	}
}

// wouldHaveWritten reports whether a sound service would have made a commit for each of the
// messages by the end of the drill.
func (e *Evidence) wouldHaveWritten(messages []int64, reference, reversed *Tally) bool {
	unfinished := slices.ContainsFunc(messages, func(seq int64) bool { return reference.sent[seq].unfinished })
	return !unfinished && nameSameMessages(reference, reversed) && waitedLongEnough(e.Tally, reference)
}

// anyRun reports whether a test holds for a run without faults.
func (e *Evidence) anyRun(test func(*Tally) bool) bool {
	holdsForSteady := e.References.Steady != nil && test(e.References.Steady)
	return holdsForSteady || slices.ContainsFunc(e.References.Runs, test)
}

// nameSameMessages reports whether the same messages have a commit in both runs, despite their opposite orders.
func nameSameMessages(reference, reversed *Tally) bool {
	return maps.EqualFunc(reference.Named, reversed.Named, func(_, _ *Span) bool { return true })
}

// waitedLongEnough reports whether the drill gave the service the time that its later commits, such as a job's, take
// in a reference run. Half of QuietTime is twice the median time from a message's first commit to its last.
func waitedLongEnough(drill, reference *Tally) bool {
	commitsPromptly := reference.QuietTime() == minQuiet
	neverFellQuiet := len(drill.Busy) > 0 // there is then no quiet time to judge by
	return commitsPromptly || neverFellQuiet || drill.Quiet >= reference.QuietTime()/2
}
