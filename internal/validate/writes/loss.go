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
func (c *comparison) judgeAbsent(absent []int64) (judged absences, needs *Request) {
	if len(absent) == 0 {
		return judged, nil
	}
	reference := c.runWith(absent)
	if reference == nil {
		return judged, &Request{Order: c.Tally.Order, MayBeLonger: c.Tally.AllOwned()}
	}
	for _, seq := range absent {
		switch {
		case c.Rejected(seq) && c.anyRun(func(t *Tally) bool { return t.Named[seq] != nil }):
			judged.lost = append(judged.lost, seq)
		case reference.ignoresMessage(seq), c.Tally.Named[seq] != nil:
			// A message that a commit names stands for its whole order, whose rows are compared.
			judged.ignored = append(judged.ignored, seq)
		default:
			judged.undecided = append(judged.undecided, seq)
		}
	}
	unsure, needs := c.excuseBySequence(&judged)
	if needs != nil {
		return judged, needs
	}
	if len(judged.undecided) > 0 && len(judged.lost) == 0 {
		reversed := c.References.reverseOf(reference)
		if reversed == nil {
			return judged, reference.requestReversed()
		}
		if !c.wouldHaveWritten(judged.undecided, reference, reversed) {
			judged.undecided = append(judged.undecided, unsure...)
			return judged, nil
		}
	}
	c.decideRest(&judged, unsure)
	return judged, nil
}

// lostInHand returns a function that reports whether a message that no row names was lost. Only timing shows that: the
// service committed to the message's aggregate while it held the message in the reference run, but not in the drill,
// and the rows of that aggregate differ.
func (c *comparison) lostInHand(reference *Tally, differences []rows.Difference) func(seq int64) bool {
	if reference == nil || c.AggregateOf == nil || c.Tally.Unheld || reference.Unheld {
		return func(int64) bool { return false }
	}
	irregular := c.irregularAggregates()
	differs := map[int64]bool{}
	for i := range differences {
		for _, seq := range slices.Concat(differences[i].Missing, differences[i].Repeated) {
			differs[c.AggregateOf(seq)] = differs[c.AggregateOf(seq)] || differences[i].Doubt == ""
		}
	}
	return func(seq int64) bool {
		_, mayHaveCommitted := c.Tally.InHand[seq]
		return reference.InHand[seq] && !mayHaveCommitted && differs[c.AggregateOf(seq)] && !irregular[c.AggregateOf(seq)]
	}
}

// runWith returns a reference run that has sent all of the given messages in their published
// sequence, or nil.
func (c *comparison) runWith(messages []int64) *Tally {
	for _, t := range c.References.Runs {
		allValid := !slices.ContainsFunc(t.Order, t.isInvalid) // another drill could not send its invalid ones again
		if allValid && t.isAsPublished() && !slices.ContainsFunc(messages, func(seq int64) bool { return !t.hasSent(seq) }) {
			return t
		}
	}
	return nil
}

// excuseBySequence reconsiders the undecided events whose aggregate was incomplete or out of
// sequence, since a sound service may write nothing for those. An event counts as ignored if a run
// in the drill's order ignores it too, and stays undecided if that run kept the sequence and wrote
// it. The rest are removed from judged.undecided, and returned as unsure.
func (c *comparison) excuseBySequence(judged *absences) (unsure []int64, needs *Request) {
	irregular := c.irregularAggregates()
	inIrregularAggregate := func(seq int64) bool { return len(irregular) > 0 && irregular[c.AggregateOf(seq)] }
	if !slices.ContainsFunc(judged.undecided, inIrregularAggregate) {
		return nil, nil
	}
	ordered := c.runInOwnOrder()
	if ordered == nil {
		return nil, c.Tally.requestRun(c.applied)
	}
	keptSequences := ordered.keepsSequences(c.applied)
	var rest []int64
	for _, seq := range judged.undecided {
		switch {
		case !inIrregularAggregate(seq), keptSequences && ordered.Named[seq] != nil:
			rest = append(rest, seq)
		case ordered.ignoresMessage(seq):
			judged.ignored = append(judged.ignored, seq)
		default:
			unsure = append(unsure, seq)
		}
	}
	judged.undecided = rest
	return unsure, nil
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

// decideRest counts the undecided messages as lost, unless a run without faults has ignored them.
// The unsure messages then become undecided or, if any message is lost, ignored.
func (c *comparison) decideRest(judged *absences, unsure []int64) {
	for _, seq := range judged.undecided {
		if c.anyRun(func(t *Tally) bool { return t.ignoresMessage(seq) && t.isAsPublished() }) {
			judged.ignored = append(judged.ignored, seq)
		} else {
			judged.lost = append(judged.lost, seq)
		}
	}
	judged.undecided = unsure
	if len(judged.lost) > 0 {
		judged.ignored = append(judged.ignored, unsure...)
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

// waitedLongEnough reports whether the drill gave the service the time that its later commits take in a
// reference run.
func waitedLongEnough(drill, reference *Tally) bool {
	return reference.QuietTime() == minQuiet || len(drill.Busy) > 0 || drill.Quiet >= reference.QuietTime()/2
}
