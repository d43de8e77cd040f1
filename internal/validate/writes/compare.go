package writes

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"spillway/internal/validate/rows"
)

// comparison compares the rows of a drill with those of reference runs. It asks for as few of them as it can:
//
//  1. The drill passes if its rows equal what the same messages wrote in any known run, even a longer run.
//  2. Otherwise a run gets the messages in the order of the drill's commits.
//  3. If that differs too, a run in reverse order shows which fields vary.
//  4. If an effect varies, up to two serial runs in the drill's order tell order from chance and from a race.
//  5. If an event came late, a run in published order shows what that did; see judgeLateEvents.
type comparison struct {
	*Evidence
	applied    Order          // the messages that the drill has finished, in the order of their commits
	orderKnown bool           // every applied message has a commit, so no position in applied is a guess
	late       map[int64]bool // the applied messages that came after a newer event of their aggregate
	isApplied  map[int64]bool
	state      *rows.State // the rows that the applied messages have written
}

// verdict is the result of a comparison.
type verdict struct {
	rows.Comparison
	reference *Tally // the run that the drill was compared with; nil beside a request or an error
}

func newComparison(e *Evidence) *comparison {
	c := &comparison{Evidence: e, isApplied: map[int64]bool{}}
	finished := slices.DeleteFunc(slices.Clone(e.Tally.Order), func(m int64) bool { return e.Tally.sent[m].unfinished })
	for _, m := range finished {
		c.isApplied[m] = true
	}
	c.applied, c.orderKnown = e.Tally.handledOrder(finished)
	c.late = e.AggregateOf.lateEvents(c.applied)
	c.state = c.stateOfApplied(e.Tally)
	return c
}

// stateOfApplied returns the rows of a run without the writes of the messages that the drill has not applied.
func (c *comparison) stateOfApplied(reference *Tally) *rows.State {
	return reference.finalState().Only(func(owner int64) bool { return owner == rows.Unowned || c.isApplied[owner] })
}

// compareOrRequest returns the verdict, or a request for the next reference run.
func (c *comparison) compareOrRequest() (verdict, *Request, error) {
	v, needs, err := c.compareInOwnOrder()
	if v.reference == nil {
		return v, needs, err
	}
	v.Differences = slices.DeleteFunc(v.Differences, c.isSteadyNoise)
	mayBeEffect := func(d rows.Difference) bool { return d.IsEffect || len(c.Rules.Effects) == 0 }
	if slices.ContainsFunc(v.Differences, mayBeEffect) { // step 5 is only for a drill whose effects agree so far
		return v, nil, nil
	}
	return c.judgeLateEvents(v)
}

// compareInOwnOrder takes steps 1 to 4 of the comparison.
func (c *comparison) compareInOwnOrder() (verdict, *Request, error) {
	ordered := c.runInOwnOrder()
	candidates := c.candidateRuns(ordered)
	if v, decided := c.tryKnownRuns(candidates); decided {
		if c.mayShareRace(v.reference, candidates) {
			return verdict{}, c.Tally.requestSerial(c.applied), nil
		}
		c.noteRaceRuledOut(&v)
		return v, nil, nil
	}
	allValidAndApplied := len(c.applied) == len(c.Tally.Order) && !slices.ContainsFunc(c.applied, c.Tally.isInvalid)
	switch {
	case len(candidates) == 0 && allValidAndApplied && !c.hasRunInSentOrder():
		// Step 1 had no run to try. Ask for the order in which the messages were sent, which other drills can share.
		return verdict{}, &Request{Order: c.Tally.Order, MayBeLonger: c.Tally.AllOwned()}, nil
	case ordered == nil:
		return verdict{}, c.Tally.requestRun(c.applied), nil
	default:
		return c.explainDifferences(ordered)
	}
}

func (c *comparison) hasRunInSentOrder() bool {
	return len(c.References.runsInOrder(c.Tally.Order, c.Tally.isInvalid)) > 0
}

// runInOwnOrder returns a reference run that sent the messages in the order of the drill's commits, or nil.
func (c *comparison) runInOwnOrder() *Tally {
	return firstOther(c.References.runsInOrder(c.applied, c.Tally.isInvalid), nil)
}

