package writes

import (
	"maps"
	"slices"
)

// absences is what became of the messages that neither a commit names nor a queue holds.
type absences struct {
	ignored   []int64 // they write nothing in a reference run either
	lost      []int64
	undecided []int64 // whether they write may depend on their order or on time; empty if any is lost
}

// judgeAbsent has reference runs decide about absent messages. It may ask for another run.
func (c *comparison) judgeAbsent(absent []int64) (a absences, needs *Request) {
	if len(absent) == 0 {
		return a, nil
	}
	reference := c.runWith(absent)
	if reference == nil {
		return a, &Request{Order: c.Tally.Order, MayBeLonger: c.Tally.AllOwned()}
	}
	for _, seq := range absent {
		switch {
		case c.Rejected(seq) && c.anyRun(func(t *Tally) bool { return t.Named[seq] != nil }):
			a.lost = append(a.lost, seq)
		case reference.ignores(seq):
			a.ignored = append(a.ignored, seq)
		default:
			a.undecided = append(a.undecided, seq)
		}
	}
	unsure, needs := c.excuseBySequence(&a)
	if needs != nil {
		return a, needs
	}
	if len(a.undecided) > 0 && len(a.lost) == 0 {
		reversed := c.References.reverseOf(reference)
		if reversed == nil {
			return a, reference.requestReversed()
		}
		if !c.wouldHaveWritten(a.undecided, reference, reversed) {
			a.undecided = append(a.undecided, unsure...)
			return a, nil
		}
	}
	c.decideRest(&a, unsure)
	return a, nil
}

// runWith returns a reference run that has sent some messages, or nil.
func (c *comparison) runWith(messages []int64) *Tally {
	for _, t := range c.References.Runs {
		allValid := !slices.ContainsFunc(t.Order, t.isInvalid) // another drill could not send its invalid ones again
		if allValid && t.isAsPublished() && !slices.ContainsFunc(messages, func(seq int64) bool { return !t.hasSent(seq) }) {
			return t
		}
	}
	return nil
}

// excuseBySequence takes the events from a.undecided that may have written nothing because their aggregate was
// incomplete or out of sequence. A run in the drill's order decides. It returns those for which that run has
// not kept the sequence.
func (c *comparison) excuseBySequence(a *absences) (unsure []int64, needs *Request) {
	disturbed := c.disturbedAggregates()
	isDisturbed := func(seq int64) bool { return len(disturbed) > 0 && disturbed[c.AggregateOf(seq)] }
	if !slices.ContainsFunc(a.undecided, isDisturbed) {
		return nil, nil
	}
	ordered := firstOther(c.References.inOrder(c.applied, c.Tally.isInvalid), nil)
	if ordered == nil {
		return nil, c.Tally.request(c.applied)
	}
	keptSequences := ordered.keepsSequences(c.applied)
	var rest []int64
	for _, seq := range a.undecided {
		switch {
		case !isDisturbed(seq), keptSequences && ordered.Named[seq] != nil:
			rest = append(rest, seq)
		case ordered.ignores(seq):
			a.ignored = append(a.ignored, seq)
		default:
			unsure = append(unsure, seq)
		}
	}
	a.undecided = rest
	return unsure, nil
}

// disturbedAggregates returns those that have a late, invalid or unfinished event.
func (c *comparison) disturbedAggregates() map[int64]bool {
	disturbed := map[int64]bool{}
	for content, m := range c.Tally.sent {
		if c.AggregateOf != nil && (c.late[content] || m != message{}) {
			disturbed[c.AggregateOf(content)] = true
		}
	}
	return disturbed
}

// decideRest counts the undecided messages as lost, unless a run without faults has ignored them. Those that
// are unsure stay undecided only if no message is lost.
func (c *comparison) decideRest(a *absences, unsure []int64) {
	for _, seq := range a.undecided {
		if c.anyRun(func(t *Tally) bool { return t.ignores(seq) && t.isAsPublished() }) {
			a.ignored = append(a.ignored, seq)
		} else {
			a.lost = append(a.lost, seq)
		}
	}
	a.undecided = unsure
	if len(a.lost) > 0 {
		a.ignored = append(a.ignored, unsure...)
		a.undecided = nil
	}
}

// wouldHaveWritten reports whether a sound service would have made a commit for each of some messages by the
// end of the drill.
func (e *Evidence) wouldHaveWritten(messages []int64, reference, reversed *Tally) bool {
	unfinished := slices.ContainsFunc(messages, func(seq int64) bool { return reference.sent[seq].unfinished })
	return !unfinished && namesAlike(reference, reversed) && waitedLongEnough(e.Tally, reference)
}

// anyRun reports whether a test holds for a run without faults.
func (e *Evidence) anyRun(test func(*Tally) bool) bool {
	return slices.ContainsFunc(e.References.Runs, test) || e.References.Steady != nil && test(e.References.Steady)
}

// namesAlike reports whether the order of the messages has no bearing on which of them write.
func namesAlike(reference, reversed *Tally) bool {
	return maps.EqualFunc(reference.Named, reversed.Named, func(_, _ *Span) bool { return true })
}

// waitedLongEnough reports whether the drill gave the service the time that its later commits take in a
// reference run.
func waitedLongEnough(drill, reference *Tally) bool {
	return reference.QuietTime() == minQuiet || len(drill.Busy) > 0 || drill.Quiet >= reference.QuietTime()/2
}
