package writes

import (
	"slices"

	"spillway/internal/validate/rows"
)

// This file judges what concurrent handlers may have caused. Even one instance has several threads,
// so a reference run can have the same race as the drill. Only a serial run cannot: it publishes
// each message when the previous one is finished.

// canBeSerial reports whether a serial run can tell when a message is finished, and would end in time.
func (c *comparison) canBeSerial() bool {
	seesFinish := c.Turns != nil || len(c.Tally.Named) > 0 // by its ack, or by a commit that names it
	return seesFinish && !c.References.TooSlowForSerial
}

// nextRepetition returns a further run in the drill's order if that could change the verdict, or nil.
func (c *comparison) nextRepetition(v *verdict, varies variation) *Request {
	effectVaries := slices.ContainsFunc(v.Differences, func(d rows.Difference) bool { return d.Stability == rows.Varies })
	outOfSequence := len(v.Differences) > 0 && !v.reference.Serial && !v.reference.keepsSequences(c.applied)
	mayExplainVariation := effectVaries && c.mayLearnMore(varies)
	serialMayHelp := outOfSequence || mayExplainVariation
	switch {
	case serialMayHelp && c.canBeSerial():
		return c.Tally.requestSerial(c.applied)
	case mayExplainVariation:
		return c.Tally.requestRun(c.applied)
	default:
		return nil
	}
}

// mayShareRace reports whether a reference run may equal the drill only because both have lost the
// same updates. Slow handlers do that whenever two consecutive messages update the same row.
func (c *comparison) mayShareRace(equal *Tally, candidates []*Tally) bool {
	if equal.Serial || !c.canBeSerial() { // there was no race, or no run could reveal it
		return false
	}
	bothHadContention := c.state.HasContention(c.Tally.mayOverlap()) && c.stateOfApplied(equal).HasContention(equal.mayOverlap())
	if !bothHadContention {
		return false
	}
	if !c.References.raceRuledOut {
		return true
	}
	// An earlier drill has ruled out a race. Suspect one again only if another run differs as by a lost update.
	varies := c.References.knownVariation(everyRun)
	mayBeLostUpdate := func(d rows.Difference) bool {
		isUpdatedEffect := d.IsEffect && d.InPlace
		return isUpdatedEffect || d.IsCounter
	}
	return slices.ContainsFunc(candidates, func(t *Tally) bool {
		return t != equal && slices.ContainsFunc(c.compareWith(t, varies).Differences, mayBeLostUpdate)
	})
}

// noteRaceRuledOut records that the service has no race, if overlapping messages have updated one
// row and still left the same values as a serial run.
func (c *comparison) noteRaceRuledOut(v *verdict) {
	updatesDiffer := slices.ContainsFunc(v.Differences, func(d rows.Difference) bool { return d.InPlace })
	if v.reference.Serial && !updatesDiffer && c.state.HasContention(c.Tally.mayOverlap()) {
		c.References.raceRuledOut = true
	}
}

// mayOverlap returns a function that reports whether the service may have begun the later message
// before it had finished the earlier one. If the acks were not seen, it reports true for every pair
// once the run has committed any message out of order.
func (t *Tally) mayOverlap() func(earlier, later int64) bool {
	reordered := !t.committedInOrder(t.Order)
	return func(earlier, later int64) bool {
		settled := t.turns[earlier].Settled
		if ackWasSeen := settled > 0; ackWasSeen {
			return t.turns[later].Delivered < settled
		}
		return reordered
	}
}

// mayLearnMore reports whether a further run could show that a varying field depends only on the
// order of the messages, and not on chance or on a race.
func (c *comparison) mayLearnMore(varies variation) bool {
	if varies.repeated == nil { // the reference run has not been repeated yet
		return true
	}
	return !varies.repeated.Serial && c.canBeSerial()
}

