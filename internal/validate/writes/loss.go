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
func (e *Evidence) judgeAbsent(absent []int64) (a absences, needs *Request) {
	if len(absent) == 0 {
		return a, nil
	}
	runs := e.References.Runs
	i := slices.IndexFunc(runs, func(t *Tally) bool {
		allValid := !slices.ContainsFunc(t.Order, t.isInvalid) // another drill could not send its invalid ones again
		return allValid && !slices.ContainsFunc(absent, func(seq int64) bool { return !t.hasSent(seq) })
	})
	if i < 0 {
		return a, &Request{Order: e.Tally.Order, MayBeLonger: e.Tally.AllOwned()}
	}
	reference := runs[i]
	for _, seq := range absent {
		switch {
		case e.Rejected(seq) && e.anyRun(func(t *Tally) bool { return t.Named[seq] != nil }):
			a.lost = append(a.lost, seq)
		case reference.ignores(seq):
			a.ignored = append(a.ignored, seq)
		default:
			a.undecided = append(a.undecided, seq)
		}
	}
	if len(a.undecided) > 0 && len(a.lost) == 0 {
		reversed := e.References.reverseOf(reference)
		if reversed == nil {
			return a, &Request{Order: reference.Order.reversed()}
		}
		if !e.wouldHaveWritten(a.undecided, reference, reversed) {
			return a, nil
		}
	}
	for _, seq := range a.undecided {
		if e.anyRun(func(t *Tally) bool { return t.ignores(seq) }) {
			a.ignored = append(a.ignored, seq)
		} else {
			a.lost = append(a.lost, seq)
		}
	}
	a.undecided = nil
	return a, nil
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
