package writes

import (
	"slices"

	"spillway/internal/validate/rows"
)

// This file judges what concurrent handlers may have caused. One instance still has its threads, so a reference
// run shares a race with the drill, unless it is serial: each message is published once the last is finished.

// canBeSerial reports whether a serial run can tell when a message is finished, and would end in time.
func (c *comparison) canBeSerial() bool {
	return !c.References.TooSlowForSerial && (c.Turns != nil || len(c.Tally.Named) > 0)
}

// nextRepetition returns a further run in the drill's order if that could change the verdict, or nil.
func (c *comparison) nextRepetition(v *verdict, varies variation) *Request {
	effectVaries := slices.ContainsFunc(v.Differences, func(d rows.Difference) bool { return d.Stability == rows.Varies })
	outOfSequence := len(v.Differences) > 0 && !v.reference.Serial && !v.reference.keepsSequences(c.applied)
	switch {
	case c.canBeSerial() && (outOfSequence || effectVaries && c.mayLearnMore(varies)):
		return c.Tally.requestSerial(c.applied)
	case effectVaries && c.mayLearnMore(varies):
		return c.Tally.requestRun(c.applied)
	default:
		return nil
	}
}

// mayShareRace reports whether a run could equal the drill only because it has lost the same updates, as slow
// handlers do whenever two neighbours have the same row. Once a drill has ruled that out, a series needs
// further serial runs only if its runs differ.
func (c *comparison) mayShareRace(equal *Tally, candidates []*Tally) bool {
	if equal.Serial || !c.canBeSerial() || !c.state.HasContention(c.Tally.mayOverlap()) || !c.stateOfApplied(equal).HasContention(equal.mayOverlap()) {
		return false
	}
	if !c.References.raceRuledOut {
		return true
	}
	varies := c.References.knownVariation(func(*Tally) bool { return true })
	return slices.ContainsFunc(candidates, func(t *Tally) bool {
		return t != equal && slices.ContainsFunc(c.compareWith(t, varies).Differences, func(d rows.Difference) bool { return d.IsEffect && d.InPlace || d.IsCounter })
	})
}

// noteRaceRuledOut records that messages have overlapped on a row, and left what a serial run does.
func (c *comparison) noteRaceRuledOut(v *verdict) {
	updatesDiffer := slices.ContainsFunc(v.Differences, func(d rows.Difference) bool { return d.InPlace })
	if v.reference.Serial && !updatesDiffer && c.state.HasContention(c.Tally.mayOverlap()) {
		c.References.raceRuledOut = true
	}
}

// mayOverlap returns a test of whether the service may have begun a message before it had finished an earlier
// one. Without acks to go by, that is any pair once the run has committed some out of order.
func (t *Tally) mayOverlap() func(earlier, later int64) bool {
	reordered := !t.committedInOrder(t.Order)
	return func(earlier, later int64) bool {
		if settled := t.turns[earlier].Settled; settled > 0 {
			return t.turns[later].Delivered < settled
		}
		return reordered
	}
}

// mayLearnMore reports whether a further run could show that what varies is neither random nor a race.
func (c *comparison) mayLearnMore(varies variation) bool {
	return varies.repeated == nil || !varies.repeated.Serial && c.canBeSerial()
}

// proveLostUpdate reports whether a message found the same value as in two runs that agree, and left another. If
// so, it makes that the proof. Runs diverge after the first lost update of a row, so it finds only few.
func (c *comparison) proveLostUpdate(d *rows.Difference, reference, repeated *Tally) bool {
	if !d.InPlace || d.Writes > d.ReferenceWrites { // a repeated effect explains more
		return false
	}
	if repeated == nil { // the reversed run has agreed
		repeated = reference
	}
	overlap := c.Tally.mayOverlap()
	isRace := reference.Serial && c.wasConcurrent()
	var messages []int64
	for _, w := range c.state.StaleWrites(&reference.Run, &repeated.Run, d.Table, d.Column) {
		// A counter that a restart has reset also goes back to an older value, but to that of no concurrent message.
		undoesNeighbour := w.Overwritten != rows.Unowned && overlap(w.Overwritten, w.Message)
		if undoesNeighbour && (d.IsEffect || c.Turns != nil) || d.IsEffect && isRace {
			messages = append(messages, w.Message)
		}
	}
	if len(messages) == 0 {
		return false
	}
	d.Cause = rows.LostUpdate
	d.IsEffect = true // no list is needed for a race in a number that messages add to
	d.Blame = rows.Blame{Missing: messages, Writes: d.Writes, ReferenceWrites: d.ReferenceWrites}
	return true
}

// wasConcurrent reports whether the service has handled messages side by side, in the drill or in a run in its order.
func (c *comparison) wasConcurrent() bool {
	if c.Turns != nil && c.Turns.Concurrent || c.Turns == nil && c.Profile.Service.Count > 1 {
		return true
	}
	return slices.ContainsFunc(c.References.runsInOrder(c.applied, c.Tally.isInvalid), func(t *Tally) bool { return !t.committedInOrder(c.applied) })
}

const doubtConcurrent = "concurrent handlers may have decided in another order than they committed"

// doubtOfOrder returns why the order of the commits may explain a difference, or "".
func (c *comparison) doubtOfOrder(d *rows.Difference, reference, repeated *Tally) string {
	switch {
	// No reference run changes the sequence within an aggregate, so what depends on that looks stable.
	case c.AggregateOf != nil && c.stateOfApplied(reference).HasUnowned(d.Table) && (d.HasMissing() || len(c.late) > 0):
		return "its commits name no message, and the service may have skipped events that came late"
	case !reference.keepsSequences(c.applied):
		return "the reference run handled the events of an order in another sequence"
	case d.Stability != rows.Ordered, c.isUnnamedRepeat(d, reference):
		return ""
	case !c.isOrderRepeated(d.Table, reference, repeated):
		return "that depends on the order of the commits, which could not be repeated"
	case c.wasConcurrent() && !c.Tally.RepeatsMessage(&reference.Run, d.Table, d.Repeated):
		return doubtConcurrent
	default:
		return ""
	}
}

// isOrderRepeated reports whether the order of the drill's writes to a table is known, and the reference has it.
func (c *comparison) isOrderRepeated(table string, reference, repeated *Tally) bool {
	inBatch := slices.ContainsFunc(c.Tally.Changes, func(change rows.Change) bool { return change.Table == table && change.InBatch })
	isKnown := c.orderKnown && !c.state.HasUnowned(table) && !inBatch
	return isKnown && reference.committedInOrder(c.applied) && (reference.Serial || repeated.committedInOrder(c.applied))
}

// isUnnamedRepeat reports whether a table was written in more commits than there are messages, although each writes
// it once without a fault. No order explains that.
func (c *comparison) isUnnamedRepeat(d *rows.Difference, reference *Tally) bool {
	return d.UnnamedRepeats > 0 && !d.HasMissing() && !c.stateOfApplied(reference).HasUnowned(d.Table) &&
		c.Tally.CountCommits(d.Table) > len(c.applied) && reference.CountCommits(d.Table) == len(c.applied)
}