// candidateRuns returns the reference runs that the drill may equal. ordered is the best run in the
// drill's order, or nil. If that run is serial, only serial runs qualify, since the others may have
// had a race.
func (c *comparison) candidateRuns(ordered *Tally) []*Tally {
	onlySerial := ordered != nil && ordered.Serial
	return slices.DeleteFunc(slices.Clone(c.References.Runs), func(reference *Tally) bool {
		mayHaveRaced := onlySerial && !reference.Serial
		return mayHaveRaced || !c.isCoveredBy(reference)
	})
}

// explainDifferences takes steps 3 and 4, for a drill that differs from a reference run in the same
// order.
func (c *comparison) explainDifferences(ordered *Tally) (verdict, *Request, error) {
	reversed := c.References.reverseOf(ordered)
	for _, t := range []*Tally{ordered, reversed, c.References.repeatOf(ordered)} {
		if t != nil && !c.isCoveredBy(t) {
			return verdict{}, nil, whyIncomplete(t, c.applied)
		}
	}
	if reversed == nil {
		return verdict{}, ordered.requestReversed(), nil
	}
	varies := c.References.variationOf(ordered)
	v := c.compareWith(ordered, varies)
	if needs := c.nextRepetition(&v, varies); needs != nil {
		return verdict{}, needs, nil
	}
	for i := range v.Differences {
		d := &v.Differences[i]
		if d.Doubt != "" {
			continue
		}
		if proven := c.proveLostUpdate(d, ordered, varies.repeated); !proven {
			d.Doubt = c.doubtOfOrder(d, ordered, varies.repeated)
		}
	}
	return v, nil, nil
}

// isCoveredBy reports whether a reference run shows what the applied messages write. It must have sent and finished
// each of them. If it had further messages, each write must have an owner, so that their writes can be left out.
func (c *comparison) isCoveredBy(reference *Tally) bool {
	differs := func(m int64) bool {
		theirs, sent := reference.sent[m]
		return !sent || theirs != c.Tally.sent[m]
	}
	if reference.Overflow || slices.ContainsFunc(c.applied, differs) {
		return false
	}
	return len(reference.Order) == len(c.applied) || reference.AllOwned()
}

// whyIncomplete returns why a reference run is of no use: it left a message unfinished, or else its tally overflowed.
func whyIncomplete(reference *Tally, messages Order) error {
	if i := slices.IndexFunc(messages, func(m int64) bool { return reference.sent[m].unfinished }); i >= 0 {
		return fmt.Errorf("it did not finish message %d", messages[i])
	}
	return errors.New(reference.OverflowFinding().What)
}

// tryKnownRuns takes step 1: it looks for a candidate that equals the drill. Failing that, it
// accepts one whose differences no further run could turn into a proof.
func (c *comparison) tryKnownRuns(candidates []*Tally) (best verdict, decided bool) {
	if len(candidates) == 0 {
		return verdict{}, false
	}
	varies := c.References.knownVariation(everyRun)
	hasReversedRun := varies.Variation != nil
	needsFurtherRun := func(d rows.Difference) bool {
		if d.Stability == rows.Varies {
			return c.mayLearnMore(varies)
		}
		mayBeLostUpdate := d.IsCounter && d.Writes <= d.ReferenceWrites // more writes would point to a repeated effect
		return d.IsEffect || d.Stability != rows.Stable || mayBeLostUpdate
	}
	for _, candidate := range slices.Backward(candidates) { // the newest first
		if c.hasInseparableWrites(candidate) || c.needsOwnOrder(candidate) {
			continue
		}
		v := c.compareWith(candidate, varies)
		if len(v.Differences) == 0 {
			return v, true
		}
		if !decided && hasReversedRun && !slices.ContainsFunc(v.Differences, needsFurtherRun) {
			best = v // unless an older candidate turns out to be equal
			decided = true
		}
	}
	return best, decided
}