// proveLostUpdate reports whether stale writes (see rows.StaleWrite) explain a difference. If so,
// it turns d into the proof of a lost update. It finds only a few messages, since a row's values
// diverge from those of the reference run after its first lost update.
func (c *comparison) proveLostUpdate(d *rows.Difference, reference, repeated *Tally) bool {
	if !d.InPlace || d.Writes > d.ReferenceWrites { // only updates can be lost, and extra writes point to a duplicate
		return false
	}
	if repeated == nil { // no repetition was needed, since the reversed run agreed with the reference
		repeated = reference
	}
	overlap := c.Tally.mayOverlap()
	// A serial run has the right values, so any stale write of concurrent handlers to a listed effect is a race.
	isRaceInEffect := d.IsEffect && reference.Serial && c.wasConcurrent()
	// Without turns, an overlap is only inferred from the order of commits. That is enough only for a listed effect.
	overlapIsProof := d.IsEffect || c.Turns != nil
	var messages []int64
	for _, w := range c.state.StaleWrites(&reference.Run, &repeated.Run, d.Table, d.Column) {
		// A counter also goes back to an older value when a restart resets it. Only a race undoes
		// the change of a concurrent message.
		undoesNeighbour := overlapIsProof && w.Overwritten != rows.Unowned && overlap(w.Overwritten, w.Message)
		if undoesNeighbour || isRaceInEffect {
			messages = append(messages, w.Message)
		}
	}
	if len(messages) == 0 {
		return false
	}
	d.Cause = rows.LostUpdate
	d.IsEffect = true // a lost update is a defect even if service.writes does not list the column
	d.Blame = rows.Blame{Missing: messages, Writes: d.Writes, ReferenceWrites: d.ReferenceWrites}
	return true
}

// wasConcurrent reports whether the service has handled messages side by side, in the drill or in a reference run.
func (c *comparison) wasConcurrent() bool {
	isOutOfOrder := func(t *Tally) bool { return !t.committedInOrder(t.Order) }
	if c.Turns == nil { // commits are then the only sign, and threads can keep the order of one run by chance
		return c.Profile.Service.Count > 1 || slices.ContainsFunc(c.References.Runs, isOutOfOrder)
	}
	return c.Turns.Concurrent || slices.ContainsFunc(c.References.runsInOrder(c.applied, c.Tally.isInvalid), isOutOfOrder)
}

const doubtConcurrent = "concurrent handlers may have decided in another order than they committed"

// doubtOfOrder returns why the order of the commits may explain a difference, or "".
func (c *comparison) doubtOfOrder(d *rows.Difference, reference, repeated *Tally) string {
	hasAggregates := c.AggregateOf != nil
	mayHaveSkipped := d.HasMissing() || len(c.late) > 0
	// These doubts hold even for a field that looks stable. The reversed run keeps the sequence of each aggregate, so
	// it does not show what depends on that. And other messages may have brought a counter to the same value by chance.
	switch {
	case hasAggregates && c.stateOfApplied(reference).HasUnowned(d.Table) && mayHaveSkipped:
		return "its commits name no message, and the service may have skipped events that came late"
	case !reference.keepsSequences(c.applied):
		return "the reference run handled the events of an order in another sequence"
	case d.WritersVary && c.mayHaveDecidedEarly(d, reference):
		return doubtConcurrent
	}
	dependsOnOrder := d.Stability == rows.Ordered && !c.isUnnamedRepeat(d, reference)
	switch {
	case !dependsOnOrder:
		return ""
	case !c.isOrderRepeated(d.Table, reference, repeated):
		return "that depends on the order of the commits, which could not be repeated"
	case c.mayHaveDecidedEarly(d, reference):
		return doubtConcurrent
	default:
		return ""
	}
}

// mayHaveDecidedEarly reports whether a difference may come from a handler that read a row before a concurrent handler
// committed. That cannot explain a message that has committed too often.
func (c *comparison) mayHaveDecidedEarly(d *rows.Difference, reference *Tally) bool {
	return c.wasConcurrent() && !c.Tally.RepeatsMessage(&reference.Run, d.Table, d.Repeated) && !c.isUnnamedRepeat(d, reference)
}

// isOrderRepeated reports whether the order of the drill's writes to a table is known, and the reference has it.
// Unless the reference run is serial, its repetition must have that order too.
func (c *comparison) isOrderRepeated(table string, reference, repeated *Tally) bool {
	inBatch := slices.ContainsFunc(c.Tally.Changes, func(change rows.Change) bool { return change.Table == table && change.InBatch })
	isKnown := c.orderKnown && !c.state.HasUnowned(table) && !inBatch
	if !isKnown || !reference.committedInOrder(c.applied) {
		return false
	}
	return reference.Serial || repeated.committedInOrder(c.applied)
}

// isUnnamedRepeat reports whether the drill wrote a table in more commits than it has messages,
// although the reference run has exactly one commit for each. No order of the messages can explain
// that.
func (c *comparison) isUnnamedRepeat(d *rows.Difference, reference *Tally) bool {
	onlyRepeats := d.UnnamedRepeats > 0 && !d.HasMissing()
	if !onlyRepeats || c.stateOfApplied(reference).HasUnowned(d.Table) {
		return false
	}
	messages := len(c.applied)
	return c.Tally.CountCommits(d.Table) > messages && reference.CountCommits(d.Table) == messages
}