// hasInseparableWrites reports whether the rows of a reference run include writes of messages that the drill has not
// applied, and that stateOfApplied cannot leave out.
func (c *comparison) hasInseparableWrites(reference *Tally) bool {
	return len(c.stateOfApplied(reference).Mixed) > 0
}

// needsOwnOrder reports whether a reference run in another order is unfit for a comparison, because
// a message wrote a listed effect there and none in the drill. A later message may have overwritten
// that effect, so equal rows would not show that the drill was right to omit it.
func (c *comparison) needsOwnOrder(reference *Tally) bool {
	if reference.committedInOrder(c.applied) {
		return false
	}
	ours := c.Tally.withEffect()
	theirs := reference.withEffect()
	return slices.ContainsFunc(c.applied, func(m int64) bool { return theirs[m] && !ours[m] })
}

// compareWith compares the drill with one reference run.
func (c *comparison) compareWith(reference *Tally, varies variation) verdict {
	v := verdict{rows.Compare(c.state, c.stateOfApplied(reference), c.Rules, varies.Variation), reference}
	v.Differences = slices.DeleteFunc(v.Differences, func(d rows.Difference) bool {
		// A difference in a counter stays until it is clear that no update was lost.
		isNoise := c.isSteadyNoise(d) && !d.IsCounter
		isGap := c.Tally.WithoutOldRows[d.Table] || reference.WithoutOldRows[d.Table] // the commits hide what changed
		return isNoise || isGap
	})
	for i := range v.Differences {
		d := &v.Differences[i]
		d.Doubt = cmp.Or(c.doubtOfDifference(d, reference), d.Doubt)
	}
	return v
}

// isSteadyNoise reports whether the steady drill ignores a difference, because it is no listed effect and also varies
// between reference runs. The drills with a fault report such a difference as a doubt.
func (c *comparison) isSteadyNoise(d rows.Difference) bool {
	return c.IsSteady && !d.IsEffect && d.Stability != rows.Stable
}

const doubtUnfinished = "some messages were not applied, and their writes cannot be told from the others"

// doubtOfDifference returns why a difference from a reference run is no proof, or "". It leaves the
// doubts about the order of the messages to doubtOfOrder.
func (c *comparison) doubtOfDifference(d *rows.Difference, reference *Tally) string {
	busy := slices.Concat(c.Tally.Busy, reference.Busy)
	hasValidUnfinished := slices.Contains(slices.Collect(maps.Values(c.Tally.sent)), messageStatus{invalid: false, unfinished: true})
	unfinishedMayHaveWritten := hasValidUnfinished && c.mayHaveWrittenUnnamed(d.Table, reference)
	switch {
	case c.state.Mixed[d.Table] || unfinishedMayHaveWritten:
		return doubtUnfinished
	case d.Stability == rows.Varies && c.References.TooSlowForSerial:
		return "that also varies without a fault, and the service is too slow for a run with one message at a time"
	case d.Stability == rows.Varies:
		return "that also varies without a fault"
	case slices.Contains(busy, d.Table) || slices.Contains(busy, d.Name()):
		return "the service was still writing there at the end"
	case d.HasMissing() && !waitedLongEnough(c.Tally, reference):
		return "the service may not have made its later commits yet"
	case d.HasRepeats() && slices.ContainsFunc(c.applied, func(m int64) bool { return c.Tally.Named[m] != nil && reference.Named[m] == nil }):
		return "the reference run has no commit for some of the messages"
	default:
		return ""
	}
}

// mayHaveWrittenUnnamed reports whether an unfinished message may have caused writes to a table
// that name no message. That is ruled out if every write to the table names a message in the
// reference run, and no commit of the drill names an unfinished message.
func (c *comparison) mayHaveWrittenUnnamed(table string, reference *Tally) bool {
	if !c.state.HasUnowned(table) {
		return false
	}
	for drillSeq, m := range c.Tally.sent {
		if m.unfinished && c.Tally.Named[drillSeq] != nil {
			return true
		}
	}
	theirs := c.stateOfApplied(reference)
	return theirs.HasUnowned(table) || !slices.Contains(theirs.Tables(), table)
}
